package cables

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// unmanaged returns the iblinkinfo of five nodes, three leaf switches and a spine. All switches have the same
// description.
func unmanaged() (text string) {
	const sw = "Quantum-2 Mellanox Technologies"
	row := func(lid, port, to, at int, name string) string {
		return fmt.Sprintf(" %d %d[  ] ==( 4X 106.25 Gbps Active/ LinkUp)==> %d %d[  ] %q ( )\n", lid, port, to, at, name)
	}
	spine := "Switch: 0xa9 " + sw + ":\n"
	for l := 1; l <= 3; l++ {
		leaf := fmt.Sprintf("Switch: 0xa%d %s:\n", l, sw) + row(l, 33, 9, l, sw) +
			row(l, 65, 90+l, 1, "Mellanox Technologies Aggregation Node")
		for n := 1; n <= 5; n++ {
			name := fmt.Sprintf("gpu%d mlx5_%d", n, l-1)
			leaf += row(l, n, 10*n+l, 1, name)
			text += "CA: " + name + ":\n" + row(10*n+l, 1, l, n, sw)
		}
		text, spine = text+leaf, spine+row(9, l, l, 33, sw)
	}
	return text + spine
}

func TestFabricFaults(t *testing.T) {
	for name, c := range map[string]struct {
		edit   []string
		cables int
		want   string
	}{
		"healthy": {nil, 15, ""},
		"swapped": {[]string{"gpu4 mlx5_0", "gpu4 mlx5_1", "gpu4 mlx5_1", "gpu4 mlx5_0"}, 15, "fail gpu4 mlx5_0 and mlx5_1"},
		"dead": {[]string{"Active/ LinkUp)==> 42 ", "Down/ Polling)==> ", "Active/ LinkUp)==> 2 4[",
			"Down/ Polling)==> ["}, 14, "fail gpu4 mlx5_1 port 1"},
		"localhost": {[]string{"gpu3", "localhost", "gpu4", "localhost"}, 15, "warn  6 cables"},
		"uplink": {[]string{"2 33[  ] ==( 4X", "2 33[  ] ==( 1X", "9 2[  ] ==( 4X", "9 2[  ] ==( 1X"}, 15,
			"fail  Quantum-2_a2 port 33 to Quantum-2_a9 port 2"},
	} {
		text := strings.NewReplacer(c.edit...).Replace(unmanaged())
		all, got := Join(ParseFabric(text), nil), ""
		for _, f := range slices.Concat(Miswired(all), Slow(all), Missing(all), Unnamed(all), Uplinks(text)) {
			if f.Remedy != "" {
				got += fmt.Sprintf("%s %s %s", f.Verdict, f.Node, f.Subject)
			}
		}
		if len(all) != c.cables || got != c.want || Diff(all, all) != nil {
			t.Errorf("%s: %d cables, %q; want %d, %q", name, len(all), got, c.cables, c.want)
		}
		for _, x := range all {
			if x.Device == "mlx5_2" && (x.Rail != 2 || x.Leaf != "Quantum-2_a3") {
				t.Errorf("%s: %+v", name, x)
			}
		}
	}
}

func TestLostLinks(t *testing.T) {
	text := unmanaged() + "Switch: 0xb1 second:\n"
	for l := 1; l <= 2; l++ {
		text += fmt.Sprintf(" 8 %d[  ] ==( 4X 106.25 Gbps Active/ LinkUp)==> %d 34[  ] \"Quantum-2 Mellanox Technologies\" ( )\n", l, l)
	}
	if f := Uplinks(text); len(f) != 1 || f[0].Subject != "Quantum-2_a3 to second" || f[0].Verdict != "fail" {
		t.Errorf("a spine link: %+v", f)
	}
	var all []Cable
	for node, ports := range map[string]int{"gpu1": 4, "gpu2": 4, "gpu3": 2, "store1": 1} {
		for p := range ports {
			all = append(all, Cable{Node: node, Device: fmt.Sprint("mlx5_", p)})
		}
	}
	if f := Missing(all); len(f) != 1 || f[0].Node != "gpu3" || f[0].Verdict != "fail" {
		t.Errorf("half of the links: %+v", f)
	}
}

