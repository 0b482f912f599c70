package ssh

import (
	"errors"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"busbw/coordinator/settings"
	"busbw/reports/base/sliceutil"
)

// connectionName is where sshd states the client's address and port, and then its own.
const connectionName = "SSH_CONNECTION"

// forwardedVariables returns the variables that choose libraries and GPUs. ssh activates no environment and loads no module.
// NCCL's variables travel with each job.
func forwardedVariables(ofDrivers map[string]string) map[string]string {
	set := map[string]string{}
	maps.Copy(set, ofDrivers)
	if library, _ := settings.PreloadedNCCL(); library != "" {
		set[settings.PreloadName] = library
	}
	for _, name := range []string{settings.LibraryPathName, "VIRTUAL_ENV", "CONDA_PREFIX", "PYTHONUSERBASE"} {
		if value := os.Getenv(name); value != "" {
			set[name] = value
		}
	}
	return set
}

// ownEnvironment returns the environment of the worker on the command's machine. NCCL's variables would be defaults of that
// node alone, and the user's login may have come through another network.
func ownEnvironment() []string {
	return slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return name == connectionName || settings.IsVariable(name)
	})
}

// Apply gives this process the order's variables, and its directory if this machine has it.
func (o Order) Apply() (err error) {
	if os.Chdir(o.Dir) != nil {
		_ = os.Chdir(os.Getenv("HOME")) // as mpirun does; a worker needs no directory
	}
	for name, value := range o.Env {
		if name == settings.LibraryPathName {
			// Here, another user may own the directory that an empty or relative entry stands for.
			dirs := sliceutil.Filter(filepath.SplitList(value+":"+os.Getenv(name)), filepath.IsAbs)
			value = strings.Join(sliceutil.Distinct(dirs), ":")
		}
		err = errors.Join(err, os.Setenv(name, value))
	}
	return err
}

// ReachedAddress returns the address at which ssh has reached this machine, or the zero value.
func ReachedAddress() netip.Addr {
	fields := strings.Fields(os.Getenv(connectionName))
	if len(fields) != 4 {
		return netip.Addr{}
	}
	addr, _ := netip.ParseAddr(fields[2])
	return addr.Unmap()
}
