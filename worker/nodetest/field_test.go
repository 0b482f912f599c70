package nodetest

import (
	"encoding/json"
	"os"
	"strconv"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Two healthy machines of each kind pass an acceptance, and hidden devices are named once.
func TestAcceptFieldPlatforms(t *testing.T) {
	for _, p := range FieldPlatforms() {
		t.Run(p.Name, func(t *testing.T) {
			if !*allPlatforms && p.Name != "pod-h100" {
				t.Skip("make test-platforms runs this")
			}
			first, second := New(p, 1), New(p, 2)
			first.WithoutNCCL = len(first.gpus) == 1 // the fakes run on one host, so NCCL would see one GPU twice
			second.WithoutNCCL = first.WithoutNCCL
			limits := testLimits
			if first.WithoutNCCL {
				limits = limitsWithoutNCCL()
			}
			ranks := []string{"--ranks", strconv.Itoa(min(2, len(first.gpus)))}
			join, dir := startWith(t, ranks, withPacedNCCL(first, second)...), t.TempDir()
			if err := os.WriteFile(dir+"/own.yaml", []byte("name: own\n"+limits), 0o600); err != nil {
				t.Fatal(err)
			}
			a := runAccept(t, dir, append(strings.Fields("--nodes 2 --profile ./own.yaml --time 2ms --bytes 64K --watch 10ms"), join...))
			named := 0
			for _, f := range a.findings {
				if f.ID == findingid.HiddenDevices {
					named++
				} else if f.Verdict == record.Fail || f.Verdict == record.Warn {
					t.Errorf("%+v", f)
				}
			}
			if a.code != 0 || (named == 2) != (p.Hidden != nil) || t.Failed() {
				t.Errorf("exit %d, hidden devices named %d times\n%s", a.code, named, a.output)
			}
		})
	}
}

// Every port in use has a path to its GPU, so GPUDirect is used wherever the GPU has it.
func TestPortsInUseHavePaths(t *testing.T) {
	for _, name := range []string{"pod-h100", "pod-gh200"} {
		t.Run(name, func(t *testing.T) {
			join := startWith(t, []string{"--ranks", "1"}, New(platform(name), 1), New(platform(name), 2))
			const flags = "run --nodes 2 --op all_reduce --scope cross --sizes 256K -n 1 -w 0 --no-rotate --format json"
			code, out, errs := outside(t, t.TempDir(), append(strings.Fields(flags), join...)...)
			var r record.Result
			if err := json.Unmarshal([]byte(out), &r); err != nil || code != 0 || r.Staged == nil || *r.Staged != 0 {
				t.Errorf("exit %d, %v\n%s%s", code, err, out, errs)
			}
		})
	}
}
