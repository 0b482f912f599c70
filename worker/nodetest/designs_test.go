package nodetest

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// narrowLastGPU has the last GPU run at x4 under load, in a slot that is built for so many lanes.
func narrowLastGPU(slotLanes string) func(*Machine) {
	return func(m *Machine) {
		at := m.PCI(m.gpus[len(m.gpus)-1])
		m.Put(at+"/current_link_width", "4")
		m.Put(path.Dir(at)+"/max_link_width", slotLanes)
		m.NVML = append(m.NVML, "busy=100", "clock=2520")
	}
}

// Each limit by design only warns, and the fault that resembles it fails.
func TestLimitsByDesign(t *testing.T) {
	noGPUDirect := (*Machine).removeGPUDirect
	for _, c := range []struct {
		name, on string
		plant    func(*Machine)
		second   string // the platform of another node, on which nothing is planted
		flags    string
		want     string // verdict and id of each problem
	}{
		{"a lab server", "lab-server", noGPUDirect, "", "--profile auto", "warn gpudirect, warn hardware, warn pcie-link"},
		{"two lab servers", "lab-server", noGPUDirect, "lab-server", "", "warn gpudirect, warn pcie-link"},
		{"no GPUDirect on cards", "l40s", noGPUDirect, "", "", "warn gpudirect"},
		{"no GPUDirect under a profile", "l40s", noGPUDirect, "", "--profile " + l40s.Profile, "fail gpudirect"},
		{"no GPUDirect unlike its twin", "l40s", noGPUDirect, "l40s", "", "fail gpudirect"},
		{"no GPUDirect on a virtual HGX", "vm-h100", noGPUDirect, "", "", "fail gpudirect"},
		{"no GPUDirect on Grace", "gb200-nvl72", noGPUDirect, "", "", "fail gpudirect"},
		{"an x4 slot", "workstation", narrowLastGPU("4"), "", "", "warn pcie-link"},
		{"an x4 slot unlike its twin", "workstation", narrowLastGPU("4"), "workstation", "", "fail pcie-link"},
		{"trained to x4", "workstation", narrowLastGPU("16"), "", "", "fail pcie-link"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := New(platform(c.on), 1)
			c.plant(m)
			args := strings.Fields("check --watch 0 --format json " + c.flags)
			var code int
			var out string
			if c.second == "" {
				code, out, _ = run(t, m, args...)
			} else {
				join := start(t, m, New(platform(c.second), 2))
				code, out, _ = outside(t, t.TempDir(), slices.Concat(args, []string{"--nodes=2"}, join)...)
			}
			var got []string
			for _, f := range problems(t, out) {
				got = append(got, string(f.Verdict)+" "+f.ID)
			}
			slices.Sort(got)
			if strings.Join(slices.Compact(got), ", ") != c.want || (code == 0) == strings.Contains(c.want, string(record.Fail)) {
				t.Errorf("exit %d, expected %s: %+v", code, c.want, problems(t, out))
			}
		})
	}
}

// Pairs use the queue pairs of their limit, unless the user has chosen a number. Device tests record their slots.
func TestPairsUseTheQueuePairsOfTheirLimit(t *testing.T) {
	const profile = `{name: own, title: own, limits: [{test: pair, queue_pairs: 2, at_least: 0.00001, unit: Gb/s, source: this test}]}`
	join := start(t, New(platform("lab-server"), 1), New(platform("lab-server"), 2))
	for env, qps := range map[string]string{"": "2", "NCCL_IB_QPS_PER_CONNECTION=3": "3"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "own.yaml"), []byte(profile), 0o600); err != nil {
			t.Fatal(err)
		}
		args := strings.Fields("pairs --nodes 2 --profile ./own.yaml --time 2ms --bytes 64K --output pairs.jsonl")
		_, out, errs := outsideWith(t, dir, strings.Fields(env), append(args, join...)...)
		stored, err := os.ReadFile(filepath.Join(dir, "pairs.jsonl"))
		for _, want := range []string{`"qps":` + qps, `"slot gbps":"56"`, `"slot gbps":"112"`} {
			if !strings.Contains(string(stored), want) {
				t.Errorf("%s: the results lack %s: %v\n%s%s", env, want, err, out, errs)
			}
		}
	}
}
