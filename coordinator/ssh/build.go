package ssh

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"

	"busbw/reports/base/textfmt"
)

//go:embed bootstrap.sh
var bootstrap string

const (
	programName = "busbw"
	// chunkBytes must arrive within the two minutes that bootstrap.sh waits: at 70 kB/s or more.
	chunkBytes = 8 << 20
	// maxCopies limits the copies that share this machine's link.
	maxCopies = 16
	// firstCopyLead is how long the others wait for the first copy, which serves all hosts with a shared home directory. One slow
	// link must not hold them up for longer.
	firstCopyLead = 10 * time.Second
)

// A build is the program and its tuner plugin, as the hosts get them.
type build struct {
	files  map[string]*os.File // by their names on a host
	script string

	copies    chan struct{} // a semaphore
	firstCopy sync.Once
	firstDone chan struct{}
}

// installedBuild returns the build that the hosts already have at path.
func installedBuild(path string) *build {
	return &build{script: scriptFor("run_installed", textfmt.ShellQuote(path))}
}

func scriptFor(function, arguments string) string {
	return fmt.Sprintf("%s%s %s %s; exit 1\n", bootstrap, function, WorkerVerb, arguments)
}

// openBuild opens the files to copy, and names the build by their contents. plugin may be "".
func openBuild(program, plugin string) (*build, error) {
	b := &build{files: map[string]*os.File{}, copies: make(chan struct{}, maxCopies), firstDone: make(chan struct{})}
	hash := sha256.New()
	programSize, err := b.add(programName, program, hash)
	var pluginSize int64
	if err == nil && plugin != "" {
		pluginSize, err = b.add(filepath.Base(plugin), plugin, hash)
	}
	if err != nil {
		b.close()
		return nil, fmt.Errorf("reading the program to copy: %w", err)
	}
	b.script = scriptFor("run_copy", fmt.Sprintf("build-%x %d %d %s %d",
		hash.Sum(nil)[:8], chunkBytes, programSize, textfmt.ShellQuote(filepath.Base(plugin)), pluginSize))
	return b, nil
}

func (b *build) add(name, path string, hash io.Writer) (size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return 0, err
	}
	b.files[name] = f
	return io.Copy(hash, f)
}

func (b *build) close() {
	for _, f := range b.files {
		f.Close()
	}
}

// chunk returns what a host asks for with "NAME OFFSET".
func (b *build) chunk(request string) (io.Reader, error) {
	name, number, _ := strings.Cut(request, " ")
	offset, err := strconv.ParseUint(number, 10, 32)
	if err != nil || b.files[name] == nil {
		return nil, fmt.Errorf("it asked for %.80q, which is no part of this build", request)
	}
	return io.NewSectionReader(b.files[name], int64(offset), chunkBytes), nil
}

// beginCopy waits for a host's turn to get a copy, and returns the function that ends it. It returns nil if the host should
// look again instead, which it does at least once unless it is the first.
func (b *build) beginCopy(ctx context.Context, hasLooked bool, announce func()) (end func()) {
	b.firstCopy.Do(func() {
		announce()
		end = sync.OnceFunc(func() { close(b.firstDone) })
		time.AfterFunc(firstCopyLead, end)
	})
	if end != nil {
		return end
	}
	if !hasLooked {
		select {
		case <-ctx.Done():
		case <-b.firstDone:
		}
		return nil
	}
	select {
	case b.copies <- struct{}{}:
		return func() { <-b.copies }
	case <-ctx.Done():
	case <-time.After(firstCopyLead):
	}
	return nil
}

// ownSystem returns what uname -sm prints where this build runs.
func ownSystem() string {
	switch runtime.GOARCH {
	case "amd64":
		return "Linux x86_64"
	case "arm64":
		return "Linux aarch64"
	}
	return "Linux " + runtime.GOARCH
}
