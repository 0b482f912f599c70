package nodetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/reports/record"
)

// A choice is something that busbw and NCCL each decide.
type choice string

const (
	portChoice      choice = "ports"
	attributeChoice choice = "queue pairs" // GID, P_Key and other attributes
	gpuDirectChoice choice = "GPUDirect"
)

// A difference is a choice in which busbw deliberately differs from NCCL.
type difference struct {
	in     choice
	reason string
	told   string // by run or check
}

// A comparison runs both engines between two machines.
type comparison struct {
	name     string
	platform *Platform
	change   func(m *Machine, n int)
	env      string
	ranks    int // per node; 0: one for each GPU
	differs  difference
}

// sharedPorts is the difference where a GPU reaches several ports through its CPU.
var sharedPorts = difference{portChoice, "a rank keeps the least used port, so that a test can name a slow one", "NCCL may use the others"}

// comparisons returns the cases. make test-nccl runs those whose names begin with "ci-".
func comparisons() []comparison {
	all := []comparison{
		{name: "ci-storage-port", platform: withStoragePort(hgxH100)},
		{name: "ci-ipv6", platform: &l40s, change: onlyIPv6, ranks: 1,
			differs: difference{attributeChoice, "NCCL's GID is not routable", "set NCCL_IB_ADDR_FAMILY=AF_INET6"}},
		{name: "ci-ipv6-corrected", platform: &l40s, change: onlyIPv6, ranks: 1, env: "NCCL_IB_ADDR_FAMILY=AF_INET6"},
		{name: "ci-partition", platform: &hgxH100, ranks: 1, env: "NCCL_IB_PKEY_VALUE=0x12",
			change: onEveryPort(map[string]string{"pkeys/0": "0x7fff", "pkeys/1": "0x8012"})},
		{name: "ci-settings", platform: &l40s,
			env: "NCCL_IB_HCA=^mlx5_1 NCCL_NET_GDR_LEVEL=PHB NCCL_IB_TC=106 NCCL_IB_SL=3 NCCL_IB_TIMEOUT=22 NCCL_IB_RETRY_CNT=5"},
		{name: "ci-grace", platform: &gb200, differs: sharedPorts},
		{name: "dual-port", platform: dualPort(hgxH100)},
		{name: "port-down", platform: &hgxH100, differs: sharedPorts, change: func(m *Machine, n int) {
			if n == 2 {
				m.Put(m.Port("mlx5_2")+"/state", "1: DOWN")
			}
		}},
	}
	special := map[string]comparison{
		"hgx-h100-4nic": {differs: sharedPorts},
	}
	for _, p := range slices.Concat(Platforms(), FieldPlatforms()) {
		if !p.GPU.AMD && p != &gb200 {
			c := special[p.Name]
			c.name, c.platform = p.Name, p
			all = append(all, c)
		}
	}
	return all
}

