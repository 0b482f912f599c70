#!/bin/bash
# image.sh BUSBW ARCH VERSION OUT builds a container image as an OCI archive (a tar file with an image layout). It uses
# tar and gzip, and needs no container engine, registry or root. The image has two layers: Debian packages, then busbw.
# CC is the C compiler for ARCH, which builds NCCL's tuner plugin (default: gcc).
# The output is reproducible given the same packages and SOURCE_DATE_EPOCH (default: the time of the last commit).
set -euo pipefail
busbw=$1 arch=$2 version=$3 out=$(realpath -m "$4")
release=trixie
packages=(
  base-files libc6
  busybox-static                                           # a shell, for scripts and debugging
  libibverbs1 ibverbs-providers libnl-3-200 libnl-route-3-200 # RDMA
  libgcc-s1 libstdc++6                                     # for an NCCL library that is mounted or copied into the image
)
user=65532
here=$(realpath "$(dirname "$0")")
busbw=$(realpath "$busbw")
epoch=${SOURCE_DATE_EPOCH:-$(git -C "$here" log -1 --format=%ct)}
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
umask 022
mkdir -p layout/blobs/sha256 base/var/lib/dpkg/status.d own/usr/bin own/usr/share/doc/busbw

"$here/debs.sh" debs $release "${packages[@]/%/:$arch}"
for p in debs/base-files_*.deb debs/*.deb; do # base-files first: it has the symlinks /lib and /bin
  dpkg-deb --fsys-tarfile "$p" | tar -xp --no-same-owner -C base
  dpkg-deb -f "$p" >"base/var/lib/dpkg/status.d/$(dpkg-deb -f "$p" Package)" # image scanners read installed packages here
done
has=$(dpkg-deb -f debs/libc6_*.deb Version) wants=$(grep -aoE 'GLIBC_2\.[0-9]+' "$busbw" | sort -uV | tail -1)
dpkg --compare-versions "$has" ge "${wants#GLIBC_}" ||
  { echo "$busbw wants glibc ${wants#GLIBC_}, and the image has $has: build it for an older one, as make release does" >&2; exit 1; }
find base/usr/share/doc -type f ! -name copyright -delete
rm -rf base/usr/lib/*/gconv base/usr/share/{gcc,gdb,man,lintian,info,bug,base-files} base/{boot,media,mnt,srv}
find base/usr/share/doc -xtype l -delete
find base/usr/share/doc -type d -empty -delete
ln -s busybox base/usr/bin/sh
ln -s busybox base/usr/bin/tar # for kubectl cp
echo 'include /etc/ld.so.conf.d/*.conf' >base/etc/ld.so.conf # container runtimes add the driver's libraries
echo 'hosts: files dns' >base/etc/nsswitch.conf
printf 'root:x:0:0:root:/root:/bin/sh\nbusbw:x:%s:%s::/tmp:/bin/sh\n' $user $user >base/etc/passwd
printf 'root:x:0:\nbusbw:x:%s:\n' $user >base/etc/group
install -d -m 1777 own/var/cache/busbw # the CUDA driver's compiled kernels; the container may run as any user
install -m 755 "$busbw" own/usr/bin/busbw
"$here/../../../worker/nccl/tuner/build.sh" own/usr/lib/busbw/libnccl-tuner-busbw.so
install -m 644 "$here/../../../LICENSE" own/usr/share/doc/busbw/copyright

blob() { # moves a file into the blob store, and prints its digest and size
  local sum
  sum=$(sha256sum <"$1")
  sum=${sum%% *}
  printf '"digest":"sha256:%s","size":%s' "$sum" "$(stat -c %s "$1")"
  mv "$1" "layout/blobs/sha256/$sum"
}
pack() { tar --format=gnu --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$epoch" "$@"; }
layers=() plain=()
for layer in base own; do
  pack -C $layer -cf $layer.tar .
  plain+=("\"sha256:$(sha256sum <$layer.tar | cut -d' ' -f1)\"")
  gzip -n $layer.tar
  layers+=("{\"mediaType\":\"application/vnd.oci.image.layer.v1.tar+gzip\",$(blob $layer.tar.gz)}")
done
list() { local IFS=,; echo "$*"; }
created=$(date -u -d "@$epoch" +%FT%TZ)
cat >config <<JSON
{"created":"$created","architecture":"$arch","os":"linux",
"config":{"User":"$user:$user","Entrypoint":["/usr/bin/busbw"],"WorkingDir":"/tmp","Env":["PATH=/usr/bin:/usr/sbin","HOME=/tmp","CUDA_CACHE_PATH=/var/cache/busbw"],
"Labels":{"org.opencontainers.image.title":"busbw","org.opencontainers.image.version":"$version","org.opencontainers.image.licenses":"Apache-2.0"}},
"rootfs":{"type":"layers","diff_ids":[$(list "${plain[@]}")]},
"history":[{"created":"$created","created_by":"Debian $release: ${packages[*]}"},{"created":"$created","created_by":"busbw $version"}]}
JSON
config=$(blob config)
cat >manifest <<JSON
{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json",
"config":{"mediaType":"application/vnd.oci.image.config.v1+json",$config},
"layers":[$(list "${layers[@]}")]}
JSON
manifest=$(blob manifest)
cat >layout/index.json <<JSON
{"schemaVersion":2,"mediaType":"application/vnd.oci.image.index.v1+json",
"manifests":[{"mediaType":"application/vnd.oci.image.manifest.v1+json",$manifest,
"platform":{"architecture":"$arch","os":"linux"},"annotations":{"org.opencontainers.image.ref.name":"$version","io.containerd.image.name":"docker.io/library/busbw:$version"}}]}
JSON
path() { sed -E 's,.*sha256:([0-9a-f]+).*,"blobs/sha256/\1",' <<<"$1"; }
cat >layout/manifest.json <<JSON
[{"Config":$(path "$config"),"RepoTags":["busbw:$version"],"Layers":[$(list "$(path "${layers[0]}")" "$(path "${layers[1]}")")]}]
JSON
echo '{"imageLayoutVersion":"1.0.0"}' >layout/oci-layout
mkdir -p "$(dirname "$out")"
pack -C layout -cf "$out" oci-layout index.json manifest.json blobs
