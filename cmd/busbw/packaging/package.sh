#!/bin/bash
# package.sh BUSBW ARCH VERSION OUT [PAGES] builds the .deb, .rpm and .tar.gz of a binary in OUT.
# PAGES is a busbw binary that runs on this machine, needed if BUSBW does not. $CC is as for install.sh.
set -euo pipefail
busbw=$1 arch=$2 version=$3 out=$4
cd "$(dirname "$0")/../../.."
here=cmd/busbw/packaging
glibc=$(grep -aoE 'GLIBC_2\.[0-9]+' "$busbw" | sort -uV | tail -1) # the newest version that the binary requires
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir -p "$out"
name=busbw-$version-linux-$arch
$here/install.sh "$busbw" "$work/$name" /usr "${5:-$busbw}"
unset CC # nfpm runs on this machine
for kind in deb rpm; do
  VERSION=$version ARCH=$arch GLIBC=${glibc#GLIBC_} ROOT=$work/$name go run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0 \
    package --config $here/nfpm.yaml --packager $kind --target "$out" >/dev/null
done
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$(git log -1 --format=%ct)" -c "$name" | gzip -n >"$out/$name.tar.gz"
