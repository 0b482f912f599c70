package nodetest

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A machineCase returns what busbw gets wrong about a machine.
type machineCase struct {
	name    string
	applies bool
	try     func(*testing.T) error
}

// busbw is right about every machine in testdata/machines, healthy and with ports down.
func TestRealMachines(t *testing.T) {
	files, err := filepath.Glob("testdata/machines/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no machines: %v", err)
	}
	// A check waits ten seconds for a port that is down, so many more cases run at once than there are CPUs.
	var running sync.WaitGroup
	slots := make(chan struct{}, 32)
	for _, file := range files {
		d := readDescription(t, file)
		for _, c := range sliceutil.Filter(d.cases(), func(c machineCase) bool { return c.applies }) {
			running.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				t.Run(d.name+"/"+c.name, func(t *testing.T) {
					switch err, excuse := c.try(t), d.Excused[c.name]; {
					case err != nil && excuse == "":
						t.Error(err)
					case err == nil && excuse != "":
						t.Errorf("busbw is right, so remove the excuse %q", excuse)
					}
				})
			})
		}
	}
	running.Wait()
}

func (d *description) cases() []machineCase {
	const auto = "--profile auto"
	data := d.dataNICs()
	first, half := data[:1], everyOther(data)
	others := sliceutil.Filter(d.NICs, func(c describedNIC) bool { return c.ForGPUs == nil && !c.Uncabled })
	return append(d.idleFunctionCases(), []machineCase{
		{"data ports", true, d.checkDataPorts},
		{"line rate", true, d.checkLineRate},
		{"links to the CPU", d.HostGbps > 0 || d.Guest, d.checkHostLinks},
		{"pairs", true, d.checkPairs},
		{"healthy", true, d.passes("", "")},
		{"healthy with auto", true, d.passes(auto, "")},
		{"healthy with NCCL_IB_HCA", true, d.passes(auto, "="+strings.Join(namesOf(data), ","))},
		{"healthy with its profile", d.Profile != "", d.passes("--profile "+d.Profile, "")},
		{"others down with auto", len(others) > 0, d.passes(auto, "", others...)},
		{"one down", true, d.names(first)},
		{"half down", len(data) > 2, d.names(half)},
		{"all down", len(data) > 1, d.names(data)},
		{"one down with auto", true, d.fails(auto, first[0].Name, first[0].unplug)},
		{"one slow with auto", len(data) > 1, d.fails(auto, first[0].Name, func(m *Machine) { d.slowDown(m, first[0]) })},
		{"plane down with auto", first[0].Switchdev != nil, d.fails(auto, uplinkOf(first[0].netdev(), 1), func(m *Machine) {
			m.Put(m.Interface(uplinkOf(first[0].netdev(), 1))+"/operstate", "down")
		})},
	}...)
}

func (d *description) dataNICs() []describedNIC {
	return sliceutil.Filter(d.NICs, func(c describedNIC) bool { return c.ForGPUs != nil })
}

func namesOf(nics []describedNIC) []string {
	return sliceutil.Map(nics, func(c describedNIC) string { return c.Name })
}

// everyOther returns the first plane of NICs with two ports.
func everyOther(nics []describedNIC) (half []describedNIC) {
	for pair := range slices.Chunk(nics, 2) {
		half = append(half, pair[0])
	}
	return half
}

func (d *description) topology(t *testing.T) (topology record.Topology, data []record.NIC) {
	t.Helper()
	_, out, errs := run(t, d.machine(1), "topo", "--format", "json")
	var r struct{ Nodes []record.Topology }
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Nodes) != 1 {
		t.Fatalf("%v\n%s%s", err, out, errs)
	}
	return r.Nodes[0], sliceutil.Filter(r.Nodes[0].NICs, record.NIC.CarriesData)
}

func (d *description) checkDataPorts(t *testing.T) error {
	_, data := d.topology(t)
	got, want := sliceutil.Map(data, func(n record.NIC) string { return n.Name }), namesOf(d.dataNICs())
	slices.Sort(got)
	if slices.Sort(want); !slices.Equal(got, want) {
		return fmt.Errorf("data ports %q, want %q", got, want)
	}
	return nil
}

func (d *description) checkLineRate(t *testing.T) error {
	_, data := d.topology(t)
	gbps := sliceutil.Sum(sliceutil.Map(sliceutil.Filter(data, record.NIC.Works), func(n record.NIC) float64 { return *n.Gbps }))
	if gbps != d.LineGbps {
		return fmt.Errorf("%g Gb/s, want %g", gbps, d.LineGbps)
	}
	return nil
}

func (d *description) checkHostLinks(t *testing.T) error {
	_, data := d.topology(t)
	for _, n := range data {
		if n.HostGbps != d.HostGbps {
			return fmt.Errorf("%s has %g Gb/s to the CPU, want %g", n.Name, n.HostGbps, d.HostGbps)
		}
	}
	return nil
}

