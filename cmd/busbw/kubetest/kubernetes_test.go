package kubetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// gpuNodes have names that are equal up to the first dot.
func gpuNodes() []string {
	return []string{"10.0.127.206", "10.0.127.32", "gpu01.rack1", "gpu01.rack2"}
}

// The subtests run in order on one cluster.
func TestKubernetes(t *testing.T) {
	c := startCluster(t)
	c.addNodes(true, gpuNodes()...)
	c.addNodes(false, "10", "10.0.127.3", "gpu01", "gpu01-rack2", "gpu01.rack22") // a prefix or a pattern would match these
	c.must("kubectl apply -f namespace.yaml")
	c.write("hosts", "")
	for _, step := range []struct {
		name string
		run  func(cluster)
	}{
		{"the chart is the manifests", cluster.testChartIsTheManifests},
		{"the chart refuses bad values", cluster.testChartRefuses},
		{"the chart's values", cluster.testChartValues},
		{"what the user sets wins", cluster.testOverrides},
		{"a wrong profile changes no node", cluster.testWrongProfile},
		{"many nodes, and names that are none", cluster.testManyNodes},
		{"what the token may do", cluster.testToken},
		{"upgrade from the released chart", cluster.testUpgrade},
		{"a node with a port down is tainted", cluster.testTaint},
		{"a repaired node and a missing worker", cluster.testRepair},
		{"a cloud's selector survives the printed commands", cluster.testOtherSelector},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.run(c.in(t)) }) {
			return
		}
	}
}

// objects returns the objects that a command prints, as indented JSON by kind. The API server checks them strictly.
func (c cluster) objects(line string) map[string]string {
	c.Helper()
	c.must(line + " >objects.yaml; kubectl apply --dry-run=server --validate=strict -f objects.yaml")
	all := map[string]string{}
	stream := json.NewDecoder(strings.NewReader(c.must("kubectl create --dry-run=client --validate=false -o json -f objects.yaml")))
	for {
		var object map[string]any
		err := stream.Decode(&object)
		if errors.Is(err, io.EOF) {
			return all
		}
		c.check(err)
		text, err := json.MarshalIndent(object, "", " ")
		c.check(err)
		all[object["kind"].(string)] = string(text)
	}
}

func (c cluster) testChartIsTheManifests() {
	plain := c.objects("kubectl kustomize .")
	chart := c.objects("helm template bench helm --set-file key=key --set runtimeClassName=nvidia")
	delete(plain, "Namespace") // a chart cannot create the namespace that it is installed into
	chart["Job"] = regexp.MustCompile(`busbw-accept-[0-9a-f]{8}`).ReplaceAllString(chart["Job"], "busbw-accept")
	chart["Job"] = regexp.MustCompile(`,\s*\{\s*"name": "RELEASE",[^}]*\}`).ReplaceAllString(chart["Job"], "")
	plain["Secret"] = strings.ReplaceAll(plain["Secret"], `\n`, "") // kustomize wraps long base64
	if got, want := slices.Sorted(maps.Keys(chart)), slices.Sorted(maps.Keys(plain)); !slices.Equal(got, want) {
		c.Errorf("the chart has %v, the manifests have %v", got, want)
	}
	for kind := range plain {
		if chart[kind] != plain[kind] {
			c.Errorf("%s of the chart:\n%s\nof the manifests:\n%s", kind, chart[kind], plain[kind])
		}
	}
	if got := c.must("helm lint --strict helm --set-file key=key"); strings.Contains(got, "WARNING") {
		c.Error(got)
	}
}

func (c cluster) testChartRefuses() {
	for values, want := range map[string]string{
		"image=a":                 "--set-file key=key",
		"key=a,secret=ours":       "give one",
		"key=a,imgae=busbw":       "imgae",
		"key=a,rdmaResource=true": "rdmaResource",
		"key=a,port=70000":        "port",
		"key=a,accept.wait=soon":  "wait",
		"key=a,accept.soak=0s":    "soak",
	} {
		out, err := c.run("! helm template bench helm --set " + values + " 2>&1")
		if err != nil || !strings.Contains(out, want) {
			c.Errorf("%s: %v\n%s\nwant %q", values, err, out, want)
		}
	}
}

// expectText reports the parts that an object lacks. One that starts with "!" must be absent. Spaces are ignored.
func (c cluster) expectText(object string, parts ...string) {
	c.Helper()
	text := strings.Join(strings.Fields(object), "")
	for _, part := range parts {
		if rest, absent := strings.CutPrefix(part, "!"); strings.Contains(text, rest) == absent {
			c.Errorf("expected %s in %s", part, text)
		}
	}
}

