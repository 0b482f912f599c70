package nodetest

import (
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

var backgroundSeed = flag.Uint64("background", 1, "seed of the conditions that machines have beside a planted fault; 0: none")

// A condition is something that healthy nodes have, and that slows nothing.
type condition struct {
	name, id string // of the warning that check may give
	fits     func(m *Machine, s Slot) bool
	apply    func(m *Machine, s Slot) // s is a slot without a fault; it has no devices if there is none
}

// conditions follows the warnings of check, and the healthy machines of public reports.
func conditions() []condition {
	always := func(*Machine, Slot) bool { return true }
	onMetal := func(m *Machine, _ Slot) bool { return !m.Guest }
	hasNIC := func(m *Machine, s Slot) bool { return !m.Guest && len(s.NICs) > 0 }
	hasGPU := func(m *Machine, s Slot) bool { return !m.GPU.AMD && len(s.GPUs) > 0 }
	hasRoom := func(m *Machine, _ Slot) bool {
		return !m.Guest && !m.DataDirect && m.Hidden == nil && len(m.Slots[0].NICs) > 0
	}
	ofGPU := func(setting string) func(*Machine, Slot) {
		return func(m *Machine, s Slot) {
			m.NVML = append(m.NVML, fmt.Sprint(slices.Index(m.gpus, withDomain(s.GPUs[0])), ".", setting))
		}
	}
	return []condition{
		{"a governor that saves power", findingid.Governor, onMetal, func(m *Machine, _ Slot) {
			for _, n := range m.Names("sys/devices/system/cpu") {
				if strings.HasSuffix(n, "scaling_governor") {
					m.Put(n, "powersave")
				}
			}
		}},
		{"Debian's entry in /etc/hosts", findingid.HostName, always, func(m *Machine, _ Slot) {
			m.Put("etc/hosts", "127.0.0.1 localhost\n127.0.1.1 "+m.Host)
		}},
		{"interrupts on the other socket", findingid.NUMA, func(m *Machine, s Slot) bool { return hasNIC(m, s) && len(m.CPU.Nodes) > 1 },
			func(m *Machine, s Slot) {
				for _, irq := range m.Names(m.PCI(s.NICs[0].PCI) + "/msi_irqs") {
					m.Put("proc/irq"+irq[strings.LastIndex(irq, "/"):]+"/smp_affinity_list", m.CPU.Nodes[(s.NUMA+1)%len(m.CPU.Nodes)])
				}
			}},
		{"a cable that was plugged in a few times", findingid.RDMACounters, hasNIC, func(m *Machine, s Slot) {
			m.Put(m.Port(s.NICs[0].Name)+"/counters/link_downed", "6")
			m.Put(m.Port(s.NICs[0].Name)+"/counters/symbol_error", "40")
		}},
		{"old PCIe errors", findingid.PCIeAER, hasNIC, func(m *Machine, s Slot) {
			m.Put(m.PCI(s.NICs[0].PCI)+"/aer_dev_correctable", "RxErr 3\nTOTAL_ERR_COR 3")
		}},
		{"persistence mode off", findingid.GPUPersistence, hasGPU, ofGPU("persistence=0")},
		{"old NVLink replays", findingid.GPUNVLinkErrors, hasGPU, ofGPU("replays=5000")},
		{"an Xid before a reset", findingid.GPUXid, hasGPU, func(m *Machine, s Slot) {
			card := strings.TrimSuffix(withDomain(s.GPUs[0]), ".0")
			at := time.Now().AddDate(0, 0, -9).Format(time.RFC3339) + " gpu kernel: NVRM: Xid (PCI:" + card
			boot, later, _ := strings.Cut(m.Text("var/log/kern.log"), "\n")
			m.Put("var/log/kern.log", boot+"\n"+at+"): 119, pid=4242, Timeout after 6s of waiting for RPC response from GPU2 GSP!\n"+later)
		}},
		{"ACS on a root port, which a GPU and its NIC do not pass", findingid.PCIeACS,
			func(m *Machine, s Slot) bool { return hasNIC(m, s) && !m.DataDirect && m.GPU.Links > 0 },
			func(m *Machine, s Slot) { m.SetConfig(m.PCI(s.Port), 512, 4096, 0x1d, true) }},
		{"an unused Ethernet port", findingid.RDMAPortState, hasRoom, unusedPort(20, "f0", eth100, "3: Disabled")},
		{"an unused InfiniBand port", findingid.RDMAPortState, hasRoom, unusedPort(21, "f4", hdr, "2: Polling")},
	}
}

// unusedPort adds a card without a cable or an address, in a slot of its own.
func unusedPort(number int, bus string, card Card, physicalState string) func(*Machine, Slot) {
	return func(m *Machine, _ Slot) {
		port := withDomain(bus + ":01.0")
		nic := NIC{fmt.Sprint("mlx5_", number), offsetAddress(port, 1, 0), fmt.Sprint("ens", number), card}
		var machine int
		fmt.Sscanf(m.Host[len(m.Name):], "-%d", &machine)
		m.addSlot(Slot{Port: port, NICs: []NIC{nic}}, machine, number)
		m.Put(m.Port(nic.Name)+"/state", "1: DOWN")
		m.Put(m.Port(nic.Name)+"/phys_state", physicalState)
		m.Put(m.NICSlot(nic.Name)+"/net/"+nic.Netdev+"/operstate", "down")
		for _, row := range []string{"2", "3"} { // an address would show that it is meant to be used
			m.Put(m.Port(nic.Name)+"/gids/"+row, "0000:0000:0000:0000:0000:0000:0000:0000")
		}
	}
}

// A background is the conditions of the machines of one test.
type background struct {
	slot  Slot
	drawn []condition
	nodes [][]int // that have each condition
}

// drawBackground draws about half of the conditions for so many machines like m: each for one, some or all of them. It leaves
// out the checks of the fault, and the slots that faulty matches, because a warning about the faulty part is evidence.
func drawBackground(t *testing.T, m *Machine, nodes int, faulty string, checks ...string) (b background) {
	if *backgroundSeed == 0 {
		return b
	}
	name := fnv.New64()
	name.Write([]byte(t.Name()))
	r := rand.New(rand.NewPCG(*backgroundSeed, name.Sum64()))
	spare := slices.DeleteFunc(slices.Clone(m.Slots), func(s Slot) bool { return !isSpare(m, s, regexp.MustCompile(faulty)) })
	if len(spare) > 0 {
		b.slot = spare[r.IntN(len(spare))]
	}
	for _, c := range conditions() {
		if r.IntN(2) == 0 && c.fits(m, b.slot) && !slices.Contains(checks, c.id) {
			b.drawn, b.nodes = append(b.drawn, c), append(b.nodes, r.Perm(nodes)[:1+r.IntN(nodes)])
			t.Logf("background: %s on nodes %v", c.name, b.nodes[len(b.nodes)-1])
		}
	}
	return b
}

// isSpare reports whether a slot has a GPU, and neither a hidden device nor one that faulty matches.
func isSpare(m *Machine, s Slot, faulty *regexp.Regexp) bool {
	names := slices.Clone(s.GPUs)
	if s.Port != "" {
		names = append(names, s.Port, offsetAddress(withDomain(s.Port), 2, 0), offsetAddress(withDomain(s.Port), 2, 1))
	}
	for _, gpu := range s.GPUs {
		names = append(names, fmt.Sprint("GPU ", slices.Index(m.gpus, withDomain(gpu))))
	}
	for _, nic := range s.NICs {
		names = append(names, nic.Name, nic.PCI)
	}
	isTaken := func(name string) bool { return faulty.MatchString(name) || slices.Contains(m.Hidden, name) }
	isLast := func(gpu string) bool { return withDomain(gpu) == m.gpus[len(m.gpus)-1] } // some faults remove that one
	return len(s.GPUs) > 0 && !slices.ContainsFunc(s.GPUs, isLast) && !slices.ContainsFunc(names, isTaken)
}

// applyTo gives the machines their conditions.
func (b background) applyTo(ms ...*Machine) {
	for i, c := range b.drawn {
		for _, n := range b.nodes[i] {
			c.apply(ms[n], b.slot)
		}
	}
}

// applyAll gives each machine all conditions.
func (b background) applyAll(ms ...*Machine) {
	for _, c := range b.drawn {
		for _, m := range ms {
			c.apply(m, b.slot)
		}
	}
}

// nodesWith returns the nodes that have the condition which a warning is about, or nil if it is not background.
func (b background) nodesWith(id string, v record.Verdict) []int {
	if i := slices.IndexFunc(b.drawn, func(c condition) bool { return c.id == id }); i >= 0 && v == record.Warn {
		return b.nodes[i]
	}
	return nil
}

func (b background) hasFinding(f record.Finding) bool { return b.nodesWith(f.ID, f.Verdict) != nil }
func (b background) hasCause(c accept.Cause) bool     { return b.nodesWith(c.ID, c.Verdict) != nil }

// The conditions are real: check sees them, and they fail no machine.
func TestBackgroundOnlyWarns(t *testing.T) {
	m := New(platform("hgx-h100"), 1)
	for _, c := range conditions() {
		c.apply(m, m.Slots[1])
	}
	code, out, errs := run(t, m, "check", "--format", "json", "--watch", "100ms")
	var ids []string
	for _, f := range problems(t, out) {
		ids = append(ids, f.ID)
	}
	slices.Sort(ids)
	want := []string{findingid.Governor, findingid.GPUNVLinkErrors, findingid.GPUPersistence, findingid.GPUXid, findingid.HostName,
		findingid.NUMA, findingid.RDMACounters}
	if code != 0 || !slices.Equal(ids, want) {
		t.Errorf("exit %d with the warnings %q, want %q\n%s", code, ids, want, errs)
	}
}
