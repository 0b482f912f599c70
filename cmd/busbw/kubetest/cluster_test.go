package kubetest

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var program = flag.String("busbw", "", "the program that the pods run")

// patience bounds every wait. It is long, because the machine may be busy.
const patience = 2 * time.Minute

// cluster is a control plane, and the nodes that the test plays.
type cluster struct {
	*testing.T
	bin string // has the servers, kubectl and helm
	dir string // has a copy of the manifests, and is the working directory of all commands
}

// startCluster starts the control plane. Its processes end with the test's PID namespace.
func startCluster(t *testing.T) cluster {
	c := cluster{T: t, bin: os.Getenv("BUSBW_KUBERNETES"), dir: t.TempDir()}
	if c.bin == "" || testing.Short() {
		t.Skip("run make test-kubernetes")
	}
	c.requireOwnNetwork()
	c.check(os.CopyFS(c.dir, os.DirFS("../../../docs/deploy/kubernetes")))
	c.check(os.CopyFS(c.path("released"), os.DirFS("testdata/chart-4f6211a")))
	c.write("key", rand.Text()+rand.Text())
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	c.check(err)
	c.write("accounts.key", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})))
	token := rand.Text()
	c.write("tokens.csv", token+",admin,admin,system:masters\n")
	c.writeConfig("admin.conf", token)

	c.must("ip link set lo up")
	c.serve("etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls http://127.0.0.1:2379 " +
		"--advertise-client-urls http://127.0.0.1:2379 --listen-peer-urls http://127.0.0.1:2380")
	c.serve("kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1 " +
		"--endpoint-reconciler-type none --cert-dir certs --token-auth-file tokens.csv --authorization-mode RBAC --allow-privileged " +
		"--service-cluster-ip-range 10.96.0.0/24 --service-account-issuer https://kubernetes.default.svc " +
		"--service-account-key-file accounts.key --service-account-signing-key-file accounts.key")
	c.await("the API server", func() bool {
		_, err := c.run("kubectl get --raw /readyz")
		return err == nil
	})
	const common = " --kubeconfig admin.conf --secure-port 0 --leader-elect=false"
	c.serve("kube-controller-manager --controllers daemonset,job,serviceaccount,garbagecollector" + common)
	c.serve("kube-scheduler" + common)
	return c
}

// requireOwnNetwork refuses to start servers where another program could reach them, or they could outlive the test.
func (c cluster) requireOwnNetwork() {
	interfaces, err := net.Interfaces()
	c.check(err)
	for _, i := range interfaces {
		if i.Flags&net.FlagUp != 0 || os.Getpid() != 1 {
			c.Fatal("this test needs new network and PID namespaces: run make test-kubernetes")
		}
	}
}

// in returns the cluster for a subtest.
func (c cluster) in(t *testing.T) cluster {
	c.T = t
	return c
}

func (c cluster) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c cluster) path(parts ...string) string { return filepath.Join(c.dir, filepath.Join(parts...)) }

// write writes a file of the working directory. An existing file is changed in place, so bind mounts show the change.
func (c cluster) write(name, text string) {
	c.Helper()
	c.check(os.MkdirAll(filepath.Dir(c.path(name)), 0o755))
	c.check(os.WriteFile(c.path(name), []byte(text), 0o600))
}

func (c cluster) read(name string) string {
	text, _ := os.ReadFile(c.path(name)) // a log may not exist yet
	return string(text)
}

func (c cluster) writeConfig(name, token string) {
	c.write(name, fmt.Sprintf(`{"apiVersion": "v1", "kind": "Config", "current-context": "c",
"contexts": [{"name": "c", "context": {"cluster": "c", "user": "u", "namespace": "busbw"}}],
"users": [{"name": "u", "user": {"token": %q}}],
"clusters": [{"name": "c", "cluster": {"server": "https://127.0.0.1:6443", "certificate-authority": "certs/apiserver.crt"}}]}`, token))
}

// command returns a shell command that acts as the cluster's administrator.
func (c cluster) command(line string) *exec.Cmd {
	cmd := exec.Command("sh", "-ec", line)
	cmd.Dir = c.dir
	cmd.Env = []string{"PATH=" + c.bin + ":/usr/sbin:/usr/bin:/sbin:/bin", "HOME=" + c.dir, "KUBECONFIG=" + c.path("admin.conf")}
	return cmd
}

// run returns the standard output of a shell command. The error has its standard error.
func (c cluster) run(line string) (string, error) {
	var errs bytes.Buffer
	cmd := c.command(line)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", line, err, out, &errs)
	}
	return string(out), err
}

func (c cluster) must(line string) string {
	c.Helper()
	out, err := c.run(line)
	c.check(err)
	return out
}

// decode decodes the JSON that a command prints.
func (c cluster) decode(line string, into any) {
	c.Helper()
	c.check(json.Unmarshal([]byte(c.must(line)), into))
}

// serve starts a server, and shows the end of its log if the test fails.
func (c cluster) serve(line string) {
	name, _, _ := strings.Cut(line, " ")
	cmd := c.command("exec " + line + " >" + name + ".log 2>&1")
	c.check(cmd.Start())
	c.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if log := c.read(name + ".log"); c.Failed() {
			c.Logf("%s: …%s", name, log[max(0, len(log)-600):])
		}
	})
}

func (c cluster) await(what string, done func() bool) {
	c.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(300 * time.Millisecond) {
		if time.Now().After(deadline) {
			events, _ := c.run("kubectl get events --field-selector type=Warning")
			c.Fatalf("no sign of %s after %s\n%s", what, patience, events)
		}
	}
}

// addNodes adds ready nodes. Those with GPUs have the GPU Operator's label and the usual taint.
func (c cluster) addNodes(gpus bool, names ...string) {
	labels, taints := "{}", "[]"
	if gpus {
		labels, taints = "{nvidia.com/gpu.present: 'true'}", "[{key: nvidia.com/gpu, effect: NoSchedule}]"
	}
	var text string
	for _, name := range names {
		text += fmt.Sprintf("---\n{apiVersion: v1, kind: Node, metadata: {name: %q, labels: %s}, spec: {taints: %s}, "+
			"status: {capacity: {pods: 99}, conditions: [{type: Ready, status: 'True'}]}}\n", name, labels, taints)
		c.check(os.MkdirAll(c.path("nodes", name, "class", "infiniband"), 0o755))
	}
	c.write("nodes.yaml", text)
	c.must("kubectl create -f nodes.yaml; kubectl taint nodes " + strings.Join(names, " ") + " node.kubernetes.io/not-ready-")
}

// expectNodes compares the label and taint of the nodes that have either with want: "NAME=LABEL", and "!" if tainted.
func (c cluster) expectNodes(want string) {
	c.Helper()
	var nodes struct {
		Items []struct {
			Metadata metadata
			Spec     struct {
				Taints []struct{ Key, Value, Effect string }
			}
		}
	}
	c.decode("kubectl get nodes -o json", &nodes)
	var got []string
	for _, n := range nodes.Items {
		state := n.Metadata.Labels["busbw/accept"]
		for _, t := range n.Spec.Taints {
			if t.Key == "busbw/accept" && t.Value == "failed" && t.Effect == "NoSchedule" {
				state += "!"
			}
		}
		if state != "" {
			got = append(got, n.Metadata.Name+"="+state)
		}
	}
	if text := strings.Join(got, " "); text != want {
		c.Errorf("nodes: %s\nwant:  %s", text, want)
	}
}
