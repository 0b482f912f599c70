package agent

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/worker/check"
	"busbw/worker/nccl/tuner"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// handleNode describes this machine.
func (a *agent) handleNode(w http.ResponseWriter, _ *http.Request) {
	info := launch.NodeInfo{Host: a.self.Host, Defaults: defaults()}
	_, info.Tuner = tuner.Installed()
	a.mu.Lock()
	info.Busy = a.activity()
	a.mu.Unlock()
	writeJSON(w, info)
}

// handleTopology describes how this machine's devices are connected.
func (a *agent) handleTopology(w http.ResponseWriter, r *http.Request) {
	flushHeader(w)
	env, ignored := a.opts.TrustedDirs.queryEnvironment(r.URL.Query())
	t := a.readNode(r.Context()).TopologyWith(env)
	t.DataInterface = a.dataInterface(r.URL.Query())
	writeJSON(w, launch.NodeTopology{Topology: t, Ignored: ignored})
}

// processState returns the state letter of proc_pid_stat(5), or 0 if the process does not exist.
func processState(pid int) byte {
	b, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	// The command name before it is in parentheses and may contain any character.
	if i := bytes.LastIndexByte(b, ')'); i >= 0 && i+2 < len(b) {
		return b[i+2]
	}
	return 0
}

// readNode reads this machine, querying its GPU driver in a subprocess.
func (a *agent) readNode(ctx context.Context) *node.Node {
	a.driverMu.Lock()
	defer a.driverMu.Unlock()
	return node.Local(ctx, a.self.Host, a.opts.Runner, a.driverTimeout)
}

// probeTimeout limits the memory registration probe. After a slow query of the driver it gets half, so that the check ends in time.
const probeTimeout = time.Minute

