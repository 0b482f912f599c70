package accept

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/findingid"
	"busbw/reports/record"
)

// Each letter is a NIC of 400 Gb/s: up, down, named and down, a stand-in, or other.
func TestProfileCountsDataPorts(t *testing.T) {
	for _, c := range []struct {
		nics            string
		perCard, count  int
		hardware, ports record.Verdict
	}{
		{"udududud", 1, 4, record.Pass, record.Pass},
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
				Up: new(true), Gbps: new(400.0), Role: record.RoleData, Named: letter == 'n'}
			switch letter {
			case 'd', 'n':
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
