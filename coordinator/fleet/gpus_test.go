package fleet

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture"
)

const (
	server  = "NVIDIA L40S"
	desktop = "NVIDIA GeForce RTX 4090"
	board   = "NVIDIA H800-SXM5"
	display = "Quadro P620"
)

// A machine gives the answers of a live node, and its saved output.
type machine struct {
	cpu  string
	gpus []string
	rdma bool
}

func (m machine) facts() map[string]string {
	facts := map[string]string{"CPU": m.cpu, "GPUs": textfmt.CountEach(m.gpus)}
	if m.rdma {
		facts["RDMA devices"] = "1 × MT4123"
	}
	return facts
}

func (m machine) topology(node string) record.Topology {
	t := record.Topology{Node: node, GPUs: sliceutil.Map(m.gpus, func(name string) record.GPU { return record.GPU{Name: name} })}
	if m.rdma {
		t.NICs = []record.NIC{{Name: "mlx5_0", Gbps: new(200.0), RDMA: true, Up: new(true), Layer: "InfiniBand"}}
	}
	return t
}

func (m machine) output() string {
	text := "$ ulimit -l\nunlimited\n$ lscpu\nModel name: CPU " + m.cpu + "\n$ nvidia-smi -L\n"
	for i, name := range m.gpus {
		text += fmt.Sprintf("GPU %d: %s (UUID: GPU-%d)\n", i, name, i)
	}
	if m.rdma {
		text += "$ ibstat\nCA 'mlx5_0'\n\tPort 1:\n\t\tState: Active\n\t\tPhysical state: LinkUp\n\t\tRate: 200\n"
	}
	return text
}

// initials returns the first letter of each status.
func initials(statuses []accept.NodeStatus) (letters string) {
	slices.SortFunc(statuses, func(a, b accept.NodeStatus) int { return strings.Compare(a.Node, b.Node) })
	for _, s := range statuses {
		letters += string(s.Status[0])
	}
	return letters
}

func liveStatuses(machines []machine, p *profile.Profile) string {
	var in Input
	for i, m := range machines {
		node := fmt.Sprint("node", i)
		in.Nodes = append(in.Nodes, record.LiveNode(node, "", m.facts()))
		in.Findings = append(in.Findings, record.Finding{ID: findingid.Memlock, Node: node, Verdict: record.Pass})
		if p != nil {
			in.Topologies = append(in.Topologies, m.topology(node))
		}
	}
	in.Profile = p.For(profile.FoundInChecks(in.Topologies, in.Nodes))
	return initials(accept.CheckStatuses(Judge(in), in.Profile, in.Topologies))
}

func savedStatuses(t *testing.T, machines []machine, p *profile.Profile) string {
	t.Helper()
	var text strings.Builder
	for i, m := range machines {
		fmt.Fprintf(&text, "==> node%d <==\n%s", i, m.output())
	}
	return statusesInText(t, text.String(), p)
}

func statusesInText(t *testing.T, text string, p *profile.Profile) string {
	t.Helper()
	judge := func(checks record.Checks) []record.Finding { return Judge(Input{Checks: checks, Profile: p}) }
	found, err := capture.CheckFiles([]capture.File{capture.ReadFile(textio.Stdin(strings.NewReader(text)), 0)}, capture.CheckOptions{Judge: judge})
	if err != nil {
		t.Fatal(err)
	}
	return initials(accept.CheckStatuses(found, p, nil))
}

// machinesOf returns a machine for each character of counts and cpus.
func machinesOf(model, counts, cpus string, rdma bool) (all []machine) {
	for i := range counts {
		all = append(all, machine{cpus[i : i+1], slices.Repeat([]string{model}, int(counts[i]-'0')), rdma})
	}
	return all
}

