package nodetest

import (
	"flag"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/reports/base/sliceutil"
)

var fleetSeed = flag.Uint64("fleet", 1, "the seed of the faults in TestFleets")

// A fleetFault can be combined with any other: none removes the part that another is about.
type fleetFault struct {
	name    string
	omit    func(*Platform) // may be nil
	plant   func(*Machine)  // may be nil
	isShown bool            // savedOutput has all facts by which a live check judges it
}

// fleetFaults returns the faults that a platform can have.
func fleetFaults(p *Platform) []fleetFault {
	gpus, nics := New(p, 1).gpus, visibleNICs(p)
	all := []fleetFault{
		{name: "an x4 slot", isShown: true, plant: func(m *Machine) { narrowSlot(m, m.PCI(gpus[0])) }},
		{name: "ECC errors", plant: nvmlSettings("0.ecc_uncorrected=3")},
	}
	if len(gpus) > 1 && !p.DataDirect { // that fake cannot build a NIC without its GPU
		// Saved output does not show that GPUs are hidden.
		all = append(all, fleetFault{name: "a GPU absent", isShown: p.Hidden == nil, omit: func(p *Platform) {
			for i, s := range p.Slots {
				p.Slots[i].GPUs = sliceutil.Filter(s.GPUs, func(a string) bool { return withDomain(a) != gpus[len(gpus)-1] })
				p.Slots[i].Deep = s.Deep || len(s.GPUs) > 0 && len(s.NICs) > 0 && p.Slots[i].GPUs == nil // its switch stays
			}
			p.Slots = slices.DeleteFunc(p.Slots, func(s Slot) bool { return len(s.GPUs)+len(s.NICs) == 0 })
		}})
	}
	if len(nics) == 0 {
		return all
	}
	first := nics[0].Name
	return append(all,
		fleetFault{name: "a NIC in an x4 slot", isShown: true, plant: func(m *Machine) { narrowSlot(m, m.NICSlot(first)) }},
		fleetFault{name: "a port down", isShown: true, plant: func(m *Machine) { takePortDown(m, first) }},
		fleetFault{name: "no GPUDirect", plant: (*Machine).removeGPUDirect})
}

// narrowSlot gives the device in a directory a slot that is built for x4, unless a hypervisor hides its link.
func narrowSlot(m *Machine, at string) {
	if m.Text(at+"/current_link_width") != "0" {
		m.Put(at+"/current_link_width", "4")
		m.putAll(path.Dir(at), map[string]string{"current_link_width": "4", "max_link_width": "4"})
	}
}

func withFaults(p Platform, n int, faults []fleetFault) *Machine {
	p.Slots = slices.Clone(p.Slots)
	for _, f := range faults {
		if f.omit != nil {
			f.omit(&p)
		}
	}
	m := New(&p, n)
	for _, f := range faults {
		if f.plant != nil {
			f.plant(m)
		}
	}
	return m
}

// checkFleet runs busbw check, and returns the status of each machine, and the reasons.
func checkFleet(t *testing.T, machines []*Machine, args ...string) (statuses []accept.Status, reasons string) {
	t.Helper()
	_, out, errs := outside(t, t.TempDir(), append([]string{"check", "--watch=0", "--format=status"}, args...)...)
	for _, m := range machines {
		for line := range strings.Lines(out) {
			if words := strings.Fields(line); words[1] == m.Host {
				statuses = append(statuses, accept.Status(words[0]))
			}
		}
	}
	if len(statuses) != len(machines) {
		t.Fatal(out, errs)
	}
	return statuses, out
}

// Beside two healthy nodes, a third gets one fault and then another. That never improves its status, the others still pass, and
// saved output gives the same statuses. The profile auto fails nothing on a single healthy node.
func TestFleets(t *testing.T) {
	for i, p := range slices.Concat(Platforms(), FieldPlatforms(), SmallPlatforms()) {
		if !*allPlatforms && p != &l40s && p.Name != "ethernet-2" {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			t.Parallel()
			if code, out, _ := run(t, New(p, 1), "check", "--watch=0", "--profile=auto"); code != 0 {
				t.Errorf("auto on a single node: exit status %d\n%s", code, out)
			}
			faults := fleetFaults(p)
			rand.New(rand.NewPCG(*fleetSeed, uint64(i))).Shuffle(len(faults), reflect.Swapper(faults))
			t.Logf("%s, then %s", faults[0].name, faults[1].name)
			expectFleetRules(t, p, faults[:2])
		})
	}
}

func expectFleetRules(t *testing.T, p *Platform, faults []fleetFault) {
	t.Helper()
	all := []*Machine{New(p, 1), New(p, 2)}
	for n := range faults {
		all = append(all, withFaults(*p, 3+n, faults[:n+1]))
	}
	join := start(t, all...)
	order := []accept.Status{accept.Passed, accept.Unverified, accept.Failed}
	for _, flags := range [][]string{nil, {"--profile=auto"}} {
		before := accept.Passed
		for n := range faults {
			machines := []*Machine{all[0], all[1], all[2+n]}
			hosts := strings.Join(sliceutil.Map(machines, func(m *Machine) string { return m.Host }), ",")
			live, why := checkFleet(t, machines, slices.Concat(flags, []string{"--nodelist", hosts}, join)...)
			if live[0] != accept.Passed || live[1] != accept.Passed || slices.Index(order, live[2]) < slices.Index(order, before) {
				t.Errorf("%v: the third node was %s before fault %d, and now:\n%s", flags, before, n+1, why)
			}
			before = live[2]
			if flags != nil || !sliceutil.All(faults[:n+1], func(f fleetFault) bool { return f.isShown }) {
				continue
			}
			file := filepath.Join(t.TempDir(), "saved.txt")
			if err := os.WriteFile(file, []byte(strings.Join(sliceutil.Map(machines, savedOutput), "")), 0o600); err != nil {
				t.Fatal(err)
			}
			if saved, whySaved := checkFleet(t, machines, "--from", file); !slices.Equal(saved, live) {
				t.Errorf("with fault %d, live:\n%ssaved:\n%s", n+1, why, whySaved)
			}
		}
	}
}
