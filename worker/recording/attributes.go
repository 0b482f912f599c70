package recording

import (
	"context"
	"io/fs"
	"path"
	"slices"
	"strconv"

	"busbw/rdma"
	"busbw/reports/hardware/naming"
)

// This file records attributes that no check reads today, because the next unknown layout may need one.

// AddAttributes records the RDMA devices, their ports, the network interfaces, and the PCI functions of both.
func (r *Recorder) AddAttributes(ctx context.Context) {
	r.addDirectories(ctx, "sys/class/infiniband/*", "sys/class/infiniband/*/ports/*", "sys/class/infiniband/*/ports/*/gids",
		"sys/class/net/*", "sys/class/net/*/bonding", "sys/class/net/*/bonding_slave",
		"sys/class/infiniband/*/device", "sys/class/net/*/device")
}

// AddCounters records the counters of ports and interfaces. Each may take a command to a NIC's firmware.
func (r *Recorder) AddCounters(ctx context.Context) {
	hcas, _ := rdma.Devices(r)                                     // without them, it is not known whose counters may be read
	for _, dir := range r.glob("sys/class/infiniband/*/ports/*") { // also the ports that hcas leaves out
		device := path.Base(path.Dir(path.Dir(dir)))
		port, err := strconv.Atoi(path.Base(dir))
		if err != nil || ctx.Err() != nil || r.IsFull() {
			continue
		}
		if i := slices.IndexFunc(hcas, func(h rdma.HCA) bool { return h.Name == device }); i >= 0 {
			_, _ = rdma.ReadCounters(r, hcas[i], port) // what cannot be read is absent
		} else if naming.IsPlaneDevice(device) {
			_, _ = rdma.ReadCounters(r, rdma.HCA{Name: device}, port)
		}
	}
	r.addDirectories(ctx, "sys/class/net/*/statistics")
}

func (r *Recorder) addDirectories(ctx context.Context, patterns ...string) {
	for _, dir := range r.glob(patterns...) {
		r.addDirectory(ctx, dir)
	}
}

func (r *Recorder) glob(patterns ...string) (names []string) {
	for _, pattern := range patterns {
		matches, _ := fs.Glob(r.root, pattern) // the patterns are valid
		names = append(names, matches...)
	}
	return names
}

// addDirectory records the names in a directory, the targets of its links, and the attributes that are always recorded.
func (r *Recorder) addDirectory(ctx context.Context, dir string) {
	if ctx.Err() != nil || r.IsFull() || r.trace(dir) == "" {
		return
	}
	entries, _ := fs.ReadDir(r.root, dir) // what cannot be read is absent
	for _, e := range entries {
		if ctx.Err() != nil {
			return
		}
		if at := r.trace(path.Join(dir, e.Name())); e.Type().IsRegular() && isAlwaysRecorded(at) {
			rdma.ReadAttr(r, dir, e.Name())
		}
	}
}
