package fleet

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/coordinator/profile"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
)

const h100 = "NVIDIA H100 80GB HBM3"

// withPorts returns a node for each word, with a NIC for each letter: up, up on half of its lanes, down, or lost after it was in use.
func withPorts(words, model string, gpus ...int) (in Input) {
	for k, word := range strings.Fields(words) {
		t := record.Topology{Node: fmt.Sprint("n", k), GPUs: slices.Repeat([]record.GPU{{Name: model}}, gpus[k%len(gpus)])}
		var ports []judge.Port
		for i, letter := range word {
			p := judge.Port{Node: t.Node, Device: fmt.Sprint("mlx5_", i), Num: 1, PCI: fmt.Sprintf("0000:%02d:00.0", i), Type: "MT4129",
				Layer: "InfiniBand", State: 4, Phys: 5, Gbps: 400, Width: 4, Expected: letter == 'l'}
			switch letter {
			case 'h':
				p.Gbps, p.Width = 200, 2
			case 'd', 'l':
				p.State, p.Phys, p.Gbps = 1, 2, 0
			}
			ports = append(ports, p)
			t.NICs = append(t.NICs, record.NIC{Name: p.Device, PCI: p.PCI, RDMA: true, Layer: p.Layer, Role: record.RoleData,
				Up: new(p.Gbps > 0), Gbps: new(p.Gbps), MaxGbps: 400, WasInUse: p.Expected})
		}
		build := hardware.Build{CPU: "a", GPUs: hardware.Parts{model: len(t.GPUs)}, NICs: hardware.Parts{"MT4129": len(word)}}
		in.Topologies, in.Nodes = append(in.Topologies, t), append(in.Nodes, record.NodeFacts{Node: t.Node, Build: build})
		in.Findings = slices.Concat(in.Findings, judge.DataPortStates(ports), judge.PortRates(ports, 0), judge.GPUs(t.GPUs, "", t.Node))
	}
	return in
}

// statusesUnder returns the initials of the nodes' statuses. Only a profile's ports count, as the fakes have no NVLinks.
func (in Input) statusesUnder(p *profile.Profile, inAcceptance bool) string {
	if p == nil {
		in.Topologies = nil
	}
	in.Profile, in.InAcceptance = p.For(profile.FoundInChecks(in.Topologies, in.Nodes)), inAcceptance
	found := slices.DeleteFunc(Judge(in), func(f record.Finding) bool { return f.ID == findingid.Hardware && f.Verdict == record.Unknown })
	return initials(accept.CheckStatuses(found, in.Profile, in.Topologies))
}

func TestHardwareInDoubtDoesNotPassAnAcceptance(t *testing.T) {
	none := func() *profile.Profile { return nil }
	ordered := func(ports int, gbps float64) func() *profile.Profile {
		return func() *profile.Profile {
			p := profile.NewAuto()
			p.NICs = &profile.NICs{Count: ports, Gbps: gbps, Ordered: true}
			return p
		}
	}
	own := func(gpus int, model, assumed string) func() *profile.Profile {
		return func() *profile.Profile {
			return &profile.Profile{Name: "own", GPUs: &profile.GPUs{Count: gpus, Product: model},
				NICs: &profile.NICs{Count: 1, Gbps: 400, Assumed: assumed}}
		}
	}
	for _, c := range []struct {
		name          string
		in            Input
		profile       func() *profile.Profile
		check, accept string
	}{
		{"healthy", withPorts("uuuu uuuu", h100, 8), profile.NewAuto, "pp", "pp"},
		{"a plane is dead or uncabled", withPorts("udud udud udud", h100, 8), profile.NewAuto, "ppp", "uuu"},
		{"the same without a profile", withPorts("udud udud udud", h100, 8), none, "uuu", "uuu"},
		{"the plane was in use", withPorts("ulul ulul", h100, 8), profile.NewAuto, "uu", "uu"},
		{"it was not ordered", withPorts("udud ulud", h100, 8), ordered(2, 400), "pp", "pp"},
		{"a dead port beside it", withPorts("udud udud uddd", h100, 8), ordered(2, 400), "ppf", "ppf"},
		{"a dead port beside one in doubt", withPorts("uuud uuud uudd", h100, 8), profile.NewAuto, "ppf", "uuf"},
		{"a profile admits several networks", withPorts("ud ud", h100, 8), own(8, h100, "2x400"), "pp", "uu"},
		{"a profile states one", withPorts("ud ud", h100, 8), own(8, h100, ""), "pp", "pp"},
		{"a spare port on a small server", withPorts("ud ud", server, 2), profile.NewAuto, "pp", "pp"},
		{"a lost port on a small server", withPorts("ul ul", server, 2), profile.NewAuto, "uu", "uu"},

		{"one node is half cabled", withPorts("udud", h100, 8), none, "u", "u"},
		{"one node has no cables", withPorts("dddd", h100, 8), none, "u", "u"},
		{"it has lost them", withPorts("ulud", h100, 8), none, "f", "f"},
		{"they were ordered", withPorts("udud", h100, 8), ordered(4, 400), "f", "f"},
		{"its peers have them", withPorts("udud uuuu uuuu", h100, 8), none, "fpp", "fpp"},
		{"it lacks only one", withPorts("uuud", h100, 8), none, "f", "f"},

		{"an only port on two lanes", withPorts("h", h100, 8), profile.NewAuto, "p", "u"},
		{"unlike its partner's", withPorts("h u", h100, 8), none, "pp", "up"},
		{"the same as found", withPorts("h u", h100, 8), profile.NewAuto, "fp", "fp"},
		{"as ordered", withPorts("h", h100, 8), ordered(1, 200), "p", "p"},
		{"splitter cables on all nodes", withPorts("h h", h100, 8), profile.NewAuto, "pp", "pp"},

		{"seven GPUs of a board", withPorts("u u", h100, 7), profile.NewAuto, "pp", "uu"},
		{"seven as ordered", withPorts("u u", h100, 7), own(7, h100, ""), "pp", "pp"},
		{"three cards", withPorts("u u", server, 3), profile.NewAuto, "pp", "pp"},
		{"one of two small servers has fewer", withPorts("u u", server, 2, 1), profile.NewAuto, "pp", "pu"},
		{"one is enough", withPorts("u u", server, 2, 1), own(1, server, ""), "pp", "pp"},
	} {
		check, accepted := c.in.statusesUnder(c.profile(), false), c.in.statusesUnder(c.profile(), true)
		if check != c.check || accepted != c.accept {
			t.Errorf("%s: check %s, accept %s; expected %s and %s", c.name, check, accepted, c.check, c.accept)
		}
	}
}