func TestFabricForms(t *testing.T) {
	const up = "[  ] ==( 4X 53.125 Gbps Active/  LinkUp)==> "
	for _, text := range []string{
		"CA 5 1 0xb1 4x HDR - SW 2 7 0xa1 ( 'gpu1 mlx5_0' - 'leaf1 ' )\n" +
			"SW 2 7 0xa1 4x HDR - CA 5 1 0xb1 ( 'leaf1 ' - 'gpu1 mlx5_0' )\nSW 2 8 0xa1 4x SDR 'leaf1'",
		`0xb1 "  gpu1 mlx5_0" 5 1` + up + `0xa1 2 7[  ] "leaf1" ( )` + "\n" + `0xa1 "  leaf1" 2 7` + up + `0xb1 5 1[  ] "gpu1 mlx5_0" ( )`,
		"Switch 0xa1 leaf1:\n 2 7" + up + `5 1[  ] "gpu1 mlx5_0" ( )`,
	} {
		if c := ParseFabric(text); len(c) != 1 || c[0].Node != "gpu1" || c[0].Leaf != "leaf1" || c[0].LeafPort != "7" ||
			parseRate(c[0].Rate) < 200 {
			t.Errorf("%s: %+v", text, c)
		}
	}
}

func TestWholeRailCouldBeFaster(t *testing.T) {
	for remark, want := range map[string]int{"": 0, "Could be 106.25 Gbps": 3} {
		text := "Switch: 0x0c42a10300b95b00 MF0;leaf1:MQM9700/U1:\n"
		for i := 1; i <= 3; i++ {
			text += fmt.Sprintf("9 %d[  ] ==( 4X 53.125 Gbps Active/  LinkUp)==> %d 1[  ] \"gpu%d mlx5_0\" ( %s)\n", i, i, i, remark)
		}
		if got := Slow(Join(ParseFabric(text), nil)); len(got) != want || want > 0 && got[0].Verdict != record.Warn {
			t.Errorf("%q: %+v", remark, got)
		}
	}
}

// twoRacks returns five nodes with NICs named HCA-n and three with mlx5_n. Each group has four leaf switches.
func twoRacks(dead func(Cable) bool) (all []Cable) {
	for n := range 8 {
		for rail := range 4 {
			all = append(all, Cable{Node: fmt.Sprint("gpu", n), Device: fmt.Sprint([]string{"HCA-", "mlx5_"}[n/5], rail), Port: 1,
				Leaf: fmt.Sprintf("leaf%d%d", n/5, rail), LeafPort: fmt.Sprint(n)})
		}
	}
	return Join(slices.DeleteFunc(all, dead), nil)
}

func TestDeadLinkAmongTwoKindsOfNames(t *testing.T) {
	all := twoRacks(func(c Cable) bool { return c.Node == "gpu7" && c.Device == "mlx5_2" })
	if got := Missing(all); len(got) != 1 || got[0].Subject != "mlx5_2 port 1" || got[0].Verdict != record.Fail ||
		strings.Contains(got[0].Remedy, "leaf") {
		t.Errorf("%+v", got)
	}
	if got := Miswired(all); got[0].Verdict != record.Pass {
		t.Errorf("%+v", got)
	}
}

func TestDeadLeaf(t *testing.T) {
	all := twoRacks(func(c Cable) bool { return c.Leaf == "leaf12" })
	for i := range all {
		all[i].Device = strings.Replace(all[i].Device, "mlx5_", "HCA-", 1)
	}
	if got := Missing(all); len(got) != 3 || !strings.Contains(got[0].Remedy, "a whole leaf") {
		t.Errorf("%+v", got)
	}
}

func TestPastedFabric(t *testing.T) {
	for _, front := range []string{"    ", "> "} {
		text := front + `Switch 8 "S-01" # "leaf"` + "\n" + front + `[3] "H-02"[1](2) # "gpu1 mlx5_0" lid 4 4xNDR`
		if got := endsOf(ParseFabric(text)); got != "gpu1 mlx5_0 leaf 3" {
			t.Errorf("%q: %s", front, got)
		}
	}
}

