package check

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestCPUQuotaAgainstTheRanks(t *testing.T) {
	const (
		cgroups = "proc/self/cgroup: 0::/pod/worker\nsys/fs/cgroup/pod/worker/cpu.max: max 100000\nproc/self/status: Cpus_allowed_list: 0-5\n"
		gpus    = "gpu {\"vendor\": \"nvidia\"}\ngpu {\"vendor\": \"nvidia\"}\n"
		nic     = "sys/class/infiniband/mlx5_0/fw_ver: 1\n"
	)
	quota := func(percent string) string { return cgroups + "sys/fs/cgroup/pod/cpu.max: " + percent + "000 100000\n" }
	for name, c := range map[string]struct {
		machine string
		ranks   int
		verdict record.Verdict
		want    string
	}{
		"a copy without cgroups":      {gpus, 0, record.NA, ""},
		"no quota":                    {cgroups + gpus, 0, record.Pass, ""},
		"one CPU for each GPU":        {quota("200") + gpus, 0, record.Pass, "2 CPUs for 2 ranks"},
		"less":                        {quota("199") + gpus, 0, record.Warn, "2 CPUs for 2 ranks"},
		"with NCCL's proxies":         {quota("400") + gpus + nic, 0, record.Pass, "4 CPUs for 2 ranks"},
		"less than that":              {quota("399") + gpus + nic, 0, record.Warn, "4 CPUs for 2 ranks"},
		"one rank for each CPU":       {quota("500") + nic, 0, record.Warn, "6 CPUs for 6 ranks"},
		"a worker with its own ranks": {quota("500") + gpus, 5, record.Pass, "5 CPUs for 5 ranks"},
	} {
		f := checkCPUQuota(takeSnapshot(parseMachine(t, c.machine), Options{Ranks: c.ranks}))[0]
		if f.Verdict != c.verdict || !strings.HasPrefix(f.Want, c.want) || (f.Remedy != "") != (c.verdict == record.Warn) {
			t.Errorf("%s: %+v", name, f)
		}
	}
}

func TestSizeOfSharedMemory(t *testing.T) {
	for size, want := range map[string]string{"134217728k": "128 GiB", "131961300k": "128868 MiB", "64m": "64 MiB"} {
		machine := "gpu {\"vendor\": \"nvidia\"}\nproc/self/mounts: none /dev/shm tmpfs rw,size=" + size + " 0 0\n"
		if f := checkShm(takeSnapshot(parseMachine(t, machine), Options{}))[0]; f.Got != want {
			t.Errorf("%s: %+v", size, f)
		}
	}
}
