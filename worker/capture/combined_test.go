package capture

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestNVLinksOfASavedMatrix(t *testing.T) {
	for _, c := range []struct {
		model, path    string
		gpus, warnings int
	}{
		{"GeForce RTX 3090", "NV3", 2, 2},
		{"GeForce RTX 3090", "NV4", 2, 0},
		{"GeForce RTX 3090", "PHB", 2, 0},
		{"GeForce RTX 2080 Ti", "NV2", 2, 0},
		{"H100 NVL", "NV8", 2, 2},
		{"H100 80GB HBM3", "NV18", 8, 0},
		{"H100 80GB HBM3", "NV14", 8, 8},
		{"H100 80GB HBM3", "NV6", 4, 0}, // a board without switches
		{"H100 80GB HBM3", "NV6", 2, 0}, // half of it
		{"H800", "NV8", 8, 0},
	} {
		var list, head, rows string
		for g := range c.gpus {
			paths := slices.Repeat([]string{c.path}, c.gpus)
			paths[g] = " X "
			list += fmt.Sprintf("GPU %d: NVIDIA %s (UUID: GPU-%d)\n", g, c.model, g)
			head += fmt.Sprint("\tGPU", g)
			rows += fmt.Sprintf("GPU%d\t%s\t0-47\n", g, strings.Join(paths, "\t"))
		}
		found, err := CheckFiles([]File{ReadFile(textio.Stdin(strings.NewReader(list+head+"\tCPU Affinity\n"+rows)), 0)}, CheckOptions{})
		got := sliceutil.Count(found, func(f record.Finding) bool { return f.ID == findingid.GPUNVLink && f.Verdict == record.Warn })
		if err != nil || got != c.warnings {
			t.Errorf("%+v: %d warnings, %v", c, got, err)
		}
	}
}

// A slot of 16 GT/s x8 carries 126 Gb/s, and the NIC's own link twice that.
func TestSlotOfASavedNIC(t *testing.T) {
	const lspci = `10:01.0 PCI bridge: AMD
	Bus: primary=10, secondary=11, subordinate=11
		LnkCap:	Port #0, Speed 16GT/s, Width x8
		LnkSta:	Speed 16GT/s, Width x8
11:00.0 Infiniband controller: Mellanox Technologies MT28908 Family [ConnectX-6]
		LnkCap:	Port #0, Speed 16GT/s, Width x16
		LnkSta:	Speed 16GT/s, Width x8 (downgraded)
`
	for ports, want := range map[string]bool{
		"200:InfiniBand": true, "200:InfiniBand 25:Ethernet": true,
		"100:InfiniBand": false, "200:InfiniBand 100:InfiniBand": false, "400:InfiniBand": false, "": false,
	} {
		text := lspci
		for i, port := range strings.Fields(ports) {
			rate, layer, _ := strings.Cut(port, ":")
			text += fmt.Sprintf("CA 'mlx5_%d'\n\tPort 1:\n\t\tState: Active\n\t\tRate: %s\n\t\tLink layer: %s\n", i, rate, layer)
		}
		found, err := CheckFiles([]File{ReadFile(textio.Stdin(strings.NewReader(text)), 0)}, CheckOptions{})
		if got := slices.ContainsFunc(found, func(f record.Finding) bool { return f.State == record.ByDesign }); got != want || err != nil {
			t.Errorf("ports %q: limit by design %t, %v", ports, got, err)
		}
	}
}
