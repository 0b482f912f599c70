package recording

import (
	"errors"
	"io/fs"
	"slices"
	"syscall"

	"busbw/rdma"
	"busbw/reports/base/textfmt"
)

// Refusals is what a machine did not allow. Unpacked files cannot show that.
type Refusals struct {
	Denied     []string          `json:"denied_devices,omitempty"` // they exist, but their mode or the device cgroup forbids their use
	Unreadable map[string]string `json:"unreadable,omitempty"`     // errors, by path
}

// CanUse implements rdma.DeviceFS.
func (r *Recorder) CanUse(name string) bool {
	exists, isUsable := r.trace(name) != "", rdma.CanUse(r.root, name)
	if exists && !isUsable {
		r.Denied = textfmt.AppendUnique(r.Denied, name)
	}
	return isUsable
}

func (r *Recorder) noteUnreadable(name string, err error) {
	isAbsent := errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
	if failure, ok := errors.AsType[*fs.PathError](err); ok && !isAbsent {
		r.Unreadable[name] = failure.Err.Error()
	}
}

// Replay returns a recording's files as a file system that refuses what the machine refused.
func (r Refusals) Replay(files fs.FS) fs.FS { return &replay{files: files, refusals: r} }

type replay struct {
	files    fs.FS
	refusals Refusals
}

// refusal returns the error that the machine gave for a path, or nil.
func (p *replay) refusal(name string) error {
	if why, isUnreadable := p.refusals.Unreadable[name]; isUnreadable {
		return &fs.PathError{Op: "open", Path: name, Err: errors.New(why)}
	}
	return nil
}

func (p *replay) Open(name string) (fs.File, error) {
	if err := p.refusal(name); err != nil {
		return nil, err
	}
	return p.files.Open(name)
}

func (p *replay) ReadDir(name string) ([]fs.DirEntry, error) {
	if err := p.refusal(name); err != nil {
		return nil, err
	}
	return fs.ReadDir(p.files, name)
}

func (p *replay) Stat(name string) (fs.FileInfo, error)  { return fs.Stat(p.files, name) }
func (p *replay) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(p.files, name) }
func (p *replay) ReadLink(name string) (string, error)   { return fs.ReadLink(p.files, name) }

// Replays implements rdma.ReplayFS.
func (p *replay) Replays() {}

// CanUse implements rdma.DeviceFS.
func (p *replay) CanUse(name string) bool {
	return !slices.Contains(p.refusals.Denied, name) && rdma.CanUse(p.files, name)
}