func TestRateInAnotherNotation(t *testing.T) {
	for rate, changes := range map[string]int{"4X 53.125 Gbps": 0, "4xHDR": 0, "4X 25.78125 Gbps": 1, "2X 106.25 Gbps": 1} {
		if got := Diff([]Cable{{Node: "gpu1", Rate: "4xHDR"}}, []Cable{{Node: "gpu1", Rate: rate}}); len(got) != changes {
			t.Errorf("4xHDR, then %s: got %v, want %d changes", rate, got, changes)
		}
	}
	mixed := []Cable{{Rate: "4xHDR"}, {Rate: "4xHDR"}, {Rate: "4X 53.125 Gbps"}, {Node: "slow", Rate: "4xEDR"}}
	if got := Slow(mixed); len(got) != 1 || got[0].Node != "slow" {
		t.Errorf("two notations on one rail: %+v", got)
	}
}

// fatTree returns the ibnetdiscover -p of leaf switches with one node each. Digit i of an element is the number of
// that leaf switch's links to spine i.
func fatTree(leaves ...string) (text string) {
	const row = "SW 1 %d 0x%s 4x HDR - %s 2 %d 0x%s ( '%s' - '%s' )\n"
	for l, counts := range leaves {
		leaf, guid := fmt.Sprint("leaf", l), fmt.Sprint("a", l)
		text += fmt.Sprintf(row, 1, guid, "CA", 1, fmt.Sprint("c", l), leaf, fmt.Sprintf("gpu%d mlx5_0", l))
		for s, n := range counts {
			for k := range int(n - '0') {
				text += fmt.Sprintf(row, 10+4*s+k, guid, "SW", 1+4*l+k, fmt.Sprint("b", s), leaf, fmt.Sprint("spine", s))
			}
		}
	}
	return text
}

func TestMiswiredUplinks(t *testing.T) {
	for leaves, want := range map[string]string{
		"22 22 22 22":              "",
		"22 13 31 22":              "fail leaf1: 1 link to spine0, 3 links to spine1; fail leaf2: 3 links to spine0, 1 link to spine1; ",
		"111 111 111 021":          "fail leaf3: 0 links to spine0, 2 links to spine1; ",
		"2200 2200 2200 0022 0022": "", // two planes
		"332 323 233 332":          "", // eight uplinks to three spines
		"22 22 23":                 "",
	} {
		got := ""
		for _, f := range Uplinks(fatTree(strings.Fields(leaves)...)) {
			got += fmt.Sprintf("%s %s: %s; ", f.Verdict, strings.TrimSuffix(f.Subject, " uplinks"), f.Got)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", leaves, got, want)
		}
	}
}

func TestMapBeforeSubnetManager(t *testing.T) {
	lid := regexp.MustCompile(`\d+( \d+\[)`)
	text := lid.ReplaceAllString(strings.ReplaceAll(unmanaged(), "Active", "Initialize"), "0$1")
	if changes := Diff(Join(ParseFabric(unmanaged()), nil), Join(ParseFabric(text), nil)); changes != nil {
		t.Errorf("the map differs without LIDs: %v", changes)
	}
	if got := slices.Concat(Uplinks(text), Unconfigured(text)); len(got) != 1 || got[0].Verdict != record.Warn {
		t.Errorf("no link is configured: %+v", got)
	}
	text = strings.NewReplacer("Active/ LinkUp)==> 42 ", "Initialize/ LinkUp)==> 42 ",
		"Active/ LinkUp)==> 2 4[", "Initialize/ LinkUp)==> 2 4[").Replace(unmanaged())
	if got := Unconfigured(text); len(got) != 1 || got[0].Verdict != record.Fail || got[0].Subject != "1 link" ||
		!strings.Contains(got[0].Got, "gpu4 mlx5_1") {
		t.Errorf("one link is not configured: %+v", got)
	}
}
