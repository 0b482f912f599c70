package nodetest

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// expectRepeat checks the output of busbw check about a tray that is still registering.
func expectRepeat(t *testing.T, code int, out string, want ...accept.Status) {
	t.Helper()
	var r struct{ Statuses []accept.NodeStatus }
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatal(err, out)
	}
	if code != 3 || !slices.EqualFunc(r.Statuses, want, func(s accept.NodeStatus, w accept.Status) bool { return s.Status == w }) {
		t.Errorf("exit %d, statuses %+v", code, r.Statuses)
	}
	for _, f := range problems(t, out) {
		if f.Verdict == record.Fail && (!strings.HasPrefix(f.Remedy, "repeat the check") || strings.Contains(f.Remedy, "nvidia-fabricmanager")) {
			t.Errorf("%+v", f)
		}
	}
}

func TestATrayThatIsStillRegistering(t *testing.T) {
	starting := func() *Machine {
		m := New(&gb200, 2)
		m.WithoutNCCL, m.NVML = true, append(m.NVML, "3.fabric=2", linksDown(3, 16, 17))
		return m
	}
	healthy := func() *Machine {
		m := New(&gb200, 1)
		m.WithoutNCCL = true
		return m
	}
	flags := strings.Fields("check --format json --watch 0s --profile gb200-nvl72")
	t.Run("check", func(t *testing.T) {
		t.Parallel()
		m := starting()
		m.CUDA = append(m.CUDA, "FAKECUDA_FAIL=cuInit:1:802")
		code, out, _ := runIn(t, install(t, m), m, flags...)
		expectRepeat(t, code, out, accept.Unverified)
		if strings.Contains(out, "nvidia-fabricmanager") {
			t.Error(out)
		}
	})
	t.Run("join", func(t *testing.T) {
		t.Parallel()
		code, out, _ := outside(t, t.TempDir(), slices.Concat(flags, []string{"--nodes", "2"}, start(t, healthy(), starting()))...)
		expectRepeat(t, code, out, accept.Passed, accept.Unverified)
	})
	t.Run("from", func(t *testing.T) {
		const saved = "$ nvidia-smi -q\nGPU 00000008:01:00.0\n    Product Name : NVIDIA GB200\n    Fabric\n        State : In Progress\n" +
			"$ nvidia-smi nvlink -s\nGPU 0: NVIDIA GB200 (UUID: GPU-1)\n\t Link 0: 53.125 GB/s\n\t Link 1: <inactive>\n"
		dir := t.TempDir()
		if err := os.WriteFile(dir+"/tray.txt", []byte(saved), 0o644); err != nil {
			t.Fatal(err)
		}
		code, out, _ := outside(t, dir, "check", "--format", "json", "--from", "tray.txt")
		expectRepeat(t, code, out, accept.Unverified)
		if verdictsOf(problems(t, out), findingid.GPUNVLink) == nil {
			t.Error("the inactive link is not reported")
		}
	})
	t.Run("accept", func(t *testing.T) {
		t.Parallel()
		dir := t.TempDir()
		a := runAccept(t, dir, acceptFlags(t, dir, healthy(), starting()))
		if a.code != 3 || a.statuses[1] != accept.Unverified || !strings.Contains(a.screen, "repeat the check") {
			t.Errorf("exit %d, statuses %q\n%s", a.code, a.statuses, a.output)
		}
	})
}

// arm64 has no CPU flag for a virtual machine.
func TestAGuestIsJudgedAlikeOnArm64(t *testing.T) {
	verdicts := func(cpuinfo string) (all []string) {
		p := gb200
		p.Guest = true
		m := New(&p, 1)
		m.Put("proc/cpuinfo", cpuinfo)
		m.putAll("sys/class/dmi/id", map[string]string{"sys_vendor": "Microsoft Corporation", "product_name": "Virtual Machine"})
		_, out, _ := runIn(t, install(t, m), m, "check", "--format", "json", "--watch", "0s")
		var r struct{ Findings []record.Finding }
		if err := json.Unmarshal([]byte(out), &r); err != nil {
			t.Fatal(err)
		}
		for _, f := range r.Findings {
			all = append(all, f.ID+" "+string(f.Verdict))
		}
		return all
	}
	if x86, arm := verdicts("flags\t\t: fpu hypervisor"), verdicts("Features\t: fp asimd atomics"); !slices.Equal(x86, arm) {
		t.Errorf("with the flag: %q\non arm64: %q", x86, arm)
	}
}

func TestATrayWhoseCUDAFindsNoGPU(t *testing.T) {
	for _, hasRDMA := range []bool{true, false} {
		m := New(&gb200, 1)
		m.CUDA = append(m.CUDA, "FAKECUDA_FAIL=cuInit:1:100")
		if !hasRDMA {
			m.Remove("sys/class/infiniband")
		}
		_, out, _ := runIn(t, install(t, m), m, "check", "--format", "json", "--watch", "0s")
		if got := verdictsOf(problems(t, out), findingid.GPUCount); !slices.Equal(got, []string{"warn"}) {
			t.Errorf("with RDMA devices: %t: %q", hasRDMA, got)
		}
	}
}
