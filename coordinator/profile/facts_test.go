package profile

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware"
	"busbw/reports/record"
)

func TestSizesAreReadAsInAFlag(t *testing.T) {
	for text, want := range map[string]Size{"1.5M": 3 << 19, "'16GiB'": 16 << 30, "1e9": 1e9} {
		var got Size
		if err := got.UnmarshalYAML([]byte(text)); err != nil || got != want {
			t.Errorf("%s is %d (%v), want %d", text, got, err, want)
		}
	}
}

func TestProfilesAgreeWithTheTableOfGPUs(t *testing.T) {
	for _, name := range Names() {
		stated := builtin(t, name).GPUs
		gpu := hardware.GPUOf(stated.Product)
		isLinksKnown := gpu.Links > 0 || gpu.Form == hardware.Card
		switch {
		case !gpu.IsListed():
			t.Errorf("%s: %s is unlisted", name, stated.Product)
		case isLinksKnown && stated.NVLinks != gpu.Links, gpu.IsModule() && stated.NVLinkGBps != gpu.NVLinkGBps():
			t.Errorf("%s: %d links and %g GB/s, but a %s has %d and %g", name, stated.NVLinks, stated.NVLinkGBps, gpu.Model, gpu.Links,
				gpu.NVLinkGBps())
		case gpu.Form == hardware.Rack != (stated.DomainNodes > 1):
			t.Errorf("%s: domains of %d nodes, but a %s has form %d", name, stated.DomainNodes, gpu.Model, gpu.Form)
		}
	}
}

func TestACardDoesNotFitTheProfileOfItsBoard(t *testing.T) {
	for _, c := range []struct {
		product, model string
		fits           bool
	}{
		{"NVIDIA H200", "NVIDIA H200", true}, {"NVIDIA H200", "NVIDIA H200 NVL", false}, {"H200 NVL", "NVIDIA H200 NVL", true},
		{"H100.*(SXM|NVL)", "NVIDIA H100 NVL", true}, {"A100", "NVIDIA A100 80GB PCIe", true}, {"NVIDIA H200", "NVIDIA B200", false},
	} {
		p := builtin(t, "hgx-h200-ndr")
		p.GPUs.Product = c.product
		_, nodeFits := p.Hardware(board(c.model, 8, 8, 400))
		log := logOn(c.model, 2, 8, 400)
		isWarning := func(f record.Finding) bool { return f.Verdict == record.Warn && f.Subject == "GPUs" }
		logFits := !slices.ContainsFunc(p.For(FoundInResults(log)).Rates(log, nil), isWarning)
		if nodeFits != c.fits || logFits != c.fits {
			t.Errorf("%s for %s: a node fits: %t, a log: %t; want %t", c.product, c.model, nodeFits, logFits, c.fits)
		}
	}
}

// logOn returns an imported all_reduce of 8 GiB.
func logOn(model string, nodes, perNode int, gbps float64) []record.Result {
	r := logRow("all_reduce", nodes, nodes*perNode, 8<<30, gbps)
	r.Config = map[string]string{record.ImportedGPU: model}
	return []record.Result{r}
}

func TestAutoCallsAnUnlistedGPUUnlisted(t *testing.T) {
	for model, want := range map[string]bool{"NVIDIA X1": true, "NVIDIA L4": false} {
		log := logOn(model, 2, 8, 400)
		ofLog := NewAuto().For(FoundInResults(log)).Rates(log, nil)
		ofNode := NewAuto().For(FoundInTopologies([]record.Topology{board(model, 8, 8, 400)})).missingLimits()
		for _, found := range [][]record.Finding{ofLog, ofNode} {
			if len(found) != 1 || found[0].Verdict != record.Unknown || strings.Contains(found[0].Want, "unlisted") != want {
				t.Errorf("%s: %v", model, found)
			}
		}
	}
}

