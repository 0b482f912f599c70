package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/settings"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/worker/nccl/tuner"
)

// TrustedDirs limits the files that a job's variables may name: those that the worker's own environment names in the
// same variable, and those in the listed directories. The zero value allows all files.
type TrustedDirs struct {
	enabled bool
	dirs    []string
}

// noDirs is the value of --trusted-dirs that lists no directory.
const noDirs = "none"

// ServiceDirs are the directories that the systemd unit and the Kubernetes manifests trust.
const ServiceDirs = "/usr/lib/busbw,/etc/busbw/nccl"

// defaultTrustedDirs returns ServiceDirs, and the directory of the tuner plugin if there is one.
func defaultTrustedDirs(plugin string, hasPlugin bool) TrustedDirs {
	t := TrustedDirs{enabled: true, dirs: strings.Split(ServiceDirs, ",")}
	if dir := filepath.Dir(plugin); hasPlugin && !slices.Contains(t.dirs, dir) {
		t.dirs = append(t.dirs, dir)
	}
	return t
}

// ParseTrustedDirs parses a comma-separated list of absolute directories, or "none". The empty text means the default.
func ParseTrustedDirs(list string) (TrustedDirs, error) {
	t := TrustedDirs{enabled: true}
	switch list {
	case "":
		return defaultTrustedDirs(tuner.Installed()), nil
	case noDirs:
		return t, nil
	}
	for dir := range strings.SplitSeq(list, ",") {
		dir = strings.TrimSpace(dir)
		if !filepath.IsAbs(dir) || strings.Contains(dir, ":") {
			return TrustedDirs{}, fmt.Errorf("expected absolute directories separated by commas, or %s", noDirs)
		}
		t.dirs = append(t.dirs, filepath.Clean(dir))
	}
	return t, nil
}

// String returns the list as --trusted-dirs takes it.
func (t TrustedDirs) String() string {
	if t.enabled && len(t.dirs) == 0 {
		return noDirs
	}
	return strings.Join(t.dirs, ",")
}

// workDir returns the working directory of runners, or "" for the worker's. A variable that busbw does not know may
// name a file by a single word. Nobody can create a file in this directory, not even root.
func (t TrustedDirs) workDir() string {
	if t.enabled {
		return "/proc/self/task"
	}
	return ""
}

// restrict checks a job's variables. It replaces each path by the one that it resolves to, so that the runner opens
// what was checked. own is the worker's environment.
func (t TrustedDirs) restrict(job, own map[string]string) error {
	if !t.enabled {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(job)) {
		value := job[name]
		if !settings.IsPassed(name) || value == "" || value == own[name] {
			continue
		}
		resolved, err := t.resolve(name, value)
		if err != nil {
			return fmt.Errorf("%s=%s is refused: %w; this worker has --trusted-dirs %s (BUSBW_TRUSTED_DIRS, trusted-dirs in worker.yaml)",
				textfmt.Clean(name, 64), textfmt.Clean(record.RedactValue(name, value), 300), err, t)
		}
		job[name] = resolved
	}
	return nil
}

// What the name of a variable says about its value. The sources are NCCL 2.30 (src/debug.cc, graph/xml.cc,
// misc/param.cc, misc/ibvsymbols.cc, plugin/plugin_open.cc, plugins/) and UCX's global_opts.c.
var (
	pluginVariable = lazyregexp.New(`^NCCL_([A-Z]+)_PLUGIN$`)
	inputVariable  = lazyregexp.New(`^NCCL_(?:CONF_FILE|TOPO_FILE|GRAPH_FILE|IBVERBS_LIB|\w+_CONFIG_(?:FILE|PATH))$`)
	outputVariable = lazyregexp.New(`^(?:NCCL_(?:DEBUG|TOPO_DUMP|GRAPH_DUMP)_FILE|UCX_LOG_FILE)$`)
	dirsVariable   = lazyregexp.New(`^(?:LD_LIBRARY_PATH|FI_PROVIDER_PATH|UCX_(?:MODULE|CONFIG)_DIR)$`)
	// otherFileVariable may name a file or a program, which may be read, written or run.
	otherFileVariable = lazyregexp.New(
		`(?i)(?:FILES?|FILE_?NAME|PATHS?|DIRS?|DIRECTORY|LIBS?|LIBRARY|PLUGINS?|PRELOAD|DEST|LOCATION|OUTPUT|COMMAND|CMD|SCRIPT|MAIL_TO)$`)
	// countSetting is a number of things, although its name may end like that of a file: UCX_IB_NUM_PATHS=2.
	countSetting = lazyregexp.New(`^\w+_NUM_PATHS=(?:\d+|auto)$`)
	// fileValue is a path, a library, or one of UCX's destinations.
	fileValue = lazyregexp.New(`/|\.\.$|\.so\b|file:`)
	rateValue = lazyregexp.New(`^[\d.]+[KMGT]?[bB]/s$`)
)

// Why a value is refused.
var (
	errUntrusted = errors.New("a job may name only files in the trusted directories; put it there, or set the variable for the worker")
	errOwnOnly   = errors.New("it may name a file or a program, so only the worker's environment can set it")
	errNotLog    = errors.New("a job may write only files named *" + logSuffix + " in the trusted directories")
	errIsLog     = errors.New("jobs may write files named *" + logSuffix + ", so none is read or loaded")
)

