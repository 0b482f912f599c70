package cables

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"busbw/reports/record"
	"busbw/reports/stats"
)

// fabric returns the output of ibnetdiscover for nodes with four rails. leaf gives the switch of each rail.
func fabric(nodes int, leaf func(node, rail int) int) string {
	var b strings.Builder
	for l := range 8 {
		fmt.Fprintf(&b, "vendid=0x2c9\nswitchguid=0x%x\n"+
			"Switch\t41 \"S-%016x\"\t\t# \"MF0;leaf%d:MQM9700/U1\" enhanced port 0 lid %d lmc 0\n", 0xb8ce00+l, 0xb8ce00+l, l, l+1)
		for n := range nodes {
			for r := range 4 {
				if leaf(n, r) == l {
					fmt.Fprintf(&b, "[%d]\t\"H-%016x\"[1](%x) \t\t# \"gpu-%02d mlx5_%d\" lid %d 4xNDR\n", n+1, guid(n, r),
						guid(n, r), n, r, 100+n*4+r)
				}
			}
		}
		b.WriteString("\n")
	}
	return b.String()
}

func guid(node, rail int) uint64 { return 0xa088c20300000000 + uint64(node<<8+rail) }

func straight(_, rail int) int { return rail }

func nodes(n int) (out []record.Topology) {
	for i := range n {
		t := record.Topology{Node: fmt.Sprintf("gpu-%02d.example", i)}
		for r := range 4 {
			t.GPUs = append(t.GPUs, record.GPU{Index: r})
			t.NICs = append(t.NICs, record.NIC{Name: fmt.Sprintf("ibp%ds0", r), RDMA: true,
				PCI: fmt.Sprintf("0000:%x8:00.0", r+1), GUID: fmt.Sprintf("a088:c203:0000:%02x%02x", i, r)})
			t.Use = append(t.Use, record.Affinity{GPU: r, NICs: []int{r}, Path: "PIX"})
		}
		out = append(out, t)
	}
	return out
}

// TestJoin checks that NICs are matched by GUID and get the node's own names.
func TestJoin(t *testing.T) {
	got := Join(ParseFabric(strings.ReplaceAll(fabric(3, straight), "mlx5_", "HCA-")), nodes(2))
	if len(got) != 12 {
		t.Fatalf("%d cables, want 12", len(got))
	}
	if c := got[5]; c.Node != "gpu-01.example" || c.Device != "ibp1s0" || c.PCI != "0000:28:00.0" ||
		c.GPU != "1" || c.Rail != 1 || c.Leaf != "leaf1" || c.LeafPort != "2" || c.Rate != "4xNDR" {
		t.Errorf("%+v", c)
	}
	if c := got[10]; c.Node != "gpu-02" || c.Device != "HCA-2" || c.Rail != 2 {
		t.Errorf("a node without a topology: %+v", c)
	}
}