func TestAnUnreadNVLinkIsUnknown(t *testing.T) {
	for _, c := range []struct {
		unread, down int
		want         record.Verdict
	}{{0, 0, record.Pass}, {1, 0, record.Unknown}, {18, 0, record.Unknown}, {0, 1, record.Fail}, {1, 1, record.Fail}} {
		node := board(h100Model, 8, 8, 400)
		node.GPUs[3].NVLinks = make([]record.NVLink, 18)
		for i := c.unread; i < 18; i++ {
			node.GPUs[3].NVLinks[i].Up = new(i >= c.unread+c.down)
		}
		found, _ := builtin(t, "hgx-h100-ndr").Hardware(node)
		found = slices.DeleteFunc(found, func(f record.Finding) bool { return f.Subject != "GPU 3 NVLink" })
		if len(found) != 1 || found[0].Verdict != c.want {
			t.Errorf("%d unread and %d down: %v, want %s", c.unread, c.down, found, c.want)
		}
	}
}

func TestANetworkIsReadAsItIsPrinted(t *testing.T) {
	for _, link := range []string{"", "InfiniBand", "Ethernet", "EFA"} {
		want := record.Network{Ports: 16, Gbps: 212.5, Link: link}
		if got, err := ParseNetwork(describeNetwork(want)); err != nil || got != want {
			t.Errorf("%s: %s, %v", describeNetwork(want), describeNetwork(got), err)
		}
	}
	for text, isValid := range map[string]bool{
		"8x400Gb/s": true, "8x400Gbps": true, " 8 x 400 ": true, "8x400-InfiniBand": true, "8\u00a0×\u00a0400 Gb/s RoCE": true,
		"8x400 GB/s": false, "8 400": false, "8x400 Omni-Path": false, "8x4 00": false,
	} {
		if got, err := ParseNetwork(text); (err == nil) != isValid || isValid && totalGbps(got) != 3200 {
			t.Errorf("%q: %s, %v", text, describeNetwork(got), err)
		}
	}
}

func TestAFractionIsNoShare(t *testing.T) {
	for share, isValid := range map[string]bool{"0.8": false, "1": false, "1.1": true, "80": true} {
		text := "name: a\ntitle: a\nnics: {count: 8, gbps: 400, source: s}\nlimits:\n" +
			"- {test: pair, percent_of: {port: " + share + "}, source: s}\n"
		if _, err := Parse(strings.NewReader(text), "a.yaml"); (err == nil) != isValid {
			t.Errorf("%s: %v", share, err)
		}
	}
}

// Four ports of 400 Gb/s carry 200 GB/s, of which the limit is 75 %.
func TestAPassByAnAssumedNumberOfGPUsWarns(t *testing.T) {
	for _, c := range []struct {
		profile, network string
		perNode          int
		gbps             float64
		want             record.Verdict
	}{
		{Auto, "4x400", 4, 70, record.Fail}, {Auto, "4x400", 4, 80, record.Warn}, {Auto, "4x400", 4, 145, record.Warn},
		{Auto, "4x400", 4, 155, record.Pass}, {Auto, "4x400", 8, 155, record.Pass},
		{Auto, "8x400", 1, 45, record.Pass}, {Auto, "", 4, 155, record.Pass}, {"hgx-h100-ndr", "4x400", 4, 90, record.Pass},
	} {
		p := NewAuto()
		if c.profile != Auto {
			p = builtin(t, c.profile)
		}
		if n, err := ParseNetwork(c.network); err == nil {
			p = p.WithNetwork(n)
		}
		log := logOn(h100Model, 4, c.perNode, c.gbps)
		found := p.For(FoundInResults(log)).Rates(log, nil)
		if len(found) != 1 || found[0].Verdict != c.want || strings.Contains(found[0].Got, "of a node's 8 GPUs") != (c.perNode < 8) {
			t.Errorf("%s on %q, %d ranks per node at %g GB/s: %v, want %s", c.profile, c.network, c.perNode, c.gbps, found, c.want)
		} else if c.want == record.Warn && !strings.Contains(found[0].Got, "150 GB/s") {
			t.Errorf("%q lacks the other limit", found[0].Got)
		}
	}
}
