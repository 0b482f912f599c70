package check

import (
	"context"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

// linkedGPU returns a GPU with 18 NVLinks, of which the last are down.
func linkedGPU(index int, name string, state record.FabricState, down int) record.GPU {
	g := record.GPU{Index: index, Vendor: record.NVIDIA, Name: name, PCI: fmt.Sprintf("0000:%x3:00.0", index+1),
		Throttle: []record.Throttle{}, Fabric: &record.Fabric{State: state}}
	for link := range 18 {
		g.NVLinks = append(g.NVLinks, record.NVLink{Link: link, Up: new(link < 18-down)})
	}
	return g
}

// timeToSettle returns how long settle waits on a fake clock. It sets changed after two seconds.
func timeToSettle(
	t *testing.T, n *node.Node, o Options, query func(context.Context) *node.Node, changed *atomic.Bool,
) (waited time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		began, timer := time.Now(), time.AfterFunc(2*time.Second, func() { changed.Store(true) })
		defer timer.Stop()
		settle(t.Context(), n, o, query, settlePauses())
		waited = time.Since(began)
	})
	return waited
}

func TestWaitForNVLinks(t *testing.T) {
	const tray, board, done = "NVIDIA GB200", "NVIDIA H200", record.FabricCompleted
	for name, c := range map[string]struct {
		model     string
		state     record.FabricState
		down      int
		lasts     bool
		since     *Reading
		seconds   float64
		stillDown bool
	}{
		"healthy":                    {model: tray, state: done},
		"links that train":           {model: tray, state: done, down: 2, seconds: 4},
		"all links train":            {model: tray, state: record.FabricNotStarted, down: 18, seconds: 4},
		"the fabric manager is late": {model: board, state: record.FabricNotStarted, seconds: 4},
		"links that stay down":       {model: board, state: done, down: 1, lasts: true, seconds: 10, stillDown: true},
		"unwired links":              {model: "NVIDIA H100 NVL", state: record.FabricNone, down: 6, lasts: true, stillDown: true},
		"cards without a bridge":     {model: "NVIDIA H100 PCIe", state: record.FabricNone, down: 18, lasts: true, stillDown: true},
		"a link fails under load":    {model: tray, state: done, down: 1, since: &Reading{}, stillDown: true},
		"a restart after the load":   {model: tray, state: record.FabricInProgress, down: 1, since: &Reading{}, seconds: 4},
	} {
		var changed atomic.Bool
		query := func(context.Context) *node.Node {
			if changed.Load() && !c.lasts {
				c.state, c.down = done, 0
			}
			gpus := []record.GPU{linkedGPU(0, c.model, c.state, c.down), linkedGPU(1, c.model, c.state, c.down)}
			return &node.Node{Root: fstest.MapFS{}, GPUs: gpus}
		}
		n := query(t.Context())
		waited := timeToSettle(t, n, Options{Since: c.since}, query, &changed)
		if isDown := !*n.GPUs[1].NVLinks[17].Up; waited.Seconds() != c.seconds || isDown != c.stillDown {
			t.Errorf("%s: waited %s; a link is down: %t", name, waited, isDown)
		}
	}
}

// A laterFS is a file system that opens the files of later once it has changed.
type laterFS struct {
	fs.ReadLinkFS
	later   fs.FS
	changed atomic.Bool
}

func (l *laterFS) Open(name string) (fs.File, error) {
	if l.changed.Load() {
		return l.later.Open(name)
	}
	return l.ReadLinkFS.Open(name)
}

func TestWaitForPorts(t *testing.T) {
	machine := func(changed int, lines ...string) string {
		text := ""
		for i := range 4 {
			port := fmt.Sprintf("sys/class/infiniband/mlx5_%d/ports/1/", i)
			own := []string{"state: 4: ACTIVE", "phys_state: 5: LinkUp", "link_layer: InfiniBand", "rate: 400 Gb/sec (4X NDR)"}
			if i < changed {
				own = append(own, lines...)
			}
			for _, line := range own {
				text += port + line + "\n"
			}
		}
		return text
	}
	const down, polling, booted = "state: 1: DOWN", "phys_state: 2: Polling", "proc/uptime: 299.0 1.0"
	for name, c := range map[string]struct {
		first   string
		since   *Reading
		seconds float64
	}{
		"all are active":                  {machine(0) + booted, nil, 0},
		"one looks for its partner":       {machine(1, down, polling), nil, 4},
		"all do":                          {machine(4, down, polling), nil, 4},
		"half are uncabled":               {machine(2, down, polling) + "proc/uptime: 301.0 1.0", nil, 0},
		"half are down after a boot":      {machine(2, down, polling) + booted, nil, 4},
		"half are training":               {machine(2, down, "phys_state: 4: PortConfigurationTraining"), nil, 4},
		"no subnet manager yet":           {machine(4, "state: 2: INIT"), nil, 4},
		"the subnet manager is at work":   {machine(1, "state: 3: ARMED"), nil, 4},
		"no address yet":                  {machine(4, "link_layer: Ethernet", "gids/0: ::"), nil, 4},
		"a port that went down in a test": {machine(1, down, polling), &Reading{}, 0},
	} {
		n := parseMachine(t, c.first)
		root := &laterFS{ReadLinkFS: n.Root.(fs.ReadLinkFS), later: parseMachine(t, machine(0)).Root}
		n.Root = root
		if waited := timeToSettle(t, n, Options{Since: c.since}, nil, &root.changed); waited.Seconds() != c.seconds {
			t.Errorf("%s: waited %s", name, waited)
		}
	}
}

// What a registration can explain gets its state and its advice. Other failures keep theirs.
func TestFindingsOfARegisteringGPU(t *testing.T) {
	n := parseMachine(t, "sys/class/infiniband/mlx5_0/fw_ver: 1")
	n.NoGPUs, n.GPUs = "", []record.GPU{linkedGPU(0, "NVIDIA GB200", record.FabricCompleted, 1),
		linkedGPU(1, "NVIDIA GB200", record.FabricInProgress, 2)}
	n.GPUs[1].RemapFailed = new(true)
	var got []string
	for _, f := range Run(t.Context(), n, Options{Probes: []Probe{{HCA: "mlx5_0", Port: 1, Obstacle: judge.CUDAFailed}}}) {
		if f.Verdict == record.Fail {
			got = append(got, fmt.Sprint(f.ID, " ", f.Subject, " ", f.State == record.Registering))
		}
		if (f.State == record.Registering) != (f.Remedy == record.RegisteringRemedy(n.GPUs[1])) {
			t.Errorf("the state and the remedy disagree: %+v", f)
		}
	}
	want := []string{findingid.GPUNVLink + " GPU 0 false", findingid.GPUNVLink + " GPU 1 true", findingid.GPUFabric + " GPU 1 true",
		findingid.GPUMemory + " GPU 1 false", findingid.GPUDirect + " mlx5_0 port 1 true"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, expected %q", got, want)
	}
}
