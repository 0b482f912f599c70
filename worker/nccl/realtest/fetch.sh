#!/bin/sh
# fetch.sh DIR [VERSION] installs releases of NCCL from conda-forge, or one of them, each into DIR/VERSION. Unlike Debian's, they keep
# their symbol tables. They have the tuner APIs v6, v4 and v3.
set -eu
mkdir -p "$1"
dir=$(realpath "$1")
[ "$(uname -m)" = x86_64 ] || { echo "the tests of the real NCCL run only on x86-64" >&2; exit 1; }
for package in 2.32.3.1=h4d09622_0 2.26.2.1=ha44e49d_0 2.22.3.1=hee583db_0; do
  version=${package%.*}
  [ "${2:-$version}" = "$version" ] || continue
  prefix=$dir/$version
  if [ ! -e "$prefix/stub.so" ]; then
    command -v micromamba >/dev/null || { echo "micromamba is needed to fetch NCCL from conda-forge" >&2; exit 1; }
    rm -rf "$prefix"
    micromamba create --quiet --yes --root-prefix "$dir/micromamba" --prefix "$prefix" --override-channels -c conda-forge "nccl=$package"
  fi
  # The linker records a dependency by its soname. Linking with this empty library records the real one's path.
  gcc -shared -x c /dev/null -Xlinker -soname="$prefix/lib/libnccl.so.2" -o "$prefix/stub.so"
done
rm -rf "$dir/micromamba" # the downloaded archives
