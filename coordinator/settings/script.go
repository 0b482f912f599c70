package settings

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/record"
)

// Limits on one file.
const (
	maxNotes       = 50
	maxScriptBytes = 1 << 20
)

// AddFile adds the settings found in a list of variables, a job script, a launcher's command line or an MPIJob's
// YAML. Commands with different settings become separate variants, named after their line. The values of overrides
// take precedence. Variables that the text uses but does not set are resolved with lookup.
func (m *Matrix) AddFile(overrides Variant, file string, text []byte, lookup func(string) (string, bool)) error {
	r := newReading(lookup)
	all, err := r.read(string(text))
	if r.isAborted { // it may have checked an input such as ${1:-}, which the real job has
		r = newReading(lookup)
		r.hasInputs = true
		all, err = r.read(string(text))
	}
	if err == nil {
		err = r.checkReach(all, overrides.Env)
	}
	if err != nil {
		return err
	}
	notes := r.notes
	if len(all) > 1 {
		notes = append(notes, fmt.Sprintf("has %d different commands: each becomes a variant, named after its line", len(all)))
	}
	if len(all) == 0 {
		all = []command{{}}
		if !r.incomplete {
			notes = append(notes, "sets no NCCL variable")
		}
	}
	perLine := map[int]int{}
	for _, c := range all {
		named := Variant{Name: overrides.Name, Env: map[string]string{}}
		perLine[c.line]++
		if len(all) > 1 {
			named.Name += fmt.Sprintf(":%d", c.line)
		}
		if n := perLine[c.line]; n > 1 { // in a loop or a function
			named.Name += fmt.Sprintf(".%d", n)
		}
		for _, name := range slices.Sorted(maps.Keys(c.settings)) {
			v := c.settings[name]
			where := fmt.Sprintf("line %d: %s ", v.line, textfmt.Clean(name, maxName))
			if (IsPluginVariable(name) || name == connectionsName) && m.Engine != record.NCCLEngine {
				notes = append(notes, where+"is ignored: it applies only with --engine nccl")
				continue
			}
			if _, given := overrides.Env[name]; !given && isUndecided(v.value) {
				return fmt.Errorf("%s%s", where, r.explain(v.value))
			}
			if err := textio.CheckName(v.line, name, v.value); err != nil {
				return err
			}
			named.Env[name] = v.value
		}
		maps.Copy(named.Env, overrides.Env)
		m.Named = append(m.Named, named)
	}
	for _, n := range notes {
		n = textfmt.Clean(file, maxName) + " " + n
		m.notes = textfmt.AppendUnique(m.notes, n)
	}
	return nil
}

// ReadFile reads a settings file of at most 1 MiB.
func ReadFile(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() || info.Size() > maxScriptBytes {
		return nil, fmt.Errorf("%s is not a settings file: expected a regular file of at most 1 MiB", path)
	}
	return textio.ReadFile(path, maxScriptBytes)
}

// A reading holds what has been found in one file. All of its shells share it.
type reading struct {
	lookup      func(string) (string, bool)
	commands    []command
	causes      []cause
	causeIndex  map[cause]int
	assigned    variables // the last assignment of each setting; unset if only its line is known
	twice       error     // the first setting that got two values without export
	notes       []string
	noted       map[string]bool // subjects of the notes
	incomplete  bool            // other files may add settings
	isAborted   bool            // a script exits with an error before its job
	hasInputs   bool            // an unknown X in ${X:-} or ${X+x} is undecided, not unset
	hasPrograms bool            // the text starts some, unlike a list
	steps       int
	depth       int
	err         error // ends the reading
}

func newReading(lookup func(string) (string, bool)) *reading {
	return &reading{lookup: lookup, causeIndex: map[cause]int{}, assigned: variables{}, noted: map[string]bool{}}
}

