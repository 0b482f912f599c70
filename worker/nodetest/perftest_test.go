package nodetest

import (
	"math"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestLinkWithFlagsOfPerftest(t *testing.T) {
	t.Parallel()
	join := start(t, New(&bondedH800, 1), New(&bondedH800, 2))
	const short = "link -s 4K -n 8 -q 1 -D 0.001 "
	results, _ := measure(t, t.TempDir(), short+"--test write_bw -i 1 -x 3 -F -m 512 --tclass=106 -S 2 --report_gbits", join)
	r := results[0]
	if !strings.HasPrefix(r.Verbs.Attributes[0], "MTU 512, GID row 3, SL 2, traffic class 106") || r.InGPU() || r.Wrong != nil {
		t.Errorf("attributes %q, memory %s", r.Verbs.Attributes, r.Memory)
	}
	if want := 50 * 512 / (512 + 82.0); math.Abs(r.Limit.GBps-want) > 1e-9 {
		t.Errorf("limit %v, expected %g GB/s", r.Limit, want)
	}

	// The port follows the GPU, and the GPU follows the port.
	results, _ = measure(t, t.TempDir(), short+"--use_cuda=5", join)
	r = results[0]
	device, _, _ := strings.Cut(r.Verbs.Rails[0], ":")
	if !r.InGPU() || r.Wrong == nil || !hasNote(r, "GPU 5") || results[1].Op != "send_lat" {
		t.Errorf("%+v", results)
	}
	results, _ = measure(t, t.TempDir(), short+"--test read_bw --memory gpu -d "+device, join)
	if !slices.Equal(results[0].Notes, r.Notes) || results[0].Effective[record.GPURegistration] == "" {
		t.Errorf("notes %q, expected %q", results[0].Notes, r.Notes)
	}

	code, out, errs := outside(t, t.TempDir(), append(strings.Fields(short+"--nodes 2 --use_cuda 8"), join...)...)
	if code != 1 || !strings.Contains(errs, "no CUDA device 8") {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}
