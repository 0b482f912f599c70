# container.sh ROOT [SOURCE TARGET]… -- COMMAND… runs a command in the directory ROOT, with this machine's programs and
# devices and the given bind mounts. The caller gives it a mount namespace of its own.
set -eu
root=$1
shift
for dir in /bin /lib /lib64 /usr /dev /proc /sys; do
  if [ -e $dir ]; then
    mkdir -p "$root$dir"
    mount --rbind $dir "$root$dir"
  fi
done
mkdir -p "$root/tmp"
while [ "$1" != -- ]; do
  if [ -d "$1" ]; then
    mkdir -p "$root$2"
  else
    mkdir -p "$(dirname "$root$2")"
    touch "$root$2"
  fi
  mount --bind "$1" "$root$2"
  shift 2
done
shift
exec chroot "$root" "$@"