func (c cluster) testChartValues() {
	c.write("values.yaml", `image: registry:5000/busbw:1.2
secret: ours
rdmaResource: rdma/hca_shared_devices_a
accept: {enabled: false}
nodeSelector: {pool: new, nvidia.com/gpu.present: null}
imagePullSecrets: [{name: registry}]
resources: {limits: {memory: 64Gi}, requests: {cpu: 8}}
env: [{name: NVIDIA_VISIBLE_DEVICES, value: void}]
trustedDirs: []
hostPID: false
podAnnotations: {nvidia.cdi.k8s.io/container.worker: management.nvidia.com/gpu=all}
`)
	all := c.objects("helm template bench helm --dry-run=server -f values.yaml")
	if kinds := slices.Sorted(maps.Keys(all)); !slices.Equal(kinds, []string{"DaemonSet", "Service"}) {
		c.Errorf("with a secret of its own and without the job: %v", kinds)
	}
	c.expectText(all["DaemonSet"], `"image":"registry:5000/busbw:1.2"`, `"secretName":"ours"`, `"imagePullSecrets":[{"name":"registry"}]`,
		`"nodeSelector":{"pool":"new"}`, `"limits":{"memory":"64Gi","rdma/hca_shared_devices_a":1}`, `"requests":{"cpu":8}`,
		"IPC_LOCK", "!privileged", `"value":"void"`, `!"value":"all"`, `"BUSBW_TRUSTED_DIRS","value":"none"`,
		`"nvidia.cdi.k8s.io/container.worker":"management.nvidia.com/gpu=all"`, "!hostPID",
		"!/dev/infiniband", "!runtimeClassName") // the cluster has no such class yet

	all = c.objects("helm template bench helm --set key=a,accept.reportsClaim=reports --set-json 'tolerations=[{\"key\": \"new\"}]'")
	c.expectText(all["Job"], `"persistentVolumeClaim":{"claimName":"reports"}`, "!hostPath", `"CLAIM","value":"reports"`,
		`"tolerations":[{"key":"new"},{"effect":"NoSchedule","key":"node.kubernetes.io/unschedulable","operator":"Exists"}]`)
}

func (c cluster) testOverrides() {
	const hostIP, ownMount = "status.hostIP", "busbw-infiniband"
	for values, want := range map[string]struct{ workers, job []string }{
		"{env: [{name: BUSBW_ADVERTISE, value: ''}]}":     {workers: []string{"!" + hostIP}, job: []string{"!" + hostIP}},
		"{env: [{name: NCCL_SOCKET_IFNAME, value: ib0}]}": {workers: []string{"!" + hostIP}, job: []string{"!" + hostIP}},
		"{accept: {args: [--iface, ib0], taint: false}}": {
			workers: []string{hostIP, ownMount}, job: []string{"!" + hostIP, `"TAINT","value":"false"`}},
		"{volumes: [{name: ib, hostPath: {path: /dev/ib}}], volumeMounts: [{name: ib, mountPath: /dev/infiniband/}]}": {
			workers: []string{"!" + ownMount}},
		"{volumes: [{name: dev, hostPath: {path: /dev}}], volumeMounts: [{name: dev, mountPath: /dev}]}": {workers: []string{"!" + ownMount}},
		"{rdmaResource: a.com/nics, resources: {limits: {a.com/nics: 8}}}": {
			workers: []string{`"limits":{"a.com/nics":8}`}},
		"{rdmaResource: a.com/nics, resources: {requests: {a.com/nics: 4}}}": {
			workers: []string{`"limits":{"a.com/nics":4}`}},
		"{resourceClaims: [{name: imex, resourceClaimTemplateName: ours}], resources: {claims: [{name: imex}]}}": {
			workers: []string{`"resourceClaims":[{"name":"imex","resourceClaimTemplateName":"ours"}]`, `"claims":[{"name":"imex"}]`},
			job:     []string{"!imex"}},
	} {
		c.write("values.yaml", values)
		all := c.objects("helm template bench helm --set key=a -f values.yaml")
		c.expectText(all["DaemonSet"], want.workers...)
		c.expectText(all["Job"], want.job...)
	}
}

// testWrongProfile runs the manifests as they are shipped, on nodes without GPUs. The Job starts before any worker.
func (c cluster) testWrongProfile() {
	c.write("class.yaml", "{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: nvidia}, handler: nvidia}")
	c.must("kubectl create -f class.yaml; kubectl apply --validate=strict -k .")
	workers, job := c.awaitPods("busbw-worker", len(gpuNodes())), c.awaitPods("busbw-accept", 1)[0]
	selector := c.must(`kubectl get service busbw -o 'go-template={{range $k, $v := .spec.selector}}{{$k}}={{$v}}{{end}}'`)
	if selector != "app=busbw-worker" || workers[0].Spec.RuntimeClassName != "nvidia" {
		c.Errorf("the Service selects %s, and a worker is %+v", selector, workers[0])
	}
	c.markReady(workers)
	logs, failed := c.runJob(job, func() {
		c.awaitLog(job, "accept", "trying for 5m0s")
		c.startWorkers(workers)
	})
	if failed != "label" || !strings.Contains(logs, "4 of 4 workers joined") || !strings.Contains(logs, "no node has the hardware") {
		c.Errorf("container %q failed\n%s", failed, logs)
	}
	c.expectNodes("")
	c.must(commandsIn(logs).again)
	c.expectText(c.must("kubectl get job busbw-accept -o json"), `"NEXT","value":"--expect10.0.127.`, `,gpu01.rack1,gpu01.rack2--nodes4"`)
}

