package nodetest

import (
	"flag"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

var allPlatforms = flag.Bool("all-platforms", false, "accept every NVIDIA platform, not only a few")

// startForAcceptance starts two machines on the timing model. The model runs at the hardware's rates, so no limit is
// scaled. NCCL is not installed, because its fake has no clock.
func startForAcceptance(t *testing.T, first, second *Machine) modelled {
	t.Helper()
	first.WithoutNCCL, second.WithoutNCCL = true, true
	return startModelledMachines(t, first, second)
}

// accept runs an acceptance in dir.
func (c modelled) accept(t *testing.T, dir, profile string) acceptance {
	t.Helper()
	// 5 ms is the shortest time with which the copies are large enough for their limits.
	// --bytes repeats the default, but also shortens busbw's own collectives, which have no limits.
	flags := strings.Fields("--time 5ms --bytes 16M --watch 100ms --profile " + profile)
	a := runAccept(t, dir, append(flags, c.join...))
	t.Log(a.output)
	return a
}

// isAboutNCCL reports whether the finding of a limit needs a run on NCCL.
func isAboutNCCL(f record.Finding) bool {
	return strings.Contains(f.Subject, ", "+record.NCCLEngine) || strings.Contains(f.Want, "NCCL's log")
}

// expectPassExceptOnNCCL is for healthy machines without NCCL. If the profile has limits for it, they are unverified for that alone.
func (a acceptance) expectPassExceptOnNCCL(t *testing.T) {
	t.Helper()
	withoutNCCL, withFastPairs := map[string]bool{}, map[string]bool{}
	for _, f := range a.findings {
		switch {
		case f.ID == findingid.RequiredTest && f.Subject == "tests on NCCL":
			withoutNCCL[f.Node] = true
		case f.ID == findingid.Pairs && f.Verdict == record.Pass:
			withFastPairs[f.Node] = true
		case f.ID == findingid.RequiredTest, f.ID == findingid.Pairs, f.Verdict == record.Fail:
			t.Errorf("%+v", f)
		}
	}
	delete(withFastPairs, "")
	delete(withoutNCCL, "")
	code, status, lacking := 0, accept.Passed, 0
	if len(withoutNCCL) > 0 {
		code, status, lacking = 3, accept.Unverified, 2
	}
	if a.code != code || !slices.Equal(a.statuses, []accept.Status{status, status}) || len(withoutNCCL) != lacking || len(withFastPairs) != 2 {
		t.Errorf("exit %d, statuses %q; %v lack NCCL, and %v passed the pairs", a.code, a.statuses, withoutNCCL, withFastPairs)
	}
}

// Two healthy machines pass the shipped limits without a warning, and only NCCL's limits stay unknown.
func TestShippedLimits(t *testing.T) {
	for _, p := range append(Platforms(), blackwellUltraPlatforms()...) {
		if p.GPU.AMD || p.Profile == "" || !*allPlatforms && p.Name != "hgx-h100" {
			continue
		}
		t.Run(p.Name, func(t *testing.T) {
			c, dir := startForAcceptance(t, New(p, 1), New(p, 2)), t.TempDir()
			a := c.accept(t, dir, p.Profile)
			if p.Name != "l40s" {
				a.expectPassExceptOnNCCL(t)
			} else if a.code != 3 { // its profile has no limits, so the pairs have no reference
				t.Errorf("exit %d, expected 3", a.code)
			}
			if strings.Contains(a.output, "diagnosis,") {
				t.Error("healthy nodes have a diagnosis")
			}
			for _, f := range a.findings {
				unjudged := f.Verdict == record.Unknown && f.ID == findingid.Limit && !isAboutNCCL(f)
				if unjudged || f.Verdict == record.Warn || f.Verdict == record.Fail {
					t.Errorf("%+v", f)
				}
			}
			if p.Name == "hgx-h100" {
				checkLearnedLimits(t, c, p.Profile, dir)
			}
		})
	}
}

// checkLearnedLimits checks that machines pass the limits of their earlier acceptance, with the default margin.
func checkLearnedLimits(t *testing.T, c modelled, profile, earlier string) {
	t.Helper()
	dir := t.TempDir()
	writeProfile(t, dir, profile, learnLimits(t, earlier))
	a := c.accept(t, dir, "./own.yaml")
	if a.code != 0 {
		t.Errorf("exit %d", a.code)
	}
	for _, f := range a.findings {
		if f.Verdict == record.Warn || f.Verdict == record.Fail || f.Verdict == record.Unknown && f.ID == findingid.Limit {
			t.Errorf("%+v", f)
		}
	}
}

// A repair is what an acceptance concludes about a faulty node.
type repair struct {
	status          accept.Status
	fix, confidence string
}

// A fault that changes a rate is named on its node, and nothing else is, with every background.
func TestRateFaults(t *testing.T) {
	for _, c := range []struct {
		name  string
		plant func(*Machine)
		part  string   // regular expression for what may be flagged
		ids   []string // of the findings that must name it
		cause string   // the part that the conclusion names
		repair
	}{
		{"a port 10 % slow", func(m *Machine) { m.scale(partPort, 5, 0.9) }, `mlx5_5\b|rail 5\b`,
			[]string{findingid.NICLoopback, findingid.Pairs}, "mlx5_5", repair{accept.Failed, "PCIe link", record.ConfidenceMedium}},
		{"a NIC at x8", func(m *Machine) {
			m.Put(m.NICSlot("mlx5_4")+"/current_link_width", "8")
			m.scale(partNIC, 4, 0.5)
		}, `mlx5_4\b|rail 4\b|9c:00.0`, []string{findingid.PCIeLink, findingid.NICLoopback, findingid.Pairs}, "mlx5_4",
			repair{accept.Failed, "reseat", ""}},
		{"GPUDirect falls back to the host", func(m *Machine) { m.SetGPUDirect(NoGPUDirect) },
			`GPUDirect|GPU memory`, []string{findingid.GPUDirect}, "", repair{accept.Unverified, "nvidia_peermem", ""}},
		{"NVLink of a GPU at half rate", func(m *Machine) { m.scale(partNVLink, 3, 0.5) }, `GPU 3\b`, []string{findingid.GPUPeerCopy}, "GPU 3",
			repair{accept.Failed, "this GPU's links", ""}},
		{"a port down", func(m *Machine) { takePortDown(m, "mlx5_2") },
			`mlx5_2\b`, []string{findingid.RDMAPortState, findingid.Pairs}, "mlx5_2", repair{accept.Failed, "cable", ""}},
	} {
		t.Run(c.name, func(t *testing.T) {
			healthy, faulty := New(platform("hgx-h100"), 1), New(platform("hgx-h100"), 2)
			b := drawBackground(t, faulty, 2, c.part, c.ids...)
			b.applyTo(healthy, faulty)
			c.plant(faulty)
			a := startForAcceptance(t, healthy, faulty).accept(t, t.TempDir(), healthy.Profile)
			if a.code != 3 {
				t.Errorf("exit %d", a.code)
			}
			if got := a.failedParts(); !slices.Equal(got, []string{faulty.Host + " " + c.cause}) {
				t.Errorf("the causes are %q, expected %q", got, c.cause)
			}
			f := a.failures
			if len(f) != 1 || a.statuses[1] != c.status || !strings.Contains(f[0].Remedy, c.fix) || f[0].Confidence != c.confidence {
				t.Errorf("statuses %q and failures %+v, expected %+v", a.statuses, f, c.repair)
			}
			part := regexp.MustCompile(c.part)
			var ids []string
			for _, f := range slices.DeleteFunc(a.findings, b.hasFinding) {
				// Between two nodes, a slow pair cannot tell which end is slow, and its finding is unknown.
				named := f.Verdict != record.Pass && f.Node == faulty.Host && part.MatchString(f.Subject+": "+f.Got)
				if named {
					ids = append(ids, f.ID)
				} else if f.ID == findingid.NodesEqual && f.Node == "" { // two nodes have no majority
					continue
				} else if f.Verdict == record.Warn || f.Verdict == record.Fail {
					t.Errorf("not the planted fault: %+v", f)
				}
			}
			for _, id := range c.ids {
				if !slices.Contains(ids, id) {
					t.Errorf("no finding %s among %v", id, ids)
				}
			}
		})
	}
}
