package nodetest

import (
	"slices"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// nvidiaPlatforms returns every platform with NVIDIA GPUs, and an H100 on RoCE.
func nvidiaPlatforms() []*Platform {
	roce := hgxH200
	roce.Name, roce.GPU = "hgx-h100-roce400", h100
	all := slices.Concat(Platforms(), FieldPlatforms(), blackwellUltraPlatforms()[:1], []*Platform{&roce})
	return slices.DeleteFunc(all, func(p *Platform) bool { return p.GPU.AMD })
}

// acceptAtShare accepts two machines under the profile auto, whose ports deliver a share of their rate.
func acceptAtShare(t *testing.T, p *Platform, share float64) acceptance {
	machines := []*Machine{New(p, 1), New(p, 2)}
	nic := 0
	for _, s := range p.Slots {
		for range s.NICs {
			machines[0].scale(partPort, nic, share)
			machines[1].scale(partPort, nic, share)
			nic++
		}
	}
	return startForAcceptance(t, machines[0], machines[1]).accept(t, t.TempDir(), "auto")
}

// Under the profile auto, healthy machines pass without a warning, and fail if all their ports deliver 70 %.
func TestAutoProfile(t *testing.T) {
	if !*allPlatforms {
		t.Skip("make test-platforms runs this")
	}
	for _, p := range nvidiaPlatforms() {
		t.Run(p.Name+"/healthy", func(t *testing.T) {
			a := acceptAtShare(t, p, 1)
			a.expectPassExceptOnNCCL(t)
			for _, f := range a.findings {
				if (f.Verdict == record.Warn || f.Verdict == record.Fail) && f.ID != findingid.HiddenDevices {
					t.Errorf("%+v", f)
				}
			}
		})
		t.Run(p.Name+"/slow", func(t *testing.T) {
			a := acceptAtShare(t, p, 0.7)
			missed := func(f record.Finding) bool { return f.ID == findingid.Pairs && f.Verdict == record.Fail }
			if a.code != 3 || !slices.ContainsFunc(a.findings, missed) {
				t.Errorf("exit %d, and no pair failed", a.code)
			}
		})
	}
}