// testManyNodes runs the last step alone, with the Job's token and more nodes than one call of kubectl takes.
func (c cluster) testManyNodes() {
	status := "failed gone\nfailed gpu01.rack.\nfailed .*\nunverified gpu01\n"
	var names, want []string
	for i := range 12 {
		name := fmt.Sprintf("many%02d", i)
		names, want = append(names, name), append(want, name+"=passed")
		status += "passed " + name + "\n"
	}
	c.must("for n in " + strings.Join(names, " ") + `; do printf -- '---\n{apiVersion: v1, kind: Node, metadata: {name: %s}}\n' $n; done |
kubectl create -f -`)
	c.write("out/node_status.txt", status)
	c.write("out/next", "sign\n")
	c.writeConfig("job.conf", strings.TrimSpace(c.must("kubectl create token busbw-accept")))
	c.must("sed 's,/out/,out/,g' helm/scripts/label.sh >label.sh; KUBECONFIG=job.conf NODE=a POD=b NAMESPACE=c sh label.sh")
	c.expectNodes(strings.Join(want, " "))
	c.must("kubectl delete nodes --wait=false -l busbw/accept")
}

// testToken checks each statement of the manual about the Job's token.
func (c cluster) testToken() {
	const asJob = "kubectl --kubeconfig job.conf "
	c.must(asJob + "cordon gpu01;" + asJob + "uncordon gpu01;" + asJob + "taint --dry-run=server node gpu01 any:NoExecute")
	for _, line := range []string{
		"get secrets", "get pods", "delete node gpu01", "delete daemonset busbw-worker",
		`patch node gpu01 --subresource=status -p '{"status": {"phase": "Running"}}'`,
	} {
		if out := c.must("! " + asJob + line + " 2>&1"); !strings.Contains(out, "Forbidden") {
			c.Errorf("%s: %s", line, out)
		}
	}
	c.must("kubectl kustomize . | kubectl delete --wait=false -f - -l '!pod-security.kubernetes.io/enforce'")
	c.removePods()
}

func (c cluster) jobs() string { return strings.TrimSpace(c.must("kubectl get jobs -o name")) }

func (c cluster) testUpgrade() {
	c.must("helm install bench released --set-file key=key --set image=example/busbw:1,kubectlImage=example/kubectl:1")
	c.must("helm upgrade bench helm --reuse-values --set image=example/busbw:2")
	first := c.jobs()
	c.expectText(c.must("kubectl get daemonset busbw-worker -o json"), `"runtimeClassName":"nvidia"`, `"image":"example/busbw:2"`,
		`"PORT","value":"7946"`, `"BUSBW_TRUSTED_DIRS","value":"/usr/lib/busbw,/etc/busbw/nccl"`)
	c.expectText(c.must("kubectl get jobs -o json"), `"TAINT","value":"true"`, `"SOAK","value":"30m"`, `{"name":"NEXT"}`)
	c.must("helm upgrade bench helm --reset-then-reuse-values")
	if got := c.jobs(); got != first || strings.Contains(got, "\n") {
		c.Errorf("an upgrade that changes nothing: jobs %q, before %q", got, first)
	}
}

// upgrade upgrades the release, and returns the new pods.
func (c cluster) upgrade(flags string) (workers []pod, job pod) {
	before := c.jobs()
	c.must("helm upgrade bench helm --reuse-values " + flags)
	if got := c.jobs(); got == before || strings.Contains(got, "\n") {
		c.Fatalf("jobs %q, before %q", got, before)
	}
	generation := c.must("kubectl get daemonset busbw-worker -o 'jsonpath={.metadata.generation}'")
	c.await("the old pods' end", func() bool {
		c.must("kubectl delete pods --force --wait=false -l app=busbw-worker,pod-template-generation!=" + generation)
		return !strings.Contains(c.must("kubectl get pods -l app=busbw-worker"), "Terminating")
	})
	workers = c.awaitPods("busbw-worker,pod-template-generation="+generation, len(gpuNodes()))
	c.markReady(workers)
	return workers, c.awaitPods("busbw-accept,job-name="+filepath.Base(c.jobs()), 1)[0]
}

const brokenPort = "nodes/gpu01.rack2/class/infiniband/mlx5_0"

