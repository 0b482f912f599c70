package recording

import (
	"context"
	"io/fs"
	"path"
	"slices"
	"strings"

	"busbw/rdma"
)

// This file records attributes that no check reads today, because the next unknown layout may need one.

// AddAttributes records the plain attributes of the RDMA devices, their ports, and the network interfaces.
func (r *Recorder) AddAttributes(ctx context.Context) {
	r.addDirectories(ctx, "sys/class/infiniband/*", "sys/class/infiniband/*/ports/*", "sys/class/infiniband/*/ports/*/gids",
		"sys/class/net/*", "sys/class/net/*/bonding", "sys/class/net/*/bonding_slave")
	// Many other attributes of a PCI function access the device.
	identity := []string{"revision", "subsystem_vendor", "subsystem_device", "sriov_numvfs", "sriov_totalvfs", "driver", "physfn"}
	for _, dir := range r.glob("sys/class/infiniband/*/device", "sys/class/net/*/device") {
		r.addFiles(ctx, dir, func(name string) bool { return slices.Contains(identity, name) || strings.HasPrefix(name, "virtfn") })
	}
}

// AddCounters records the counters of all ports and interfaces. Each may take a command to a NIC's firmware.
func (r *Recorder) AddCounters(ctx context.Context) {
	r.addDirectories(ctx, "sys/class/infiniband/*/ports/*/counters", "sys/class/infiniband/*/ports/*/hw_counters",
		"sys/class/net/*/statistics")
}

func (r *Recorder) addDirectories(ctx context.Context, patterns ...string) {
	for _, dir := range r.glob(patterns...) {
		r.addFiles(ctx, dir, isPlain)
	}
}

func (r *Recorder) glob(patterns ...string) (names []string) {
	for _, pattern := range patterns {
		matches, _ := fs.Glob(r.root, pattern) // the patterns are valid
		names = append(names, matches...)
	}
	return names
}

// isPlain reports whether an attribute is neither a window into a device, which can block, nor an administrator's free text.
func isPlain(name string) bool {
	return !slices.Contains([]string{"vpd", "rom", "config", "ifalias"}, name) && !strings.HasPrefix(name, "resource")
}

// addFiles records the selected links of a directory, and its selected files that every user may read.
func (r *Recorder) addFiles(ctx context.Context, dir string, isSelected func(name string) bool) {
	if ctx.Err() != nil || r.IsFull() || r.trace(dir) == "" {
		return
	}
	entries, _ := fs.ReadDir(r.root, dir) // what cannot be read is absent
	for _, e := range entries {
		_, isRead := r.contents[path.Join(r.trace(dir), e.Name())]
		if isRead || !isSelected(e.Name()) || ctx.Err() != nil {
			continue
		}
		switch info, err := e.Info(); {
		case err != nil:
		case info.Mode()&fs.ModeSymlink != 0:
			r.trace(path.Join(dir, e.Name()))
		case info.Mode().IsRegular() && info.Mode()&0o004 != 0:
			rdma.ReadAttr(r, dir, e.Name())
		}
	}
}
