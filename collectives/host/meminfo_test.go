package host

import (
	"testing"
	"testing/fstest"
)

func TestMemoryAvailable(t *testing.T) {
	file := func(s string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(s)} }
	root := fstest.MapFS{
		"proc/meminfo":                      file("MemTotal:  1000 kB\nMemAvailable:  800 kB\n"),
		"proc/self/cgroup":                  file("1:cpu:/x\n0::/a/b\n"),
		"sys/fs/cgroup/a/b/memory.max":      file("max\n"),
		"sys/fs/cgroup/a/b/memory.current":  file("5\n"),
		"sys/fs/cgroup/a/memory.max":        file("300000\n"),
		"sys/fs/cgroup/a/memory.current":    file("100000\n"),
		"sys/fs/cgroup/unrelated/something": file(""),
	}
	if n, err := memoryAvailable(root); err != nil || n != 200000 {
		t.Errorf("%d, %v; want what the cgroup above leaves", n, err)
	}
	delete(root, "sys/fs/cgroup/a/memory.max")
	if n, err := memoryAvailable(root); err != nil || n != 800<<10 {
		t.Errorf("%d, %v; want MemAvailable", n, err)
	}
	root["proc/meminfo"] = file("MemTotal: 1000 kB\n")
	if n, err := memoryAvailable(root); err == nil {
		t.Errorf("no MemAvailable gave %d", n)
	}
}

// In each case, the cgroup has used 90 000 of its 100 000 bytes, and the machine has 819 200 left.
func TestPageCacheOfACgroupIsFree(t *testing.T) {
	const (
		statV2 = "anon 9000\nfile 81000\nshmem 8000\nfile_dirty 300\nfile_writeback 40\ninactive_file 50000\nactive_file 21000\n"
		statV1 = "cache 7\ndirty 1\ninactive_file 4\nactive_file 3\ntotal_cache 81000\ntotal_shmem 8000\ntotal_dirty 300\n" +
			"total_writeback 40\ntotal_inactive_file 50000\ntotal_active_file 21000\n"
		withCache = 10000 + 50000 + 21000 - 300 - 40
		machine   = 800 << 10
	)
	type files struct{ limit, usage string }
	v1, v2 := files{"memory.limit_in_bytes", "memory.usage_in_bytes"}, files{"memory.max", "memory.current"}
	for _, c := range []struct {
		name, membership, dir string
		files                 files
		limit, stat           string
		want                  int64
	}{
		{"a container", "0::/", "", v2, "100000", statV2, withCache},
		{"a task of a job", "0::/job/task", "/job", v2, "100000", statV2, withCache},
		{"no statistics", "0::/", "", v2, "100000", "", 10000},
		{"only shared memory", "0::/", "", v2, "100000", "file 81000\nshmem 81000\n", 10000},
		{"more cache than usage", "0::/", "", v2, "100000", "inactive_file 95000\n", 100000},
		{"more dirty pages than cache", "0::/", "", v2, "100000", "inactive_file 5\nfile_dirty 700\n", 10000},
		{"a lowered limit", "0::/", "", v2, "1000", statV2, 0},
		{"no limit", "0::/", "", v2, "max", statV2, machine},
		{"v1, a task of a job", "5:cpu:/other\n4:memory:/job/task\n0::/", "/memory/job", v1, "100000", statV1, withCache},
		{"v1, a container", "4:hugetlb,memory:/docker/a:b", "/memory", v1, "100000", statV1, withCache},
		{"v1, no limit", "4:memory:/", "/memory", v1, "9223372036854771712", statV1, machine},
		{"v1, the path of another controller", "5:cpu:/job\n4:memory:/", "/memory/job", v1, "100000", statV1, machine},
	} {
		dir := "sys/fs/cgroup" + c.dir + "/"
		root := fstest.MapFS{
			"proc/meminfo":      {Data: []byte("MemAvailable: 800 kB\n")},
			"proc/self/cgroup":  {Data: []byte(c.membership + "\n")},
			dir + c.files.limit: {Data: []byte(c.limit + "\n")},
			dir + c.files.usage: {Data: []byte("90000\n")},
			dir + "memory.stat": {Data: []byte(c.stat)},
		}
		if got, err := memoryAvailable(root); err != nil || got != c.want {
			t.Errorf("%s: %d bytes, %v; want %d", c.name, got, err, c.want)
		}
	}
}
