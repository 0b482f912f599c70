package nodetest

import (
	"encoding/json"
	"flag"
	"strings"
	"testing"

	"busbw/reports/record"
)

var defaults = flag.Bool("defaults", false, "run and accept two whole HGX H100 nodes without tuning flags")

// What a user types first passes on two healthy nodes with eight ranks each. The model moves no data, so the run is
// repeated without it, at the sizes that fit.
func TestDefaults(t *testing.T) {
	if !*defaults {
		t.Skip("make test-defaults runs this")
	}
	p := platform("hgx-h100")
	t.Run("run", func(t *testing.T) {
		c := startForAcceptance(t, New(p, 1), New(p, 2))
		code, out, errs := outside(t, t.TempDir(), append([]string{"run"}, c.join...)...)
		t.Log(out, errs)
		if code != 0 {
			t.Errorf("exit status %d", code)
		}
	})
	t.Run("accept", func(t *testing.T) {
		c := startForAcceptance(t, New(p, 1), New(p, 2))
		a := runAccept(t, t.TempDir(), append([]string{"--profile", p.Profile}, c.join...))
		t.Log(a.output)
		a.expectPassExceptOnNCCL(t)
	})
	t.Run("data", func(t *testing.T) {
		a, b := New(p, 1), New(p, 2)
		const memory = "FAKECUDA_MEM=768" // MiB: the buffers, and the slots for eight peers
		a.CUDA, b.CUDA = append(a.CUDA, memory), append(b.CUDA, memory)
		join := startWith(t, []string{"--ranks", "8"}, a, b)
		code, out, errs := outside(t, t.TempDir(), append(strings.Fields("run --nodes 2 --format json"), join...)...)
		if code != 0 || out == "" {
			t.Fatalf("exit status %d\n%s%s", code, out, errs)
		}
		for line := range strings.Lines(out) {
			var r record.Result
			if err := json.Unmarshal([]byte(line), &r); err != nil {
				t.Fatal(err)
			}
			t.Log(r.Scope, r.Op, r.Algorithm, r.Bytes, r.Link)
			direct := r.Scope == record.IntraScope || r.Effective[record.GPURegistration] == "dma-buf"
			if r.Wrong == nil || *r.Wrong != 0 || !direct {
				t.Error(line)
			}
		}
	})
}
