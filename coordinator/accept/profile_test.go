package accept

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

// Values are accepted in any letter case and with either mu. An unknown value is a parse error, instead of failing
// every node.
func TestProfileSpelling(t *testing.T) {
	const text = "name: mine\ntitle: x\nnics: {count: 8, gbps: 400, link: LINK, source: vendor}\nlimits:\n  - {test: pair latency, link: Verbs, at_most: 4.2, unit: UNIT, source: x}\n"
	read := func(link, unit string) (*Profile, error) {
		return Parse(strings.NewReader(strings.NewReplacer("LINK", link, "UNIT", unit).Replace(text)), "mine")
	}
	for _, link := range []string{"InfiniBand", "infiniband", "INFINIBAND"} {
		for _, unit := range []string{"\u00b5s", "\u03bcs", "us"} {
			p, err := read(link, unit)
			if err != nil {
				t.Fatal(err)
			}
			if l := p.Limits[0]; p.NICs.Link != "InfiniBand" || l.Unit != "\u00b5s" || l.Link != "verbs" || l.value() != 4.2e-6 {
				t.Errorf("%s, %s: read as %q, %+v", link, unit, p.NICs.Link, l)
			}
		}
	}
	for _, bad := range [][3]string{{"IB", "us", `link "IB": expected InfiniBand or Ethernet`}, {"ethernet", "gb/s", `unit "gb/s": expected GB/s, Gb/s, µs`}} {
		if _, err := read(bad[0], bad[1]); err == nil || !strings.Contains(err.Error(), bad[2]) {
			t.Errorf("%v: %v", bad, err)
		}
	}
}

func TestProfiles(t *testing.T) {
	if len(Names()) < 10 {
		t.Errorf("%d profiles: %v", len(Names()), Names())
	}
	for _, n := range Names() {
		p, err := Builtin(n)
		if err != nil {
			t.Error(err)
			continue
		}
		if p.Name != n || p.Title == "" {
			t.Errorf("%s: name %q, title %q", n, p.Name, p.Title)
		}
		for _, x := range p.Notes {
			if x.Source == "" {
				t.Errorf("%s: %q has no source", n, x.Text)
			}
		}
	}
	if _, err := Builtin("hgx"); !errors.Is(err, ErrProfile) || !strings.Contains(err.Error(), "hgx-h100-ndr") {
		t.Errorf("unknown profile: %v", err)
	}
	for _, text := range []string{
		"", "name: x\nlimits: [{test: all_reduce}]", "name: x\nspeed: 1", "name: a b", "name: x\nlimits: [{test: pair, at_least: 1, unit: GB/s}]",
		"name: x\nlimits: [{test: pair, at_least: 1, at_most: 2, unit: GB/s, source: s}]", "name: x\nlimits: [{test: pear, at_least: 1, unit: GB/s, source: s}]",
		"name: x\nlimits: [{test: pair, at_least: 1, unit: GB, source: s}]", "name: x\ngpus: {count: 8, product: '(', source: s}",
		"name: x\nlimits: [{test: pair, bytes: 7Q, at_least: 1, unit: GB/s, source: s}]",
	} {
		if _, err := Parse(strings.NewReader(text), "test"); err == nil || !errors.Is(err, ErrProfile) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, n := range Names() {
		text, _ := Text(n)
		f.Add(string(text))
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := Parse(strings.NewReader(text), "fuzz"); err == nil {
			p.PairLimits("verbs", "host", 1<<24)
			if _, err := p.YAML(); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A profile is for one GPU model, and does not fail nodes with another.
func TestHardware(t *testing.T) {
	p, err := Builtin("hgx-h100-ndr")
	if err != nil {
		t.Fatal(err)
	}
	node := func(product string, gpus, links, nics int, gbps float64) record.Topology {
		x := record.Topology{Node: "n0"}
		for i := range gpus {
			g := record.GPU{Index: i, Name: product}
			for k := range links {
				up := true
				g.NVLinks = append(g.NVLinks, record.NVLink{Link: k, Up: &up})
			}
			x.GPUs = append(x.GPUs, g)
		}
		for i := range nics {
			up := true
			x.NICs = append(x.NICs, record.NIC{Name: fmt.Sprintf("mlx5_%d", i), RDMA: true, Up: &up, Gbps: &gbps, Layer: "InfiniBand"})
		}
		return x
	}
	sxm := "NVIDIA H100 80GB HBM3"
	for _, c := range []struct {
		name  string
		t     record.Topology
		worst record.Verdict
		fits  bool
	}{
		{"whole", node(sxm, 8, 18, 8, 400), record.Pass, true},
		{"a GPU is gone", node(sxm, 7, 18, 8, 400), record.Fail, true},
		{"links are down", node(sxm, 8, 17, 8, 400), record.Fail, true},
		{"ports at half rate", node(sxm, 8, 18, 8, 200), record.Fail, true},
		{"storage ports besides", node(sxm, 8, 18, 10, 400), record.Pass, true},
		{"another product", node("NVIDIA H100 NVL", 8, 12, 8, 400), record.Unknown, false},
		{"GPUs not known", record.Topology{NoGPUs: "no driver", NoNICs: "none"}, record.Unknown, true},
	} {
		fs, ok := p.Hardware(c.t)
		got := record.Pass
		for _, f := range fs {
			if f.Verdict == record.Fail || f.Verdict == record.Unknown && got != record.Fail {
				got = f.Verdict
			}
		}
		if got != c.worst || ok != c.fits {
			t.Errorf("%s: %s, fits %t: %+v", c.name, got, ok, fs)
		}
	}
}

// A share of a node cannot be verified against a profile, but it is no fault unless the machine has too few GPUs.
func TestHardwareWithHiddenGPUs(t *testing.T) {
	p := Profile{GPUs: &GPUs{Count: 4, Product: "H100"}}
	for hidden, want := range map[int]record.Verdict{2: record.Fail, 3: record.Unknown} {
		share := record.Topology{GPUs: []record.GPU{{Name: "NVIDIA H100"}}}
		for range hidden {
			share.Hidden = append(share.Hidden, record.HiddenDevice{Class: record.GPUs})
		}
		if got, _ := p.Hardware(share); len(got) != 1 || got[0].Verdict != want {
			t.Errorf("%d hidden: %+v, want %s", hidden, got, want)
		}
	}
}
