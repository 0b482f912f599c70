#!/bin/bash
# fetch.sh DIR installs etcd, Kubernetes and Helm from conda-forge in DIR, unless these versions are there already.
set -euo pipefail
packages=(etcd=3.4.16 kubernetes-server=1.34.3 kubernetes-client=1.34.3 kubernetes-helm=4.2.0)
[ "$(cat "$1/have" 2>/dev/null)" != "${packages[*]}" ] || exit 0
command -v micromamba >/dev/null || { echo "micromamba is needed to install ${packages[*]} from conda-forge" >&2; exit 1; }
rm -rf "$1"
micromamba create --yes --quiet --prefix "$1" --channel conda-forge "${packages[@]}"
echo "${packages[*]}" >"$1/have"
