#!/bin/bash
# try-image.sh ARCHIVE unpacks the image as a container runtime does, and runs a benchmark in it as the image's user.
# Requires root and the Debian packages umoci, jq and iproute2.
set -euo pipefail
here=$(dirname "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/layout"
tar -C "$work/layout" -xf "$1"
tag=$(jq -r '.manifests[0].annotations["org.opencontainers.image.ref.name"]' "$work/layout/index.json")
umoci unpack --image "$work/layout:$tag" "$work/image" # checks every digest
process() { jq -r ".process.$1" "$work/image/config.json"; }
user=$(process user.uid):$(process user.gid) program=$(process 'args[0]')
[ "$user" != 0:0 ] || { echo "the image's user is root" >&2; exit 1; }
"$here/enter.sh" "$work/image/rootfs" "$user" "$program" run --local 2x2 --op all_reduce,broadcast --sizes 8,16K --time 20ms
"$here/enter.sh" "$work/image/rootfs" "$user" sh -ec 'busbw version | cat; test -r /usr/lib/busbw/libnccl-tuner-busbw.so' # the Kubernetes job needs a shell
"$here/enter.sh" "$work/image/rootfs" "$user" /usr/bin/tar -C /etc -cf /dev/null passwd # and kubectl cp needs tar
cache=$(process 'env[] | select(startswith("CUDA_CACHE_PATH=")) | split("=")[1]')
"$here/enter.sh" "$work/image/rootfs" "$user" sh -ec "test -d '$cache'; test -k '$cache'" # sticky, so any user may write
du -sh "$work/image/rootfs" "$1"