func TestMiswired(t *testing.T) {
	for name, c := range map[string]struct {
		leaf func(n, r int) int
		want []string // a substring of each finding
	}{
		"healthy":   {straight, nil},
		"two units": {func(n, r int) int { return r + n/3*4 }, nil}, // leaves 0-3 and 4-7
		"one leaf":  {func(n, _ int) int { return n / 3 }, nil},     // all rails of a rack on one switch
		"swapped": {func(n, r int) int { return []int{r, []int{0, 2, 1, 3}[r]}[stats.Bit(n == 4)] },
			[]string{"gpu-04 mlx5_1 and mlx5_2: rails 1 and 2 are swapped"}},
		"both of two": {func(n, r int) int { return []int{r % 2, 1 - r%2}[stats.Bit(n == 1)] + 4*stats.Bit(r > 1) },
			[]string{"gpu-01 mlx5_0 and mlx5_1", "gpu-01 mlx5_2 and mlx5_3"}},
		"on another": {func(n, r int) int { return r + stats.Bit(n == 2 && r == 3) }, []string{"gpu-02 mlx5_3: on leaf4 port 3"}},
		"two of them": {func(n, r int) int { return r + 4*stats.Bit((n == 2 || n == 5) && r == 0) },
			[]string{"gpu-02 mlx5_0: on leaf4", "gpu-05 mlx5_0: on leaf4"}},
	} {
		var got []string
		for _, f := range Miswired(Join(ParseFabric(fabric(6, c.leaf)), nil)) {
			if f.Verdict == record.Fail {
				got = append(got, f.Node+" "+f.Subject+": "+f.Got)
			}
		}
		ok := len(got) == len(c.want)
		for i := 0; ok && i < len(got); i++ {
			ok = strings.Contains(got[i], c.want[i])
		}
		if !ok {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// TestChanged checks that a saved map can be read back and compared with a newer one.
func TestChanged(t *testing.T) {
	before := Join(ParseFabric(fabric(3, straight)), nodes(3))
	Index(before).AddModules("gpu-00", "$ mlxlink -d ibp0s0 -m\nCable Type : Passive copper cable\nCable Length [m] : "+
		"2\nVendor Serial Number : MT2345\n")
	before[1].Serial = "=1+1"
	var text bytes.Buffer
	if err := WriteCSV(&text, before); err != nil || strings.Contains(text.String(), ",=") {
		t.Fatalf("%v\n%s", err, text.String())
	}
	file, err := ParseCSV(text.Bytes(), "map.csv")
	back := file.Cables
	if err != nil || len(back) != 12 || back[0].Serial != "MT2345" || back[0].Length != "2 m" || back[1].Serial != "=1+1" ||
		back[7].Rail != 3 {
		t.Fatalf("%v, %+v", err, back)
	}
	if c := Diff(back, before); len(c) != 0 {
		t.Errorf("nothing has changed: %v", c)
	}
	now := Join(ParseFabric(fabric(4, func(n, r int) int { return r + stats.Bit(n == 1 && r == 3) })), nodes(4))
	changes := Diff(back, now)
	if len(changes) != 5 || changes[0].What != "gpu-01.example ibp3s0 moved from leaf3 port 2 to leaf4 port 2" ||
		len(ChangedNodes(changes)) != 2 {
		t.Errorf("%q", changes)
	}
	var html bytes.Buffer
	now[0].Node = "<script>"
	if err := WriteHTML(&html, now, Miswired(now), changes, time.Unix(0, 0)); err != nil ||
		strings.Contains(html.String(), "<script>") || !strings.Contains(html.String(), "moved from") {
		t.Errorf("%v\n%s", err, html.String())
	}
}

// TestSlow checks that a cable that trained below the rest of its rail is found, in both rate formats.
func TestSlow(t *testing.T) {
	for _, c := range []struct{ usual, slow string }{{"4xNDR", "4xHDR"}, {"4xNDR", "2xNDR"}, {"4X 106.25 Gbps", "4X 53.125 Gbps"}} {
		all := Join(ParseFabric(fabric(4, straight)), nil)
		for i := range all {
			all[i].Rate = c.usual
		}
		if f := Slow(all); len(f) > 0 {
			t.Errorf("all alike: %+v", f)
		}
		all[5].Rate = c.slow
		if f := Slow(all); len(f) != 1 || f[0].Node != "gpu-01" || f[0].Subject != "mlx5_1" {
			t.Errorf("%s among %s: %+v", c.slow, c.usual, f)
		}
	}
}

// TestEditedMap reads a map saved by another program, with reordered columns and numbers such as 1.0.
func TestEditedMap(t *testing.T) {
	file, err := ParseCSV([]byte("serial,length,rate,leaf port,leaf,rail,port,device,node\n"+
		",,4xNDR,1.0,leaf1,0.0,1.0,mlx5_0,gpu-01\n,,4xNDR,1.0,leaf2,1.0,1.0,mlx5_1,gpu-01\n"), "F")
	if got := file.Cables; err != nil || len(got) != 2 || got[1].Rail != 1 || got[1].Port != 1 || got[1].LeafPort != "1" {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestAMapWithoutPortNumbersKeepsItsSerials(t *testing.T) {
	file, err := ParseCSV([]byte("node,device,leaf,leaf port,serial\nn1,mlx5_0,leaf,1,S1\n"), "F")
	before := file.Cables
	now := []Cable{{Node: "n1", Device: "mlx5_0", Port: 1, Leaf: "leaf", LeafPort: "1"},
		{Node: "n1", Device: "mlx5_0", Port: 2, Leaf: "leaf", LeafPort: "2"}}
	kept, _ := Keep(before, now)
	if changes := Diff(before, now); err != nil || kept[0].Serial != "S1" || kept[1].Serial != "" || len(changes) != 1 {
		t.Errorf("%v: kept %+v, changes %+v", err, kept, changes)
	}
}

func TestReaders(t *testing.T) {
	linkinfo := "CA: gpu-01 mlx5_0:\n      0xa088c20300000000      5    1[  ] ==( 4X       106.25 Gbps Active/  " +
		"LinkUp)==>      12   17[  ] \"MF0;leaf1:MQM9700/U1\" ( )\n" +
		"Switch: 0xb8ce MF0;leaf2:MQM9700/U1:\n" +
		"          12    9[  ] ==( 4X       106.25 Gbps Active/  LinkUp)==>       6    1[  ] \"gpu-02 mlx5_3\" ( )\n" +
		"          12   10[  ] ==(                Down/ Polling)==>             [  ] \"\" ( )\n"
	text := "-----\nInterface:    ens1np0, via: LLDP, RID: 1, Time: 0 day, 00:10:11\n  Chassis:\n    ChassisID: " +
		"   mac 00:11:22:33:44:55\n    SysName:      leaf1\n  Port:\n    PortID:       ifname swp17\n    PortDescr:    to gpu-01\n"
	keys := "lldp.ens1np0.via=LLDP\nlldp.ens1np0.chassis.name=leaf1\nlldp.ens1np0.port.ifname=swp17\nlldp.ens1np0.port.descr=to gpu-01\n"
	one := `{"lldp":{"interface":{"ens1np0":{"via":"LLDP","chassis":{"leaf1":{"id":{"type":"mac","value":"00:11"}}},` +
		`"port":{"id":{"type":"ifname","value":"swp17"},"descr":"x"}}}}}`
	many := `{"lldp":{"interface":[{"ens1np0":{"chassis":{"leaf1":{"id":{"type":"mac","value":"00:11"}}},` +
		`"port":{"id":{"type":"mac","value":"00:12"},"descr":"swp17"}}}]}}`
	if got := ParseFabric(linkinfo); len(got) != 2 || got[0].Leaf != "leaf1" || got[0].LeafPort != "17" ||
		got[1].Node != "gpu-02" || got[1].LeafPort != "9" || got[1].Rate != "4X 106.25 Gbps" {
		t.Errorf("iblinkinfo: %+v", got)
	}
	for _, in := range []string{text, keys, one, many} {
		got := ParseLLDP("gpu-01", in)
		if len(got) != 1 || got[0].Leaf != "leaf1" || got[0].LeafPort != "swp17" || got[0].Device != "ens1np0" {
			t.Errorf("%s: %+v", in, got)
		}
	}
}

func FuzzReaders(f *testing.F) {
	f.Add(fabric(2, straight))
	f.Add(`{"lldp":{"interface":[]}}`)
	f.Fuzz(func(t *testing.T, text string) {
		all := append(ParseFabric(text), ParseLLDP("n", text)...)
		Miswired(Join(Merge(all, ParseSwitchLLDP("s", text)), nodes(1)))
	})
}
