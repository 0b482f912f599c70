package profile

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Each letter is a NIC of 400 Gb/s: up, down, lost (down after it was in use), named and down, a stand-in, or other.
func TestProfileCountsDataPorts(t *testing.T) {
	for _, c := range []struct {
		nics            string
		perCard, count  int
		hardware, ports record.Verdict
	}{
		{"udududud", 1, 4, record.Pass, record.Pass},
		{"udududul", 1, 4, record.Pass, record.Warn},
		{"udududud", 1, 5, record.Fail, record.Fail},
		{"udududdd", 1, 4, record.Fail, record.Fail},
		{"uuududud", 1, 4, record.Pass, record.Warn},
		{"udududun", 1, 4, record.Pass, record.Fail},
		{"uuuuuuudoo", 1, 8, record.Fail, record.Fail},
		{"duuuuuuuu", 1, 8, record.Pass, record.Warn},
		{"uuuuuuuos", 1, 8, record.Fail, record.Pass},
		{"uuuuuuud", 2, 4, record.Pass, record.Fail},
		{"uuuuuudd", 2, 4, record.Pass, record.Fail},
	} {
		p := &Profile{NICs: &NICs{Count: c.count, Gbps: 400}}
		node := record.Topology{Node: "a"}
		found := []record.Finding{{ID: findingid.Memlock, Node: "a", Verdict: record.Pass}}
		for i, letter := range c.nics {
			n := record.NIC{Name: fmt.Sprint("mlx5_", i), PCI: fmt.Sprintf("0000:%02d:00.%d", i/c.perCard, i%c.perCard), RDMA: true,
				Up: new(true), Gbps: new(400.0), Role: record.RoleData, Named: letter == 'n', WasInUse: letter == 'l'}
			switch letter {
			case 'd', 'l', 'n':
				n.Up, n.Gbps = new(false), nil
				found = append(found,
					record.Finding{ID: findingid.RDMAPortState, Node: "a", Verdict: record.Fail,
						Device: record.Device{Name: n.Name, PCI: n.PCI}},
					record.Finding{ID: findingid.PCIeLink, Node: "a", Verdict: record.Fail, Device: record.Device{PCI: n.PCI}})
			case 's':
				n.Role = record.RoleStandIn
			case 'o':
				n.Role = record.RoleOther
			}
			node.NICs = append(node.NICs, n)
		}
		hardware, _ := p.Hardware(node)
		found = p.Uncabled([]record.Topology{node}).Excuse(found)
		isNamed := slices.ContainsFunc(found, func(f record.Finding) bool { return f.ID == findingid.OtherPorts })
		isExcused := c.hardware == record.Pass && c.ports != record.Fail
		if record.Worst(hardware) != c.hardware || record.Worst(found) != c.ports || isExcused && !isNamed {
			t.Errorf("%s, %d expected: %+v, %+v", c.nics, c.count, hardware, found)
		}
	}
}

// Each word is a node. Of its NICs that are down, D is dead, and d uncabled.
func TestOtherNodesShowWhichPortIsDead(t *testing.T) {
	for cluster, count := range map[string]int{
		"udududud udududud udDdudud":    4,
		"udDdudud udududud":             4,
		"udududud udududud dudududu":    4,
		"uuuuuuuu uuuuuuuu udududud":    4,
		"uDuDuDDD uDuDuDDD":             4,
		"uouuuuuuu uouuuuuuu Duuuuuuuu": 8, // the first two are alike, and beside one GPU
		"uouuuuuuu uouuuuuuu uduuuuuuu": 8,
	} {
		words := strings.Fields(cluster)
		nodes := make([]record.Topology, len(words))
		for k, word := range words {
			nodes[k].Node = fmt.Sprint(k)
			for i, letter := range word {
				n := record.NIC{Name: fmt.Sprint(i), PCI: fmt.Sprintf("0000:%02d:00.0", i), Role: record.RoleData,
					Up: new(letter == 'u' || letter == 'o'), Gbps: new(400.0)}
				if letter == 'o' {
					n.Role = record.RoleOther
				}
				nodes[k].NICs = append(nodes[k].NICs, n)
			}
		}
		uncabled := (&Profile{NICs: &NICs{Count: count, Gbps: 400}}).Uncabled(nodes)
		for k, word := range words {
			for i, letter := range word {
				if got := uncabled.Has(fmt.Sprint(k), fmt.Sprint(i)); got != (letter == 'd') {
					t.Errorf("%s: NIC %d of node %d is uncabled: %t", cluster, i, k, got)
				}
			}
		}
	}
}