// handleHold keeps the GPU driver open for a coordinator, until its connection ends. TCP's keepalive ends that of a dead machine.
func (a *agent) handleHold(w http.ResponseWriter, r *http.Request) {
	caller, _ := cluster.PeerFingerprint(r.TLS)
	hold := node.StartHold(r.Context(), a.opts.Runner)
	a.mu.Lock()
	a.holds[caller] = hold
	a.mu.Unlock()
	flushHeader(w)
	select {
	case <-hold.Done():
	case <-r.Context().Done():
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.holds[caller] == hold {
		delete(a.holds, caller)
	}
}

// baselines holds the error counters at the latest check of each coordinator, oldest first.
type baselines []baseline

type baseline struct {
	coordinator cluster.Fingerprint
	counters    *check.Reading
}

const maxBaselines = 16

// keepBaseline stores a coordinator's counters. Other checks never displace those of the one that is loading the node.
func (a *agent) keepBaseline(coordinator cluster.Fingerprint, counters *check.Reading) {
	a.mu.Lock()
	defer a.mu.Unlock()
	b := slices.DeleteFunc(a.baselines, func(x baseline) bool { return x.coordinator == coordinator })
	if len(b) == maxBaselines {
		oldest := slices.IndexFunc(b, func(x baseline) bool { return a.job == nil || x.coordinator != a.job.owner })
		b = slices.Delete(b, oldest, oldest+1)
	}
	a.baselines = append(b, baseline{coordinator, counters})
}

func (b baselines) get(coordinator cluster.Fingerprint) *check.Reading {
	if i := slices.IndexFunc(b, func(x baseline) bool { return x.coordinator == coordinator }); i >= 0 {
		return b[i].counters
	}
	return nil
}

// handleCheck checks the node for a coordinator. It runs in the worker's own process, so that it sees the resource
// limits that runners inherit.
func (a *agent) handleCheck(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	watch, err := time.ParseDuration(q.Get("watch"))
	gbps, err2 := strconv.ParseFloat(q.Get("gbps"), 64)
	if err != nil || err2 != nil || watch < 0 || watch > launch.MaxWatch || !(gbps >= 0 && gbps < 1e6) {
		refuse(w, http.StatusBadRequest, fmt.Errorf("expected watch=0s to %s and gbps=0 or a rate", launch.MaxWatch))
		return
	}
	name, _ := a.caller(r.TLS)
	if other := a.beginCheck(name); other != nil {
		refuseAsBusy(w, other)
		return
	}
	defer a.endCheck()
	caller, _ := cluster.PeerFingerprint(r.TLS)
	var since *check.Reading
	again := q.Has("again")
	if again {
		if since = a.baselines.get(caller); since == nil {
			refuse(w, http.StatusNotFound, errors.New("the worker has no counters from before the load"))
			return
		}
	}
	flushHeader(w)
	if again {
		a.awaitRunner(caller)
	}
	env, ignored := a.opts.TrustedDirs.queryEnvironment(q)
	o := check.Options{Watch: watch, Gbps: gbps, Since: since, Ranks: a.self.Ranks, Settings: env}
	o.ReadPrivileged(r.Context(), a.opts.Access)
	o.Ethtool, o.DataInterface = rdma.InterfaceCounters, a.dataInterface(q)
	o.InheritedMemlock = a.inheritedMemlock
	a.mu.Lock()
	hold := a.holds[caller]
	a.mu.Unlock()
	if !hold.IsAlive() {
		hold = node.StartHold(r.Context(), a.opts.Runner)
		defer hold.Close()
	}
	began := time.Now()
	n := o.ReadLive(r.Context(), hold, a.readNode)
	n.Name = ""
	if !again {
		o.Probe(r.Context(), a.opts.Runner, max(probeTimeout-time.Since(began), probeTimeout/2))
		a.keepBaseline(caller, check.ReadCounters(n, o))
	}
	var recording *check.Recording
	if q.Has("record") && !again && watch == 0 {
		n, o, recording = check.Record(n, o)
	}
	f, facts := check.Inspect(r.Context(), n, o)
	if !again {
		f = append(f, ignoredFindings(ignored)...)
	}
	if recording != nil {
		a.keepRecording(caller, recording)
	}
	facts["busbw"] = a.opts.Version
	if o.DataInterface != "" {
		if b, err := os.ReadFile("/sys/class/net/" + o.DataInterface + "/mtu"); err == nil {
			facts["MTU of the data interface"] = strings.TrimSpace(string(b))
		}
	}
	c := launch.NodeCheck{Findings: f, Facts: facts, Time: time.Now()}
	if a.exporter != nil && !again {
		a.exporter.setCheck(c)
	}
	writeJSON(w, c)
}

// awaitRunner waits until the processes of a coordinator's last job have released the GPUs, so that the checks do not
// take them for another job. The children of a runner that was killed outlive it for as long as their driver needs.
func (a *agent) awaitRunner(coordinator cluster.Fingerprint) {
	j := a.latestJob()
	if j == nil || j.owner != coordinator {
		return
	}
	deadline := time.Now().Add(launch.ExitTimeout)
	for time.Now().Before(deadline) && (!j.finished() || slices.ContainsFunc(j.children, isRunning)) {
		time.Sleep(50 * time.Millisecond)
	}
}

// isRunning reports whether a process has a thread that has not exited. In a container, nobody may reap an orphan.
func isRunning(pid int) bool {
	threads, _ := os.ReadDir("/proc/" + strconv.Itoa(pid) + "/task")
	return len(threads) > 1 || len(threads) == 1 && processState(pid) != 'Z'
}

// DefaultRanks returns the default number of ranks for a worker on this machine.
func DefaultRanks(ctx context.Context) (int, error) {
	exe, err := os.Executable()
	if err != nil {
		return 0, err
	}
	return defaultRanks(ctx, os.DirFS("/"), []string{exe, RunnerVerb}, node.DriverTimeout), nil
}

// defaultRanks returns one rank per GPU that CUDA lists, since a container or CUDA_VISIBLE_DEVICES may hide some.
// If the driver does not answer, it counts the GPUs on the PCI bus, and without GPUs the CPUs. The driver is
// queried in a subprocess, as in node.Local.
func defaultRanks(ctx context.Context, root fs.FS, runner []string, timeout time.Duration) int {
	cpus := min(runtime.NumCPU(), cluster.MaxRanks)
	if !node.MayHaveNVIDIA(root) {
		return cpus
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if n := node.QueryGPUs(ctx, root, runner).Count(topo.Usable); n > 0 {
		return min(n, cluster.MaxRanks)
	}
	return cmp.Or(node.CountNVIDIA(root), cpus)
}
