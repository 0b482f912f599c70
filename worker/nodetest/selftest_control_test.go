package nodetest

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/selftest"
)

// selftest launches every kernel of the PTX, and each reduction with two sources, with more, and fused.
func TestSelftestLaunchesEveryKernel(t *testing.T) {
	t.Parallel()
	ptx, err := os.ReadFile("../gpu/kernels/sm_90.ptx")
	if err != nil {
		t.Fatal(err)
	}
	m := selftestMachine(1, "FAKECUDA_LAUNCHED=launched")
	dir := install(t, m)
	if code, out, errs := runIn(t, dir, m, quickSelftest()...); code != 0 {
		t.Fatalf("exit %d\n%s%s", code, out, errs)
	}
	launched, err := os.ReadFile(filepath.Join(dir, "launched"))
	kernels := regexp.MustCompile(`\.entry (\w+)`).FindAllSubmatch(ptx, -1)
	if err != nil || len(kernels) == 0 {
		t.Fatalf("%d kernels, %v", len(kernels), err)
	}
	for _, kernel := range kernels {
		name, forms := string(kernel[1]), []string{" 1 0"} // rows and sources
		if strings.Contains(name, "_") {
			forms = []string{" 1 2", " 1 8", " 8 2"}
		}
		for _, form := range forms {
			if !strings.Contains("\n"+string(launched), "\n"+name+form+"\n") {
				t.Errorf("no launch of %s with rows and sources%s", name, form)
			}
		}
	}
}

// NCCL runs without the setting that avoids busbw's failure, and its log decides what that shows.
func TestSelftestHasNCCLAsControl(t *testing.T) {
	for _, c := range []struct {
		fault selftestFault
		want  selftest.Control
		avoid string // of NCCL's failure
	}{
		{selftestFault{verbs: "to-gpu 10", cuda: "FAKENCCL_IB=1"}, selftest.SamePath, ""},
		{selftestFault{verbs: "to-gpu 10", cuda: "FAKENCCL_BAD_GDR=1"}, selftest.BothFail, "NCCL_NET_GDR_LEVEL=LOC"},
		{selftestFault{verbs: "to-gpu 10", cuda: "FAKENCCL_IB=1 FAKENCCL_STAGED=1"}, selftest.OtherPath, ""},
		{selftestFault{cuda: "FAKECUDA_BAD=sum_float"}, selftest.SamePath, ""},
	} {
		t.Run(c.fault.cuda, func(t *testing.T) {
			t.Parallel()
			if c.fault.cuda != "FAKENCCL_IB=1" {
				requireAllSelftests(t)
			}
			dir, join := t.TempDir(), startWith(t, []string{"--ranks", "2"}, c.fault.machine(1), c.fault.machine(2))
			code, out, errs := outside(t, dir, append([]string{"selftest", "--nodes", "2", "-e", "8"}, join...)...)
			t.Log("\n" + out)
			r := selftest.Report{Outcomes: readSelftest(t, dir).outcomes(t)}
			if code != 3 || r.Control() != c.want {
				t.Fatalf("exit %d and %q, expected 3 and %q\n%s", code, r.Control(), c.want, errs)
			}
			if slices.ContainsFunc(r.Outcomes, func(o selftest.Outcome) bool {
				return o.Layer == selftest.NCCL && (o.With != nil || o.Avoid != c.avoid)
			}) {
				t.Errorf("expected NCCL without a setting, and to be avoided by %q: %+v", c.avoid, r.Outcomes)
			}
		})
	}
}