func TestRealNCCLChoosesAlike(t *testing.T) {
	libraries := buildWithRealNCCL(t)
	for _, c := range comparisons() {
		t.Run(c.name, func(t *testing.T) {
			dir, network := t.TempDir(), t.TempDir()
			trace := filepath.Join(network, "trace000000")
			if err := os.WriteFile(trace, nil, 0o644); err != nil {
				t.Fatal(err)
			}
			machines := []*Machine{c.machine(1), c.machine(2)}
			if c.ranks == 0 {
				c.ranks = len(machines[0].gpus)
			}
			join := startFrom(t, libraries, network, []string{"--ranks", strconv.Itoa(c.ranks), "--trusted-dirs", dir}, machines...)
			native, told := c.run(t, dir, record.NativeEngine, join)
			c.run(t, dir, record.NCCLEngine, join)
			own, reference := choicesOfBusbw(native, c.ranks), choicesOfNCCL(t, dir, machines, c.ranks)
			own[attributeChoice], reference[attributeChoice] = tracedAttributes(t, trace, "busbw"), tracedAttributes(t, trace, "nccl")
			for _, in := range []choice{portChoice, attributeChoice, gpuDirectChoice} {
				t.Logf("%s: %s", in, reference[in])
				if differs := own[in] != reference[in]; differs != (c.differs.in == in) {
					t.Errorf("%s:\nbusbw %s\nNCCL  %s\ndeliberate difference: %+v\n%s", in, own[in], reference[in], c.differs, told)
				}
			}
			if !strings.Contains(oneLine(told), c.differs.told) {
				_, out, _ := outside(t, dir, append([]string{"check", "--nodes", "2"}, join...)...)
				if !strings.Contains(oneLine(out), c.differs.told) {
					t.Errorf("%s, but the user is not told %q:\n%s%s", c.differs.reason, c.differs.told, told, out)
				}
			}
		})
	}
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func (c comparison) machine(n int) *Machine {
	m := New(c.platform, n)
	if c.change != nil {
		c.change(m, n)
	}
	addFilesOfNCCL(m, n)
	return m
}

// run measures one case in which every GPU talks to its like on the other node. It also returns all that was printed.
func (c comparison) run(t *testing.T, dir, engine string, join []string) (result record.Result, told string) {
	t.Helper()
	// Threads make the same choices as processes, and load NCCL only once.
	args := strings.Fields(fmt.Sprintf("run --nodes 2 --scope cross --op all_reduce --sizes 64K -c 0 -n 1 -w 0 --no-rotate -t %d "+
		"--engine %s --output %[2]s.jsonl", c.ranks, engine))
	env := strings.Fields("NCCL_IB_DISABLE=0 NCCL_BUFFSIZE=1048576 " + c.env)
	if engine == record.NCCLEngine {
		env = append(env, "NCCL_DEBUG=INFO", "NCCL_DEBUG_SUBSYS=INIT,NET,GRAPH", "NCCL_DEBUG_FILE="+dir+"/%h.log")
	}
	code, out, errs := outsideWith(t, dir, env, append(args, join...)...)
	line, err := os.ReadFile(filepath.Join(dir, engine+".jsonl"))
	if err == nil {
		err = json.Unmarshal(line, &result)
	}
	if code != 0 || err != nil || result.Error != "" || hasNote(result, "barriers between nodes use TCP") {
		t.Fatalf("%s: exit %d, %v\n%s%s", engine, code, err, out, errs)
	}
	return result, out + errs
}

// A result names this many staged ranks of each node, and has the share of all.
const namedRanks = 4

func describeStaging(named []string, share float64) string {
	return fmt.Sprintf("staged: ranks %v first, %.0f%% of the connections", named, math.Round(100*share))
}

func choicesOfBusbw(r record.Result, ranks int) map[choice]string {
	var staged []string
	for _, m := range regexp.MustCompile(`rank (\d+): GPUDirect RDMA is off`).FindAllStringSubmatch(strings.Join(r.Notes, "\n"), -1) {
		staged = append(staged, m[1])
	}
	if r.Verbs == nil || r.Staged == nil || len(r.Verbs.Rails) != 2*ranks {
		return map[choice]string{}
	}
	var ports []string
	for _, rail := range r.Verbs.Rails {
		names, _, _ := strings.Cut(rail, " ")
		ports = append(ports, distinct(strings.Split(regexp.MustCompile(`:\d+`).ReplaceAllString(names, ""), "+"), "+"))
	}
	return map[choice]string{portChoice: strings.Join(ports, " "), gpuDirectChoice: describeStaging(staged, *r.Staged)}
}

// choicesOfNCCL reads the log of each machine. NCCL joins the names of merged ports with "+".
func choicesOfNCCL(t *testing.T, dir string, machines []*Machine, ranks int) map[choice]string {
	t.Helper()
	device := regexp.MustCompile(`Made virtual device \[(\d+)\] name=(\S+)`)
	channel := regexp.MustCompile(`Channel \S+ : \d+\[(\d+)\] -> \S+ \[send\] via NET/IB/(\d+)\S*?(/GDRDMA\S*)?\s`)
	var ports, named []string
	stagedRails := map[int]bool{}
	for node, m := range machines {
		log, err := os.ReadFile(filepath.Join(dir, m.Host+".log"))
		if err != nil {
			t.Fatal(err)
		}
		names, used, staged := map[string]string{}, map[int][]string{}, map[int]bool{}
		for _, d := range device.FindAllStringSubmatch(string(log), -1) {
			names[d[1]] = strings.ReplaceAll(d[2], "_dma", "") // the suffix of a data-direct interface
		}
		for _, c := range channel.FindAllStringSubmatch(string(log), -1) {
			gpu, _ := strconv.Atoi(c[1]) // digits
			used[gpu], staged[gpu] = append(used[gpu], strings.Split(names[c[2]], "+")...), staged[gpu] || c[3] == ""
		}
		if len(used) != ranks {
			t.Fatalf("%s: %d of %d GPUs send through NCCL's InfiniBand transport:\n%s", m.Host, len(used), ranks, log)
		}
		var own []string
		for local, gpu := range slices.Sorted(maps.Keys(used)) {
			ports = append(ports, distinct(used[gpu], "+"))
			if staged[gpu] {
				own, stagedRails[local] = append(own, strconv.Itoa(node*ranks+local)), true
			}
		}
		named = append(named, own[:min(len(own), namedRanks)]...)
	}
	return map[choice]string{portChoice: strings.Join(ports, " "),
		gpuDirectChoice: describeStaging(named, float64(len(stagedRails))/float64(ranks))}
}

// tracedAttributes returns the attributes of the queue pairs that "busbw" or "nccl" has connected, and their devices.
func tracedAttributes(t *testing.T, trace, by string) string {
	t.Helper()
	text, err := os.ReadFile(trace)
	devices := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); f[0] == by {
			devices[f[3]] = append(devices[f[3]], f[1][len(f[1])-2:]+"/"+f[2])
		}
	}
	if err != nil || len(devices) == 0 {
		t.Fatalf("no queue pair of %s: %v", by, err)
	}
	var all []string
	for attributes, on := range devices {
		all = append(all, attributes+" on "+distinct(on, " "))
	}
	return distinct(all, "; ")
}

func distinct(items []string, separator string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(items))), separator)
}