var (
	// confLine matches values that nccl.conf takes whole but a shell would split.
	confLine      = lazyregexp.New(`(?m)^(NCCL_\w+)=([\w,^]*:?[\w,^]+(?:;\w+:[\w,^]+)+|AWS Libfabric)$`)
	shellShebang  = lazyregexp.New(`^#!.*sh\b`)
	pythonEnviron = lazyregexp.New(`(?m)^[ \t]*(?:os\.)?environ[\[.]`)
)

// read returns the commands of a text that start a job with settings, without duplicates.
func (r *reading) read(text string) (jobs []command, err error) {
	defer func() {
		if p := recover(); p != nil { // the libraries panic on some syntax that they do not support
			err = fmt.Errorf("unsupported syntax (%v): list the variables as NAME=VALUE", p)
		}
	}()
	s := newShell(r, variables{}, lineRange{first: 1, last: strings.Count(text, "\n") + 1})
	isScript := shellShebang.MatchString(text)
	switch python := pythonEnviron.FindIndex([]byte(text)); {
	case isScript:
		jobs = s.readScript(text, false)
	case isYAML(text):
		jobs = s.readYAML(text)
	case python != nil:
		r.fail(1+strings.Count(text[:python[0]], "\n"), "busbw does not read Python: list the variables as NAME=VALUE")
	default:
		jobs = s.readScript(confLine.ReplaceAllString(text, `$1="$2"`), true)
	}
	if r.err != nil {
		return nil, r.err
	}
	jobs = distinctJobs(jobs)
	if len(jobs) > maxVariants {
		return nil, fmt.Errorf("more than %d different commands", maxVariants)
	}
	return jobs, nil
}

// checkReach refuses a script in which the last value of a setting reaches none of the jobs: busbw may have taken the job's
// command for a utility. The user's own values need no check. In a text without programs, it only adds a note.
func (r *reading) checkReach(jobs []command, overrides map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(r.assigned)) {
		last := r.assigned[name]
		hasIt := func(c command) bool {
			v := c.settings[name]
			return v.line > 0 && (last.unset || v.value == last.value || isUndecided(v.value)) // AddFile explains an undecided one
		}
		switch _, isOverridden := overrides[name]; {
		case isOverridden, slices.ContainsFunc(jobs, hasIt):
		case r.hasPrograms:
			r.failUncertain(last.line, "this value of "+textfmt.Clean(name, maxName)+" reaches no command that busbw knows as a job")
		default:
			r.note(last.line, name, "is ignored: it is not in the environment of the job's command")
		}
	}
	return r.err
}

// readScript returns the jobs of a script. Without a known kind of program, what it leaves behind counts too. If it
// may be a plain list, that includes the variables that it does not export.
func (s *shell) readScript(text string, mayBeList bool) []command {
	end := s.runScript(text)
	if end == nil || slices.ContainsFunc(s.commands, func(c command) bool { return c.kind > otherProgram }) {
		return likeliestJobs(s.commands)
	}
	env := end.vars.exported()
	if mayBeList {
		for name, v := range end.vars {
			v.exported = true
			env[name] = v
		}
		if s.err == nil {
			s.err = s.twice // a shell keeps the last value, and nccl.conf the first
		}
	}
	s.line = s.lines.last
	kind := lastResort
	for _, c := range s.commands {
		if len(c.settings) > 0 {
			kind = max(kind, c.kind)
		}
	}
	s.record(kind, env)
	return likeliestJobs(s.commands)
}

// fail ends the reading.
func (r *reading) fail(line int, format string, a ...any) {
	if r.err == nil {
		r.err = fmt.Errorf("line %d: %s", line, fmt.Sprintf(format, a...))
	}
}

// failUncertain refuses a script in which bash may give the job other settings than busbw would find.
func (r *reading) failUncertain(line int, what string) {
	r.fail(line, "%s: give the job's NCCL log with --workload instead, or list its variables as NAME=VALUE", what)
}

