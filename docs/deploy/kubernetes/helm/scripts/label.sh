# The Job's last step: labels the nodes that passed or failed, and taints the latter. A node that is unverified may be
# healthy, and stays as it is.
set -euf
kubectl get nodes -o name >/out/all
kubectl get nodes -o 'go-template={{range $node := .items}}{{range .spec.taints}}{{if eq .key "busbw/accept"}}node/{{$node.metadata.name}}
{{end}}{{end}}{{end}}' >/out/tainted

# named STATUS FILE prints the nodes that have the status and are in the file. Names are compared as whole, fixed text.
named() {
  sed -n "s,^$1 ,node/,p" /out/node_status.txt | grep -Fxf "$2" | sed 's,^node/,,'
}
failed=$(named failed /out/all)
passed=$(named passed /out/all)
repaired=$(named passed /out/tainted)

[ -z "$failed" ] || kubectl taint nodes $failed busbw/accept=failed:NoSchedule --overwrite
[ -z "$failed" ] || kubectl label nodes $failed busbw/accept=failed --overwrite
[ -z "$passed" ] || kubectl label nodes $passed busbw/accept=passed --overwrite
[ -z "$repaired" ] || kubectl taint nodes $repaired busbw/accept-
[ -z "$failed$passed" ] || kubectl annotate nodes $failed $passed "busbw/report=$NODE:$POD" --overwrite
sed -n 's/^unverified \(.*\)/node\/\1 could not be verified, and is unchanged/p' /out/node_status.txt
echo "the reports are in the directory $POD, written on node $NODE"
if [ -z "$failed$passed" ]; then
  echo "no node could be verified: see the log of the container accept" >&2
  exit 1
fi
