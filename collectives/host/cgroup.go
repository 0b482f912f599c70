package host

import (
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
)

// cgroupMount is where systemd and container runtimes mount the hierarchies. One of version 1 is in a directory with
// its controller's name.
const cgroupMount = "sys/fs/cgroup"

// A cgroup is the directory of a control group.
type cgroup struct {
	root fs.FS
	dir  string
	v1   bool // its files have the names of version 1
}

// cgroupsOf returns the process's cgroup for a controller such as "memory", and its ancestors, whose limits also apply.
// Some may not exist: a container without a cgroup namespace has its own cgroup mounted at the top.
func cgroupsOf(root fs.FS, controller string) (groups []cgroup) {
	text, _ := fs.ReadFile(root, "proc/self/cgroup") // a kernel without cgroups has no such file
	for line := range strings.Lines(string(text)) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":") // ID:CONTROLLERS:PATH, see cgroups(7)
		controllers, own, _ := strings.Cut(rest, ":")
		top, v1 := cgroupMount, controllers != ""
		if v1 {
			if !slices.Contains(strings.Split(controllers, ","), controller) {
				continue
			}
			top = path.Join(cgroupMount, controller)
		}
		for dir := path.Join(top, own); strings.HasPrefix(dir, top); dir = path.Dir(dir) {
			groups = append(groups, cgroup{root: root, dir: dir, v1: v1})
		}
	}
	return groups
}

// text returns the content of a file, or "" if it cannot be read.
func (c cgroup) text(name string) string {
	b, _ := fs.ReadFile(c.root, path.Join(c.dir, name))
	return strings.TrimSpace(string(b))
}

// number parses a file that contains one integer. ok is false if the file is missing or contains "max".
func (c cgroup) number(name string) (n int64, ok bool) {
	n, err := strconv.ParseInt(c.text(name), 10, 64)
	return n, err == nil
}

// counters parses a file with a name and an integer on each line.
func (c cgroup) counters(name string) map[string]int64 {
	all := map[string]int64{}
	for line := range strings.Lines(c.text(name)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			all[key] = n
		}
	}
	return all
}
