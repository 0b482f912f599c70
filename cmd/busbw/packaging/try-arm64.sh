#!/bin/bash
# try-arm64.sh DIR SYSROOT runs a benchmark in QEMU with the binary from the arm64 .deb in DIR. Requires root and the
# Debian package qemu-user-static. A user namespace has its own binfmt_misc table, so the host's is unchanged.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
dpkg-deb -x "$1"/busbw_*_arm64.deb "$work"
readelf -h "$work/usr/lib/busbw/libnccl-tuner-busbw.so" | grep AArch64 || { echo "the tuner plugin is not for arm64"; exit 1; }
mkdir -p "$work"/{dev,proc,tmp}
cp -a "$2"/arm64/lib "$work" # the C library of Debian 11
unshare --user --map-root-user --mount --pid --fork --kill-child --mount-proc bash -ec '
cd "$1"
mount -t binfmt_misc binfmt_misc /proc/sys/fs/binfmt_misc
elf="\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00"
mask="\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff"
printf %s ":arm64:M::$elf:$mask:$(command -v qemu-aarch64-static):F" >/proc/sys/fs/binfmt_misc/register
mount --rbind /dev dev
mount --rbind /proc proc
chroot . /usr/bin/busbw version
run() { chroot . /usr/bin/busbw run --local 2x1 --op all_reduce --sizes 8,16K --time 20ms --output /tmp/run.jsonl; }
run || run # emulated ranks may time out on a busy machine' enter "$work"
