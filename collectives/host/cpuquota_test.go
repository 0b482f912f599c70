package host

import (
	"strings"
	"testing"
	"testing/fstest"
)

func TestCPUQuota(t *testing.T) {
	const v1, v2 = "3:cpuset:/x\n2:cpu,cpuacct:/a/b\n0::/\n", "0::/a/b\n"
	for name, c := range map[string]struct {
		cgroup string
		files  string // below the mount: "NAME=TEXT;…"
		want   float64
	}{
		"no cgroups":               {"", "", 0},
		"no quota":                 {v2, "a/b/cpu.max=max 100000", 0},
		"its own":                  {v2, "a/b/cpu.max=150000 100000;a/cpu.max=400000 100000", 1.5},
		"a lower one of a parent":  {v2, "a/b/cpu.max=800000 100000;a/cpu.max=100000 50000", 2},
		"only that of a parent":    {v2, "a/b/cpu.max=max 100000;a/cpu.max=300000 100000", 3},
		"only that of a child":     {v2, "a/b/cpu.max=300000 100000;a/cpu.max=max 100000", 3},
		"that of a sibling":        {v2, "a/c/cpu.max=100000 100000", 0},
		"a container":              {"0::/\n", "cpu.max=50000 100000", 0.5},
		"no period":                {v2, "a/b/cpu.max=100000", 0},
		"version 1 without":        {v1, "cpu/a/b/cpu.cfs_quota_us=-1;cpu/a/b/cpu.cfs_period_us=100000", 0},
		"version 1, of a parent":   {v1, "cpu/a/cpu.cfs_quota_us=125000;cpu/a/cpu.cfs_period_us=50000", 2.5},
		"version 1 in a container": {v1, "cpu/cpu.cfs_quota_us=400000;cpu/cpu.cfs_period_us=100000", 4},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.cgroup)}}
		for file := range strings.SplitSeq(c.files, ";") {
			if path, text, ok := strings.Cut(file, "="); ok {
				root["sys/fs/cgroup/"+path] = &fstest.MapFile{Data: []byte(text + "\n")}
			}
		}
		if got := CPUQuota(root); got != c.want {
			t.Errorf("%s: %g CPUs, expected %g", name, got, c.want)
		}
	}
}