func (c cluster) testTaint() {
	// Loopback reaches these limits on any machine, so that only the port decides.
	c.write("nodes.yaml", `name: nodes
limits:
  - {test: pair, link: tcp, memory: host, at_least: 0.000001, unit: GB/s, source: a test}
  - {test: pair both ways, link: tcp, memory: host, at_least: 0.000001, unit: GB/s, source: a test}
`)
	c.write("values.yaml", `port: 7000
env: [{name: LD_LIBRARY_PATH, value: /opt/nccl/lib}]
volumes: [{name: nccl, hostPath: {path: /opt/nccl/lib}}, {name: profile, configMap: {name: profile}}]
volumeMounts: [{name: nccl, mountPath: /opt/nccl/lib}, {name: profile, mountPath: /profile}]
accept: {profile: /profile/nodes.yaml, args: [--ranks=1, --bytes=64K, --time=1ms, --watch=0s]}
`)
	for name, text := range map[string]string{
		"state": "1: DOWN", "phys_state": "2: Polling", "rate": "400 Gb/sec (4X NDR)", "link_layer": "InfiniBand",
		"lid": "0x1", "sm_lid": "0x1",
	} {
		c.write(brokenPort+"/ports/1/"+name, text)
	}
	c.must("kubectl create configmap profile --from-file nodes.yaml")
	workers, job := c.upgrade("-f values.yaml")
	c.expectText(c.must("kubectl get -o json pod "+workers[0].Metadata.Name), `"LD_LIBRARY_PATH","value":"/opt/nccl/lib"`,
		`"mountPath":"/opt/nccl/lib"`)
	c.startWorkers(workers)
	c.awaitLog(workers[0], "worker", "gossip 127.0.0.2:7000")
	logs, failed := c.runJob(job, nil)
	c.expectNodes("10.0.127.206=passed 10.0.127.32=passed gpu01.rack1=passed gpu01.rack2=failed!")

	// The node's annotation leads to the reports, also when the pod is gone.
	c.must("kubectl delete --force pod " + job.Metadata.Name)
	c.check(os.RemoveAll(c.path("pods", job.Metadata.Name)))
	node, dir, _ := strings.Cut(c.must("kubectl get node gpu01.rack2 -o 'jsonpath={.metadata.annotations.busbw/report}'"), ":")
	reports := filepath.Join("nodes", node, "var/lib/busbw/acceptance", dir)
	if got := c.read(reports + "/failing_nodes.txt"); got != "gpu01.rack2\n" || c.read(reports+"/report.html") == "" {
		c.Errorf("%s: failing %q", reports, got)
	}
	if failed != "" || c.Failed() {
		c.Errorf("container %q failed\n%s", failed, logs)
	}
}

// testRepair also shows that workers run on a tainted node, and that a node that is not ready counts as missing.
func (c cluster) testRepair() {
	c.check(os.RemoveAll(c.path(brokenPort)))
	c.must("kubectl label node 10.0.127.32 busbw/accept-")
	c.must("kubectl taint node 10.0.127.32 node.kubernetes.io/not-ready:NoSchedule node.kubernetes.io/unreachable:NoSchedule")
	workers, job := c.upgrade("--set image=example/busbw:3,accept.wait=4s")
	c.startWorkers(slices.DeleteFunc(workers, func(p pod) bool { return p.Spec.NodeName == "10.0.127.32" }))
	logs, failed := c.runJob(job, nil)
	c.expectNodes("10.0.127.206=passed gpu01.rack1=passed gpu01.rack2=passed")
	if failed != "" || !strings.Contains(logs, "3 of 4 workers joined") || c.Failed() {
		c.Errorf("container %q failed\n%s", failed, logs)
	}

	c.must("kubectl delete jobs -l app=busbw-accept; helm upgrade bench helm --reuse-values")
	if c.jobs() == "" {
		c.Error("an upgrade did not create the deleted Job again")
	}
	c.must("helm uninstall bench")
}

// With --reuse-values, Helm passes on the null that has removed a default.
func (c cluster) testOtherSelector() {
	c.write("values.yaml", "nodeSelector: {nvidia.com/gpu.present: null, cloud: gpu}")
	c.must("helm install bench helm --set-file key=key -f values.yaml")
	for _, next := range []string{"--only gpu[1,3]", ""} {
		c.must("helm upgrade bench helm --reuse-values --set-literal 'accept.next=" + next + "'")
		for _, kind := range []string{"daemonsets", "jobs"} {
			c.expectText(c.must("kubectl get -o 'jsonpath={.items[*].spec.template.spec.nodeSelector}' "+kind), `{"cloud":"gpu"}`, "!nvidia")
		}
	}
	c.expectText(c.must("kubectl get jobs -o json"), `{"name":"NEXT"}`, "!--only")
}
