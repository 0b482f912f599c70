#!/bin/bash
# release.sh VERSION+COMMIT SYSROOT OUT builds the packages and images for amd64 and arm64 against the C library in SYSROOT
# (see sysroot.sh), with a bill of materials and checksums. Requires the Debian packages gcc and gcc-aarch64-linux-gnu.
set -euo pipefail
build=$1 version=${1%%+*} sysroot=$2 out=$3
cd "$(dirname "$0")/../../.."
host=$(go env GOHOSTARCH)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
rm -rf "$out"
mkdir -p "$out"
for arch in "$host" $([ "$host" = amd64 ] && echo arm64 || echo amd64); do
  CGO_ENABLED=1 GOARCH=$arch CC=$sysroot/cc-$arch go build -trimpath -ldflags "-s -w -X main.version=$build" -o "$work/busbw-$arch" ./cmd/busbw
  CC=$sysroot/cc-$arch cmd/busbw/packaging/package.sh "$work/busbw-$arch" "$arch" "$version" "$out" "$work/busbw-$host"
  CC=$sysroot/cc-$arch cmd/busbw/packaging/image.sh "$work/busbw-$arch" "$arch" "$version" "$out/busbw-$arch-image.tar"
  go run github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0 bin -json -output "$out/busbw-$arch.cdx.json" "$work/busbw-$arch"
done
cd "$out"
sha256sum -- * >SHA256SUMS
ls -l
