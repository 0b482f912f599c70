# The Job's second step: runs the acceptance, and passes the status of each node on. Its arguments are further flags.
set -eu
read -r count </out/count
status=0
busbw accept --secret-file=/etc/busbw/key --join="busbw:$PORT" --nodes="$count" --wait="$WAIT" --profile="$PROFILE" \
  --output="/reports/$POD" "$@" || status=$?
# 3 means that not all nodes passed. After any other error, no node is changed.
[ $status = 0 ] || [ $status = 3 ] || exit $status
if [ ! -f "/reports/$POD/node_status.txt" ]; then
  echo "the image is older than these manifests, so no node is changed: update it" >&2
  exit 1
fi
cat "/reports/$POD/node_status.txt" >/out/node_status.txt
