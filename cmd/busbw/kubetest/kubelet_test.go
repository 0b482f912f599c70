package kubetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

type metadata struct {
	Name              string
	Labels            map[string]string
	DeletionTimestamp string
}

// pod has the fields that the test acts on.
type pod struct {
	Metadata metadata
	Spec     struct {
		NodeName, ServiceAccountName, RuntimeClassName string
		InitContainers, Containers                     []container
		Volumes                                        []volume
	}
}

type container struct {
	Name, Image   string
	Command, Args []string
	Env           []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef struct{ FieldPath string } }
	}
	VolumeMounts []struct{ Name, MountPath string }
}

type volume struct {
	Name      string
	Secret    *struct{ SecretName string }
	ConfigMap *struct{ Name string }
	HostPath  *struct{ Path string }
	Projected *struct{} // the service account's token
}

// awaitPods returns the n pods of an app, once the scheduler has placed them.
func (c cluster) awaitPods(app string, n int) []pod {
	c.Helper()
	var pods struct{ Items []pod }
	c.await(fmt.Sprint(n, " scheduled pods of ", app), func() bool {
		pods.Items = nil
		c.decode("kubectl get pods -o json -l app="+app, &pods)
		pods.Items = slices.DeleteFunc(pods.Items, func(p pod) bool { return p.Spec.NodeName == "" || p.Metadata.DeletionTimestamp != "" })
		return len(pods.Items) == n
	})
	return pods.Items
}

// removePods removes all pods at once, because no kubelet confirms that they have stopped.
func (c cluster) removePods() { c.must("kubectl delete pods --all --force --wait=false") }

// prepare creates the directory of each of a pod's volumes, and returns them by name.
func (c cluster) prepare(p pod) map[string]string {
	dirs := map[string]string{}
	for _, v := range p.Spec.Volumes {
		dir := filepath.Join("pods", p.Metadata.Name, "volumes", v.Name)
		switch {
		case v.Secret != nil:
			var secret struct{ Data map[string][]byte }
			c.decode("kubectl get -o json secret "+v.Secret.SecretName, &secret)
			for name, text := range secret.Data {
				c.write(filepath.Join(dir, name), string(text))
			}
		case v.ConfigMap != nil:
			var files struct{ Data map[string]string }
			c.decode("kubectl get -o json configmap "+v.ConfigMap.Name, &files)
			for name, text := range files.Data {
				c.write(filepath.Join(dir, name), text)
			}
		case v.HostPath != nil:
			dir = filepath.Join("nodes", p.Spec.NodeName, v.HostPath.Path)
		case v.Projected != nil:
			c.write(dir+"/token", strings.TrimSpace(c.must("kubectl create token "+p.Spec.ServiceAccountName)))
			c.write(dir+"/ca.crt", c.read("certs/apiserver.crt"))
			c.write(dir+"/namespace", "busbw")
		}
		dirs[v.Name] = c.path(dir)
		c.check(os.MkdirAll(dirs[v.Name], 0o755))
	}
	return dirs
}

func logOf(p pod, name string) string { return filepath.Join("pods", p.Metadata.Name, name+".log") }

// start starts a container. All nodes share one loopback interface, so a listener on all addresses gets addr instead.
func (c cluster) start(p pod, k container, volumes map[string]string, addr string) *exec.Cmd {
	env := []string{"PATH=/image:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/tmp",
		"KUBERNETES_SERVICE_HOST=127.0.0.1", "KUBERNETES_SERVICE_PORT=6443"}
	replace := []string{"--bind=:", "--bind=" + addr + ":"}
	fields := map[string]string{"metadata.name": p.Metadata.Name, "metadata.namespace": "busbw", "spec.nodeName": p.Spec.NodeName,
		"status.hostIP": addr}
	for _, e := range k.Env {
		value := e.Value + fields[e.ValueFrom.FieldRef.FieldPath]
		env = append(env, e.Name+"="+value)
		replace = append(replace, "$("+e.Name+")", value)
	}
	root := c.path("pods", p.Metadata.Name, k.Name)
	args := []string{"--mount", "sh", "testdata/container.sh", root,
		c.path("hosts"), "/etc/hosts", c.path("nodes", p.Spec.NodeName, "class"), "/sys/class"}
	if strings.Contains(k.Image, "kubectl") {
		args = append(args, filepath.Join(c.bin, "kubectl"), "/image/kubectl")
	} else {
		args = append(args, *program, "/image/busbw")
	}
	busybox, err := exec.LookPath("busybox")
	c.check(err)
	args = append(args, busybox, "/image/sh", busybox, "/image/sed", busybox, "/image/grep")
	for _, m := range k.VolumeMounts {
		if !strings.HasPrefix(m.MountPath, "/dev/") { // that is this machine's, in which no mount point may be created
			args = append(args, volumes[m.Name], m.MountPath)
		}
	}
	args = append(args, "--")
	for _, word := range slices.Concat(k.Command, k.Args) {
		args = append(args, strings.NewReplacer(replace...).Replace(word))
	}
	c.check(os.MkdirAll(root, 0o755))
	log, err := os.Create(root + ".log")
	c.check(err)
	defer log.Close()
	cmd := exec.Command("unshare", args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = env, log, log
	c.check(cmd.Start())
	c.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	return cmd
}

// markReady reports pods as running.
func (c cluster) markReady(pods []pod) {
	line := `kubectl patch --subresource=status -p '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}'`
	for _, p := range pods {
		line += " pod/" + p.Metadata.Name
	}
	c.must(line)
}

// startWorkers starts the pods' workers, and gives the Service's name their addresses.
func (c cluster) startWorkers(pods []pod) {
	var hosts string
	for i := range pods {
		hosts += fmt.Sprintf("127.0.0.%d busbw\n", 2+i)
	}
	c.write("hosts", hosts)
	volumes := c.prepare(pods[0]) // they are alike, and the workers write to none
	for i, p := range pods {
		c.start(p, p.Spec.Containers[0], volumes, fmt.Sprint("127.0.0.", 2+i))
	}
	for _, p := range pods {
		c.awaitLog(p, "worker", "busbw worker "+p.Spec.NodeName)
	}
}

func (c cluster) awaitLog(p pod, container, text string) {
	c.Helper()
	defer func() {
		if c.Failed() {
			c.Log(c.read(logOf(p, container)))
		}
	}()
	c.await(text, func() bool { return strings.Contains(c.read(logOf(p, container)), text) })
}

// runJob runs the containers of the Job's pod in turn, and returns their logs. If one fails, it returns its name.
// during, if not nil, is called once busbw accept has started.
func (c cluster) runJob(p pod, during func()) (logs, failed string) {
	volumes := c.prepare(p)
	for _, k := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		cmd := c.start(p, k, volumes, "127.0.0.1")
		if k.Name == "accept" && during != nil {
			during()
		}
		err := cmd.Wait()
		logs += c.read(logOf(p, k.Name))
		if err != nil {
			return logs, k.Name
		}
	}
	return logs, ""
}