func (d *description) checkPairs(t *testing.T) (wrong error) {
	topology, _ := d.topology(t)
	if len(topology.Use) != len(d.GPUs) {
		return fmt.Errorf("%d pairs for %d GPUs", len(topology.Use), len(d.GPUs))
	}
	for _, u := range topology.Use {
		isItsNIC := func(c describedNIC) bool {
			return len(u.NICs) > 0 && c.Name == topology.NICs[u.NICs[0]].Name && slices.Contains(c.ForGPUs, u.GPU)
		}
		if !slices.ContainsFunc(d.NICs, isItsNIC) {
			wrong = errors.Join(wrong, fmt.Errorf("GPU %d gets NICs %v of the topology", u.GPU, u.NICs))
		}
	}
	return wrong
}

// checkWith returns the exit status, warnings and failures of busbw check. list is NCCL_IB_HCA.
func checkWith(t *testing.T, m *Machine, flags, list string) (code int, found []record.Finding) {
	t.Helper()
	if list != "" {
		m.Put("etc/nccl.conf", "NCCL_IB_HCA="+list)
	}
	code, out, _ := run(t, m, strings.Fields("check --watch 0s --format json "+flags)...)
	return code, problems(t, out)
}

func (d *description) withPortsDown(down []describedNIC) *Machine {
	m := d.machine(1)
	for _, c := range down {
		c.unplug(m)
	}
	return m
}

// mentions reports whether a finding about ports names a device or an interface.
func mentions(f record.Finding, name string) bool {
	isAboutPorts := slices.Contains([]string{findingid.RDMAPortState, findingid.RDMAPortRate, findingid.OtherPorts, findingid.Hardware}, f.ID)
	return isAboutPorts && regexp.MustCompile(`\b`+name+`\b`).MatchString(f.Subject+" "+f.Got)
}

// passes expects status 0, and no word about a spare port. With NCCL_IB_HCA, nothing is in doubt about any other port.
func (d *description) passes(flags, list string, down ...describedNIC) func(*testing.T) error {
	return func(t *testing.T) error {
		code, found := checkWith(t, d.withPortsDown(down), flags, list)
		isNeedless := func(f record.Finding) bool {
			isSpare := func(c describedNIC) bool { return c.Uncabled && mentions(f, c.Name) }
			return f.ID == findingid.NICDriver || f.ID == findingid.OtherPorts && (list != "" || slices.ContainsFunc(d.NICs, isSpare))
		}
		if code != 0 || slices.ContainsFunc(found, isNeedless) {
			return fmt.Errorf("exit %d: %+v", code, found)
		}
		return nil
	}
}

// names expects a failure or a warning about each port that is down.
func (d *description) names(down []describedNIC) func(*testing.T) error {
	return func(t *testing.T) error {
		_, found := checkWith(t, d.withPortsDown(down), "", "")
		for _, name := range namesOf(down) {
			if !slices.ContainsFunc(found, func(f record.Finding) bool { return mentions(f, name) }) {
				return fmt.Errorf("nothing names %s: %+v", name, found)
			}
		}
		return nil
	}
}

// fails expects status 3, and a failure that names a part.
func (d *description) fails(flags, part string, plant func(*Machine)) func(*testing.T) error {
	return func(t *testing.T) error {
		m := d.machine(1)
		plant(m)
		code, found := checkWith(t, m, flags, "")
		if code != 3 || !slices.ContainsFunc(found, func(f record.Finding) bool { return f.Verdict == record.Fail && mentions(f, part) }) {
			return fmt.Errorf("exit %d, and no failure names %s: %+v", code, part, found)
		}
		return nil
	}
}

// Trays on Spectrum-X send over their virtual functions, each of which has the rate of its four planes.
func TestSpectrumX(t *testing.T) {
	t.Parallel()
	d := described(t, "nvidia-gb300-spectrum-x")
	machines := []*Machine{d.machine(1), d.machine(2)}
	for _, m := range machines {
		m.WithoutNCCL = true
	}
	join, dir := start(t, machines...), t.TempDir()
	results, header := measure(t, dir, "run --op all_reduce --scope cross --sizes 100004 -n 2 -w 0 --no-rotate", join)
	if len(results) != 1 || results[0].Verbs.QPs != 1 || !strings.Contains(header, "the data ports are 800 Gb/s") {
		t.Fatalf("expected RDMA over one queue pair: %+v\n%s", results, header)
	}
	for _, rail := range results[0].Verbs.Rails {
		if !strings.HasPrefix(rail, "rdma_vf_rail") {
			t.Errorf("a rank uses %s", rail)
		}
	}
	if results, _ = measure(t, t.TempDir(), "link --test write_bw --bytes 8K -D 2ms", join); math.Round(results[0].Limit.GBps) != 98 {
		t.Errorf("limit %+v, want 98 GB/s", results[0].Limit)
	}
	a := runAccept(t, dir, append(strings.Fields("--nodes 2 --profile gb300-nvl72 --time 2ms --bytes 8K --watch 0s"), join...))
	for memory, gbps := range map[string]string{"device": "720", "host": "402.3"} { // 90 % of a virtual function, and of the CPU's link
		isLimit := func(f record.Finding) bool {
			return f.ID == findingid.Limit && strings.HasPrefix(f.Subject, "pair, "+memory) && strings.HasPrefix(f.Want, "at least "+gbps+" Gb/s")
		}
		if !slices.ContainsFunc(a.findings, isLimit) {
			t.Errorf("no pair in %s memory is expected to reach %s Gb/s:\n%s", memory, gbps, a.output)
		}
	}
}
