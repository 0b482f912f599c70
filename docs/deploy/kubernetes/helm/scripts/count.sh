# The Job's first step: waits for the workers' pods, and writes how many there should be to /out/count.
set -eu
trap 'exit 1' TERM # process 1 would ignore it
kubectl rollout status daemonset/busbw-worker --timeout="$WAIT" &
wait $! || echo "not all workers run; continuing with those that join" >&2
count=$(kubectl get daemonset/busbw-worker -o 'jsonpath={.status.desiredNumberScheduled}')
if [ "${count:-0}" = 0 ]; then
  echo "no node is selected for a worker: check nodeSelector and tolerations" >&2
  exit 1
fi
echo "$count" >/out/count