// logSuffix separates the files that jobs write from those that they read. Otherwise one job could overwrite a plugin,
// or write the nccl.conf of the next.
const logSuffix = ".log"

// resolve returns the value that the runner gets for a variable.
func (t TrustedDirs) resolve(name, value string) (string, error) {
	plugin := pluginVariable.FindStringSubmatch(name)
	switch {
	case strings.ContainsFunc(value, unicode.IsControl):
		return "", errors.New("it has control characters")
	case value == os.DevNull && (name == ncclenv.ConfFileName || outputVariable.MatchString(name)):
		return value, nil
	case plugin != nil && strings.EqualFold(value, "none"):
		return value, nil
	case plugin != nil:
		return resolveList(value, ",", func(v string) (string, error) { return t.plugin(strings.ToLower(plugin[1]), v) })
	case name == settings.LibraryName:
		return t.input(settings.LibraryFile(value))
	case inputVariable.MatchString(name):
		return t.input(value)
	case outputVariable.MatchString(name):
		return t.output(value)
	case dirsVariable.MatchString(name):
		return resolveList(value, ":", t.inside)
	case countSetting.MatchString(name + "=" + value):
		return value, nil
	case otherFileVariable.MatchString(name), fileValue.MatchString(value) && !isSubnetOrRate(value):
		return "", errOwnOnly
	}
	return value, nil
}

func resolveList(list, separator string, resolve func(string) (string, error)) (_ string, err error) {
	items := strings.Split(list, separator)
	for i := range items {
		if items[i], err = resolve(items[i]); err != nil {
			return "", err
		}
	}
	return strings.Join(items, separator), nil
}

// isSubnetOrRate reports whether a value with a slash is like 10.0.0.0/8 or 2200MB/s.
func isSubnetOrRate(value string) bool {
	for item := range strings.SplitSeq(value, ",") {
		if _, err := netip.ParsePrefix(item); err != nil && !rateValue.MatchString(item) {
			return false
		}
	}
	return true
}

// plugin resolves a plugin of a kind such as "net". NCCL would search all library directories for a name without a
// slash, as it is and as libnccl-KIND-NAME.so. Here only the trusted ones are searched.
func (t TrustedDirs) plugin(kind, name string) (string, error) {
	if strings.Contains(name, "/") {
		return t.input(name)
	}
	for _, file := range []string{name, "libnccl-" + kind + "-" + name + ".so"} {
		for _, dir := range t.dirs {
			if path, err := t.input(filepath.Join(dir, file)); err == nil {
				return path, nil
			}
		}
	}
	return "", errUntrusted
}

// input resolves a file that is read or loaded.
func (t TrustedDirs) input(path string) (string, error) {
	path, err := t.inside(path)
	if err != nil {
		return "", err
	}
	if strings.HasSuffix(path, logSuffix) {
		return "", errIsLog
	}
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return "", errors.New("it is not a regular file")
	}
	return path, nil
}

// placeholder is replaced in the name of an output file, as %h is by the host name.
var placeholder = lazyregexp.New(`%.`)

// output resolves a file that is written. Only its last element may have placeholders.
func (t TrustedDirs) output(path string) (string, error) {
	dir, base := filepath.Split(path)
	pattern := placeholder.ReplaceAllString(base, "*")
	dir, err := t.inside(dir)
	if err != nil || !strings.HasSuffix(pattern, logSuffix) || strings.ContainsAny(base, `*?[\`) {
		return "", errNotLog
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return "", err
	}
	for _, e := range entries {
		if matches, _ := filepath.Match(pattern, e.Name()); matches && !e.Type().IsRegular() {
			return "", fmt.Errorf("%s is not a regular file", e.Name())
		}
	}
	return checkLength(filepath.Join(dir, base))
}

// inside returns an absolute path with its symbolic links resolved, if that is in a trusted directory. The error does
// not reveal whether a file outside them exists.
func (t TrustedDirs) inside(path string) (string, error) {
	if !filepath.IsAbs(path) || slices.Contains(strings.Split(path, "/"), "..") {
		return "", errUntrusted
	}
	resolved, err := filepath.EvalSymlinks(path)
	for _, dir := range t.dirs {
		if errors.Is(err, fs.ErrNotExist) && isBelow(path, dir) {
			return "", errors.New("it does not exist on this node")
		}
		dir, missing := filepath.EvalSymlinks(dir)
		if err != nil || missing != nil || !isBelow(resolved, dir) {
			continue
		}
		if strings.ContainsAny(resolved, ",:;$%") { // separators of lists, and what the loader or NCCL expands
			return "", errors.New("its path has one of the characters , : ; $ %")
		}
		return checkLength(resolved)
	}
	return "", errUntrusted
}

// maxPathLen is the length at which NCCL cuts the path of a plugin (MAX_STR_LEN). The rest would name another file.
const maxPathLen = 254

func checkLength(path string) (string, error) {
	if len(path) > maxPathLen {
		return "", fmt.Errorf("its path has more than %d bytes", maxPathLen)
	}
	return path, nil
}

// isBelow reports whether path is dir or is in it.
func isBelow(path, dir string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}