func TestUnequalNumbersOfGPUs(t *testing.T) {
	for _, c := range []struct {
		model, counts, cpus string
		rdma                bool
		plain, auto         string
	}{
		{server, "887", "aaa", false, "ppu", "ppf"},
		{server, "887", "aab", false, "ppu", "ppf"},
		{server, "887", "aaa", true, "ppu", "ppf"},
		{server, "442", "aaa", false, "ppu", "ppf"},
		{server, "32", "aa", false, "pu", "pf"},
		{server, "877", "aaa", true, "puu", "puu"},
		{server, "880", "aaa", false, "ppu", "ppf"},
		{server, "40", "aa", false, "pu", "pf"},
		{server, "40", "ab", false, "pp", "pu"},
		{server, "880", "aab", false, "ppp", "ppu"},
		{server, "21", "aa", true, "pp", "pp"},
		{server, "221", "aaa", true, "ppu", "ppf"},
		{board, "87", "aa", true, "pu", "pf"},
		{board, "221", "aaa", false, "ppu", "ppf"},
		{desktop, "221", "aaa", false, "ppp", "ppp"},
		{desktop, "2221", "aaaa", false, "pppu", "pppf"},
		{desktop, "2221", "aaab", false, "pppp", "pppp"},
		{desktop, "2222111", "aaaabbb", false, "ppppppp", "ppppppp"},
		{desktop, "443", "aaa", false, "ppu", "ppf"},
		{desktop, "443", "aab", false, "ppp", "ppp"},
	} {
		machines := machinesOf(c.model, c.counts, c.cpus, c.rdma)
		if plain, auto := liveStatuses(machines, nil), liveStatuses(machines, profile.NewAuto()); plain != c.plain || auto != c.auto {
			t.Errorf("%+v: %s without a profile, and %s with auto", c, plain, auto)
		}
		if strings.Contains(c.counts, "0") { // no output lists the GPUs of that node
			continue
		}
		if plain, auto := savedStatuses(t, machines, nil), savedStatuses(t, machines, profile.NewAuto()); plain != c.plain || auto != c.auto {
			t.Errorf("%+v: in saved output, %s without a profile, and %s with auto", c, plain, auto)
		}
	}
}

func TestOtherBuildsExcuseOnlyThemselves(t *testing.T) {
	withDisplay := []string{display, server, server, server, server}
	for _, gpus := range [][]string{{desktop}, withDisplay} {
		machines := append(machinesOf(server, "43", "aa", false), machine{cpu: "a", gpus: gpus})
		if got := liveStatuses(machines, nil); got != "pup" {
			t.Errorf("beside %v: statuses %s, expected pup", gpus, got)
		}
	}
}

func TestOrderedNumberOfGPUsPasses(t *testing.T) {
	p := &profile.Profile{Name: "four", GPUs: &profile.GPUs{Count: 4, Product: server}}
	if got := liveStatuses(machinesOf(server, "4483", "aaaa", false), p); got != "pppf" {
		t.Errorf("statuses %s, expected pppf", got)
	}
}

// TestFleets in worker/nodetest has these rules for whole machines of one platform. Here the builds are mixed.
func TestRulesOnMixedFleets(t *testing.T) {
	models := []string{server, desktop, board, display}
	seeds, withAuto := uint64(300), uint64(15) // building that profile is slow
	if testing.Short() {
		seeds, withAuto = 40, 3
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 0))
		rdma := r.IntN(2) == 0
		draw := func() machine {
			m := machine{fmt.Sprint(r.IntN(2)), slices.Repeat([]string{models[r.IntN(3)]}, 2<<r.IntN(3)), rdma}
			if r.IntN(4) == 0 {
				m.gpus = slices.Insert(m.gpus, 0, models[r.IntN(4)])
			}
			return m
		}
		before := append(slices.Repeat([]machine{draw()}, 3+r.IntN(3)), draw())
		after := slices.Clone(before)
		after[0].gpus = after[0].gpus[1:]
		profiles := []*profile.Profile{nil}
		if seed < withAuto {
			profiles = append(profiles, profile.NewAuto())
		}
		for _, p := range profiles {
			if got := liveStatuses(before[:1], p); got != "p" {
				t.Errorf("seed %d: status %s for a single node: %v", seed, got, before[0])
			}
			was, is := liveStatuses(before, p), liveStatuses(after, p)
			if saved := savedStatuses(t, after, p); saved != is {
				t.Errorf("seed %d: live %s, saved %s: %v", seed, is, saved, after)
			}
			for i := range was {
				improves := strings.IndexByte("puf", is[i]) < strings.IndexByte("puf", was[i])
				if i == 0 && improves || i > 0 && is[i] == 'f' && was[i] != 'f' {
					t.Errorf("seed %d: a lost GPU turns %s into %s: %v", seed, was, is, after)
				}
			}
		}
	}
}

func TestAutoBesideACardForTheDisplay(t *testing.T) {
	for _, gpus := range [][]string{{display, server}, {board, board, desktop}} {
		if got := liveStatuses([]machine{{gpus: gpus}}, profile.NewAuto()); got != "p" {
			t.Errorf("%v: status %s", gpus, got)
		}
	}
}

func TestNoExcuseHidesAMissingPart(t *testing.T) {
	wrongCard, noNIC := machinesOf(server, "443", "aaa", false), machinesOf(server, "222", "aaa", true)
	wrongCard[2].gpus[0], noNIC[2].rdma = "NVIDIA L40", false
	for name, machines := range map[string][]machine{
		"a wrong card as well": wrongCard, "the only NIC": noNIC, "a server with desktop cards": machinesOf(desktop, "887", "aab", false),
	} {
		if live, saved := liveStatuses(machines, nil), savedStatuses(t, machines, nil); live != "ppu" || saved != live {
			t.Errorf("%s: live %s, saved %s; want ppu", name, live, saved)
		}
	}
}