// failUnassigned refuses a setting that is written like NAME = VALUE, which neither a shell nor NCCL applies.
func (r *reading) failUnassigned(line int, name string) {
	r.fail(line, "%s is not assigned: write NAME=VALUE without blanks", textfmt.Clean(name, maxName))
}

// excerpt returns a part of a script for a message. It redacts first, because a cut text no longer shows where a secret ends.
func excerpt(text string) string { return textfmt.Clean(record.RedactText(text, nil), maxName) }

// givenTwice describes a setting with two values.
func givenTwice(name, first, second string) string {
	shown := func(value string) string { return textfmt.Clean(record.RedactValue(name, value), maxName) }
	return fmt.Sprintf("%s is given twice, as %q and %q", textfmt.Clean(name, maxName), shown(first), shown(second))
}

// note adds a remark, unless its subject has one.
func (r *reading) note(line int, subject, remark string) {
	if !r.noted[subject] && len(r.notes) < maxNotes {
		r.noted[subject] = true
		r.notes = append(r.notes, fmt.Sprintf("line %d: %s %s", line, excerpt(subject), remark))
	}
}

// noteUnread remarks that something which busbw does not read may hold settings.
func (r *reading) noteUnread(line int, subject string) {
	r.incomplete = true
	r.note(line, subject, "is assumed to set nothing: busbw reads no other files, and runs no commands")
}

// noteAssignment keeps track of a setting, or remarks on a variable that only resembles one.
func (r *reading) noteAssignment(name string, v variable) {
	switch advice := libraryAdvice(name, v.value); {
	case slices.Contains(Reserved, name):
		r.note(v.line, name, "is ignored: busbw sets it itself")
	case isSetting(name):
		r.assigned[name] = v
	case strings.HasPrefix(name, "NCCL_") && v.exported:
		r.note(v.line, name, "is ignored: NCCL does not read it")
	case advice != "":
		r.note(v.line, name, "is ignored: "+advice)
	}
}

// libraryAdvice says how to sweep the libraries that a script's variable selects, or returns "" if they do not concern NCCL.
// The name of a directory need not show whether it holds NCCL or a plugin, and LD_LIBRARY_PATH serves both.
func libraryAdvice(name, value string) string {
	value = strings.ToLower(value)
	switch {
	case name == "LD_PRELOAD" && strings.Contains(value, "libnccl.so"):
		return "choose the NCCL library with --library, or with library: in a matrix"
	case (name == "LD_PRELOAD" || name == LibraryPathName) && ncclLibraries.MatchString(value):
		return "to load a plugin or NCCL from its directories, add --env " + LibraryPathName + "=DIR:DIR, or set it in a matrix"
	}
	return ""
}

var ncclLibraries = lazyregexp.New(`nccl|libfabric|aws.ofi`)

var (
	// foreignName matches variables that scripts, builds and PyTorch use but NCCL does not read.
	foreignName = lazyregexp.New(`^NCCL_(?:TIMEOUT|BLOCKING_WAIT|ASYNC_ERROR_HANDLING|AVOID_RECORD_STREAMS|(?:\w+_)?TESTS?(?:_\w+)?|` +
		`(?:\w+_)?(?:HOME|ROOT|DIR|VERSION|ARGS|OPTS|EXE|CONTAINER|IMAGE)|ENV|\w*[a-z]\w*)$`)
	foreignPluginName = lazyregexp.New(`^(?:FI|OFI_NCCL|UCX|SHARP)_(?:ARGS|OPTS|ENV)$`)
)

// isSetting reports whether a sweep takes a variable from a file.
func isSetting(name string) bool {
	if IsPluginVariable(name) {
		return IsVariable(name) && variableSyntax.MatchString(name) && !foreignPluginName.MatchString(name)
	}
	return name == connectionsName ||
		isOfNCCL(name) && isShellName(name) && !foreignName.MatchString(name) && !slices.Contains(Reserved, name)
}
