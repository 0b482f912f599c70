#!/bin/sh
# install.sh BUSBW DESTDIR PREFIX [PAGES] installs the binary and its supporting files. PAGES is a busbw binary that
# runs on this machine and generates the manual pages and shell completions (default: BUSBW). $CC compiles the
# tuner plugin, and must be for the architecture of BUSBW (default: gcc).
# install.sh --remove DESTDIR PREFIX removes the installed files and keeps the configuration.
set -eu
busbw=$1 root=$2$3 pages=${4:-$1}
here=$(dirname "$0") plugin=libnccl-tuner-busbw.so
unit=$root/lib/systemd/system/busbw-worker.service
[ "$3" != /usr ] || unit=$2/lib/systemd/system/busbw-worker.service # older distributions look only there
if [ "$busbw" = --remove ]; then
  rm -f "$root/bin/busbw" "$root"/share/man/man1/busbw.1.gz "$root"/share/man/man1/busbw-*.1.gz "$root/share/bash-completion/completions/busbw" \
    "$root/share/zsh/site-functions/_busbw" "$root/share/fish/vendor_completions.d/busbw.fish" "$unit" "$root/lib/busbw/$plugin"
  [ ! -d "$root/lib/busbw" ] || rmdir --ignore-fail-on-non-empty "$root/lib/busbw"
  rm -rf "$root/share/doc/busbw"
  exit
fi
# The prefix may hold a user's private files, so only new files and directories get their modes from here.
umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
put() { # put MODE FILE DESTINATION
  mkdir -p "$(dirname "$3")"
  install -m "$1" "$2" "$3"
}
"$pages" man --output "$work"
gzip -9n "$work"/*.1
for shell in bash zsh fish; do
  "$pages" completion $shell >"$work/$shell"
done
"$here/../../../worker/nccl/tuner/build.sh" "$work/$plugin"
prefix=$(printf %s "$3" | sed 's/%/%%/g; s/[\\&|]/\\&/g')
sed "s|=/usr/bin/busbw|=$prefix/bin/busbw|; s|=/usr/lib/busbw|=$prefix/lib/busbw|" "$here/busbw-worker.service" >"$work/unit"
case $3 in # systemd splits these lines at spaces
*' '*) sed -i -E 's/^(ExecStart=)(.*)( worker)$/\1"\2"\3/; s/^(Environment=)(.*)/\1"\2"/' "$work/unit" ;;
esac

put 755 "$busbw" "$root/bin/busbw"
put 644 "$work/$plugin" "$root/lib/busbw/$plugin"
for page in "$work"/*.1.gz; do
  put 644 "$page" "$root/share/man/man1/${page##*/}"
done
put 644 "$work/bash" "$root/share/bash-completion/completions/busbw"
put 644 "$work/zsh" "$root/share/zsh/site-functions/_busbw"
put 644 "$work/fish" "$root/share/fish/vendor_completions.d/busbw.fish"
put 644 "$work/unit" "$unit"
put 644 "$here/worker.yaml" "$root/share/doc/busbw/worker.yaml"
put 644 "$here/../../../SECURITY.md" "$root/share/doc/busbw/SECURITY.md"
put 644 "$here/../../../LICENSE" "$root/share/doc/busbw/copyright"