// nodesWithPorts returns a node for each word, and a NIC for each letter: up at 400 Gb/s, at half or zero of that, down, named
// and down, a stand-in, or other. A capital is on the card of the NIC before it. Nodes and NICs are named by their numbers.
func nodesWithPorts(words string) (nodes []record.Topology) {
	for k, word := range strings.Fields(words) {
		node, card := record.Topology{Node: fmt.Sprint(k)}, 0
		for i, letter := range word {
			if unicode.IsLower(letter) {
				card = i
			}
			n := record.NIC{Name: fmt.Sprint(i), PCI: fmt.Sprintf("%02d:00.%d", card, i-card), RDMA: true, Up: new(true), Gbps: new(400.0)}
			switch unicode.ToLower(letter) {
			case 'h':
				n.Gbps = new(200.0)
			case 'z':
				n.Gbps = new(0.0)
			case 'd', 'n':
				n.Up, n.Gbps, n.Named = new(false), nil, letter == 'n'
			case 's':
				n.Role = record.RoleStandIn
			case 'o':
				n.Role = record.RoleOther
			}
			node.NICs = append(node.NICs, n)
		}
		nodes = append(nodes, node)
	}
	return nodes
}

func TestUncabledPortsOfTheLastNode(t *testing.T) {
	p := &Profile{NICs: &NICs{Count: 2, Gbps: 400}}
	for _, c := range []struct{ rule, nodes, want string }{ // their numbers, and whether they may be dead
		{"half of a single node's ports", "uDuD", "1 3 false"},
		{"fewer than half", "uud", "2 true"},
		{"another node confirms it", "uud uud", "2 false"},
		{"more ports work than the profile asks for", "uUuDd", "4 true"},
		{"too few cards work", "uUUhd", "true"},
		{"a dead port beside an uncabled one", "uud uud dud", "2 false"},
		{"a named port must be up", "uud uud dun", "false"},
		{"the usual node is doubtful itself", "uuud uuud uudd", "2 3 false"},
		{"too few work to excuse a port that the others lack", "uu uu udd", "false"},
		{"a port that the others lack", "uu uu uuud", "3 true"},
	} {
		nodes := nodesWithPorts(c.nodes)
		own := p.Uncabled(nodes)[nodes[len(nodes)-1].Node]
		var got []any
		for _, x := range own.nics {
			got = append(got, x.Name)
		}
		expectThat(t, c.rule, c.want, append(got, own.doubtful)...)
	}
	for _, p := range []*Profile{nil, {}, {NICs: &NICs{}}} {
		expectThat(t, "no number of ports", "false", p.Uncabled(nodesWithPorts("ud")).Has("0", "1"))
	}
}

func TestFindingsOfUncabledPortsBecomeOneLine(t *testing.T) {
	nics := []record.NIC{{Name: "x1", PCI: "01"}, {Name: "x2"}}
	u := Uncabled{"a": {nics: nics}, "b": {nics: nics, doubtful: true}}
	failed := func(node, name, pci string) record.Finding {
		return record.Finding{ID: "port", Verdict: record.Fail, Node: node, Device: record.Device{Name: name, PCI: pci}}
	}
	others := func(node string) record.Finding {
		return record.Finding{ID: findingid.OtherPorts, Verdict: record.NA, Node: node, Got: "x9"}
	}
	kept := []record.Finding{others("c"), failed("c", "x1", "01"), failed("a", "", ""), failed("a", "", "02"), failed("a", "x3", "01")}
	found := u.Excuse(append(slices.Clone(kept), failed("a", "", "01"), failed("a", "x1", ""), failed("a", "x2", ""),
		others("b"), failed("b", "x2", "")))
	if !reflect.DeepEqual(found[:len(kept)], kept) {
		t.Fatalf("findings about other parts have changed: %+v", found)
	}
	lines := found[len(kept):]
	expectThat(t, "doubt warns", "a:n/a b:warn", foundAs(findingid.OtherPorts, lines...))
	expectThat(t, "all ports are named", "[1 2] [1 2 9]", numbersOfText(lines[0].Got), numbersOfText(lines[1].Got))
}
