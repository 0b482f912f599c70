package settings

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"busbw/reports/lazyregexp"
	"busbw/reports/record"
	"busbw/reports/textfmt"
	"busbw/reports/textio"
)

// Limits on one file.
const (
	maxLines       = 1000 // each of variables, commands and branches
	maxNotes       = 50
	maxScriptBytes = 1 << 20
)

// AddFile adds the settings found in a list of variables, a job script, a launcher's command line or an MPIJob's
// YAML. Commands with different settings become separate variants, named after their line. The values of overrides
// take precedence. Variables that the text uses but does not set are resolved with lookup.
func (m *Matrix) AddFile(overrides Variant, file string, text []byte, lookup func(string) (string, bool)) error {
	all, found, err := parseCommands(string(text), lookup)
	if err != nil {
		return err
	}
	notes := found.lines
	if len(all) > 1 {
		notes = append(notes, fmt.Sprintf("has %d different commands: each becomes a variant, named after its line", len(all)))
	}
	if len(all) == 0 {
		all = []command{{}}
		if !found.external {
			notes = append(notes, "sets no NCCL variable")
		}
	}
	for _, c := range all {
		named := Variant{Name: overrides.Name, Env: map[string]string{}}
		if len(all) > 1 {
			named.Name += fmt.Sprintf(":%d", c.line)
		}
		for _, name := range slices.Sorted(maps.Keys(c.vars)) {
			v := c.vars[name]
			where := fmt.Sprintf("line %d: %s ", v.line, textfmt.Clean(name, maxName))
			if (IsPluginVariable(name) || name == connectionsName) && m.Engine != record.NCCLEngine {
				notes = append(notes, where+"is ignored: it applies only with --engine nccl")
				continue
			}
			if _, given := overrides.Env[name]; !given && v.doubt.kind != known {
				return errors.New(where + v.doubt.text())
			}
			named.Env[name] = v.value
			if v.conditional {
				notes = append(notes, where+"is used, although it is set under a condition")
			}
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

// parseCommands returns the commands of a text that have settings, without duplicates.
func parseCommands(text string, lookup func(string) (string, bool)) (all []command, notes scriptNotes, err error) {
	var s *script
	own := findLocalNames(text)
	text = confLine.ReplaceAllString(text, `$1="$2"`)
	for _, st := range append(splitStatements(text), statement{text: "---"}) {
		if s == nil {
			s = &script{lookup: lookup, localNames: own, vars: variables{}, container: variables{}, notes: notes}
		}
		if st.text != "---" {
			s.line = st.line
			if err := s.parseStatement(st.text); err != nil {
				return nil, notes, fmt.Errorf("line %d: %w", st.line, err)
			}
			if max(len(s.commands), len(s.vars), s.branches) > maxLines {
				return nil, notes, fmt.Errorf("more than %d commands, variables or branches", maxLines)
			}
			continue
		}
		for _, c := range s.finish() {
			if len(c.vars) > 0 && !slices.ContainsFunc(all,
				func(o command) bool { return len(o.vars) == len(c.vars) && o.vars.subsetOf(c.vars) }) {
				all = append(all, c)
			}
		}
		if len(all) > maxVariants {
			return nil, notes, fmt.Errorf("more than %d different commands", maxVariants)
		}
		s, notes = nil, s.notes
	}
	return all, notes, nil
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

var (
	launcher          = lazyregexp.New(`(?:^|[\s"'])(?:[^\s=]*/)?(?:mpirun|mpiexec|srun|torchrun|deepspeed)(?:$|[\s"'])`)
	program           = lazyregexp.New(`(?:^|\s)(?:[^\s=]*_perf|python[\d.]*|torchrun|\./\S+)(?:$|\s)`)
	benchmark         = lazyregexp.New(`^[^\s=]*_perf\s+-`)
	option            = lazyregexp.New(`^["']?-`)
	printCommand      = lazyregexp.New(`^(?:echo|printf|log\w*|grep|sed)\s`)
	defaultAssignment = lazyregexp.New(`^:\s+"?(\$\{(\w+):?=.*\})"?$`)
	yamlValue         = lazyregexp.New(`^(?:value:|\{|(?:NCCL|FI|OFI_NCCL|UCX|SHARP)_\w+:|` + connectionsName + `:)`)
	externalSource    = lazyregexp.New(`^envFrom:|\{\{.*\b(?:range|toYaml|include)\b.*(?:[Ee]nv|ENV)|^(?:source|\.) +\S*(?:nccl|NCCL)[^/\s]*$`)
	// confLine matches values that nccl.conf takes whole but a shell would split.
	confLine = lazyregexp.New(`(?m)^(NCCL_\w+)=([\w,^]*:?[\w,^]+(?:;\w+:[\w,^]+)+|AWS Libfabric)$`)
)

// A command is a launcher invocation and its settings.
type command struct {
	line      int
	vars      variables
	confirmed bool // it has its own settings or runs a known program, unlike "srun hostname"
}

// A script holds the parser's state while it scans a job script.
type script struct {
	lookup       func(string) (string, bool)
	localNames   map[string]bool // see findLocalNames
	words        textio.Settings
	line         int
	vars         variables // shell variables
	container    variables // YAML variables, which apply to commands both above and below
	conditionals []conditional
	branches     int
	commands     []command
	inCommand    bool // options on the following lines belong to the last command
	pending      bool // a variable was set after the last command
	notes        scriptNotes
}

// scriptNotes holds the remarks on a whole file.
type scriptNotes struct {
	lines    []string
	external bool // it takes settings from another file or from a template's values
}

func (s *script) note(format string, a ...any) {
	if len(s.notes.lines) < maxNotes {
		s.notes.lines = append(s.notes.lines, fmt.Sprintf("line %d: ", s.line)+fmt.Sprintf(format, a...))
	}
}

// parseStatement applies one statement.
func (s *script) parseStatement(text string) error {
	first, rest, _ := strings.Cut(text, " ")
	switch first {
	case "if", "elif", "else", "fi", "case", ";;", "esac":
		s.branch(first)
		s.branches++
		text, s.inCommand = rest, false
	case "then", "do":
		text = rest
	case pythonComputed, pythonNested:
		s.assignFromPython(first, rest)
		return nil
	case "for":
		name, _, _ := strings.Cut(rest, " ")
		s.vars[name] = variable{line: s.line, doubt: doubt{kind: inLoop}}
		return nil
	}
	if names, ok := strings.CutPrefix(text, "unset "); ok {
		for name := range strings.FieldsSeq(names) {
			delete(s.vars, name)
		}
		return nil
	}
	if text == "" || printCommand.MatchString(text) && !strings.Contains(text, "/etc/") && !strings.Contains(text, "nccl.conf") {
		return nil
	}
	if externalSource.MatchString(text) {
		s.notes.external = true
		s.note("settings from other files are not read: pass the rendered template, or the file that sets them")
	}
	set, err := s.assignments(defaultAssignment.ReplaceAllString(text, `$2="$1"`))
	if err != nil {
		return err
	}
	own := slices.ContainsFunc(set, func(v textio.Setting) bool { return isSetting(v.Name) })
	switch {
	case yamlValue.MatchString(text):
		return s.assign(s.container, set, false)
	case s.inCommand && option.MatchString(text):
	case launcher.MatchString(text), own && program.MatchString(text), !s.inCommand && benchmark.MatchString(text):
		s.commands = append(s.commands, command{line: s.line, vars: s.vars.settings()})
		s.inCommand, s.pending = true, false
	case len(set) == 1 && s.localNames[set[0].Name] && strings.HasPrefix(text, set[0].Name) && s.vars.settings()[set[0].Name].line == 0:
		v := s.expand(set[0].Value)
		v.local = true
		s.vars[set[0].Name] = v
		s.note("%s applies only if it is exported", textfmt.Clean(set[0].Name, maxName))
		return nil
	default:
		s.inCommand, s.pending = s.inCommand && !own && !strings.HasSuffix(text, "=("), s.pending || own
		return s.assign(s.vars, set, strings.HasPrefix(text, "export ") || len(s.conditionals)+len(s.commands) > 0)
	}
	c := &s.commands[len(s.commands)-1]
	c.confirmed = c.confirmed || own || program.MatchString(text)
	return s.assign(c.vars, set, true)
}

// assignFromPython applies an assignment whose value is computed, or that is inside a block.
func (s *script) assignFromPython(kind, assignment string) {
	name, value, _ := strings.Cut(assignment, "=")
	if slices.Contains(Reserved, name) {
		s.note("%s is ignored: busbw sets it itself", name)
		return
	}
	v := s.expand(strings.Trim(value, `"'`))
	if old, had := s.vars[name]; kind == pythonComputed {
		v.doubt = doubt{kind: inPython}
	} else if had && (old.value != v.value || old.doubt.kind != known) {
		v.doubt = doubt{kind: onCondition}
	}
	v.conditional = true
	s.vars[name], s.pending = v, true
}

// assignments returns the assignments in a statement, including those in quoted commands and options.
func (s *script) assignments(text string) ([]textio.Setting, error) {
	set, _, err := s.words.Line(strings.NewReplacer("--export ", "--export=", "--env=", "--env ").Replace(text))
	if err != nil && ncclAssignment.MatchString(text) {
		return nil, err
	}
	words, _ := textio.ShellWords(text) // other lines of a script may be malformed
	for _, w := range words {
		if name, value, _ := strings.Cut(w, "="); !strings.Contains(name, " ") {
			w = value
		}
		if strings.Contains(w, " ") && ncclAssignment.MatchString(w) {
			inner, _, _ := new(textio.Settings).Line(w) // what it misses is noted below
			set = append(slices.DeleteFunc(set, func(v textio.Setting) bool { return v.Value == w }), inner...)
		}
	}
	read := map[string]bool{}
	for _, v := range set {
		read[v.Name] = true
	}
	for _, m := range ncclAssignment.FindAllStringSubmatch(text, -1) {
		if isSetting(m[1]) && !read[m[1]] {
			s.note("%s is ignored: the syntax is not supported", textfmt.Clean(m[1], maxName))
		}
	}
	return set, nil
}

// assign sets variables. If overwrite is true, a later value replaces an earlier one, as in a shell. Otherwise two
// values are an error: a plain list may be an nccl.conf, where the first one wins.
func (s *script) assign(to variables, set []textio.Setting, overwrite bool) error {
	for _, a := range set {
		name, v := textfmt.Clean(a.Name, maxName), s.expand(a.Value)
		libraries := libraryAdvice(a.Name, a.Value)
		switch old, had := s.vars[a.Name]; {
		case slices.Contains(Reserved, a.Name):
			s.note("%s is ignored: busbw sets it itself", name)
			continue
		case strings.HasPrefix(a.Name, "NCCL_") && !isSetting(a.Name) && !had:
			s.note("%s is ignored: NCCL does not read it", name)
		case libraries != "":
			s.note("%s is ignored: %s", name, libraries)
		case a.Bare && had:
			v = old
			v.local = false
		case a.Bare:
			v = s.expand("$" + a.Name)
			if v.doubt.kind != known {
				v.doubt = doubt{kind: noValue}
			}
		}
		old, had := to[a.Name]
		if had && a.Bare && !old.local {
			continue
		}
		if had && !overwrite && isSetting(a.Name) && old.value != v.value && old.doubt.kind == known {
			return fmt.Errorf("%s is given twice, as %q and %q", name, textfmt.Clean(old.value, 100), textfmt.Clean(v.value, 100))
		}
		to[a.Name] = v
		if len(to) > maxLines {
			return fmt.Errorf("more than %d settings", maxLines)
		}
	}
	return nil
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

// finish returns the commands of a script or YAML document. A text without commands counts as one command.
func (s *script) finish() []command {
	if s.pending && len(s.commands) == 1 { // a list that contains a command, or a script with an unknown program
		all := s.vars.settings()
		maps.Copy(all, s.commands[0].vars)
		if s.vars.settings().subsetOf(all) {
			s.commands[0].vars, s.pending = all, false
		}
	}
	if s.pending || len(s.commands) == 0 {
		s.commands = append(s.commands, command{line: s.line, vars: s.vars})
	}
	for i := range s.commands {
		c, all := &s.commands[i], s.container.settings()
		maps.DeleteFunc(c.vars, func(name string, v variable) bool { return v.doubt.kind == noValue && all[name].line > 0 })
		maps.Copy(all, c.vars.settings())
		c.vars = all
	}
	return slices.DeleteFunc(slices.Clone(s.commands), func(c command) bool {
		return !c.confirmed && slices.ContainsFunc(s.commands,
			func(o command) bool { return len(c.vars) < len(o.vars) && c.vars.subsetOf(o.vars) })
	})
}

var (
	// foreignName matches variables that scripts, builds and PyTorch use but NCCL does not read.
	foreignName = lazyregexp.New(`^NCCL_(?:TIMEOUT|BLOCKING_WAIT|ASYNC_ERROR_HANDLING|AVOID_RECORD_STREAMS|(?:\w+_)?TESTS?(?:_\w+)?|` +
		`(?:\w+_)?(?:HOME|ROOT|DIR|VERSION|ARGS|OPTS|EXE|CONTAINER|IMAGE)|PATH|ENV|\w*[a-z]\w*)$`)
	foreignPluginName = lazyregexp.New(`^(?:FI|OFI_NCCL|UCX|SHARP)_(?:HOME|ROOT|DIR|PATH|VERSION|ARGS|OPTS|ENV)$`)
	paramExpansion    = lazyregexp.New(`^([A-Za-z_]\w*|\d)(?:(:?[-=])([^{]*))?$`)
)

func isSetting(name string) bool {
	if IsPluginVariable(name) {
		return variableSyntax.MatchString(name) && !foreignPluginName.MatchString(name)
	}
	return name == connectionsName || strings.HasPrefix(name, "NCCL_") && !foreignName.MatchString(name)
}

// A variable is the value that a script assigned to a name.
type variable struct {
	value       string
	line        int
	doubt       doubt // why the value is unknown, if it is
	conditional bool  // set in only some branches
	local       bool  // used by the script, but not exported
}

type variables map[string]variable

// settings returns the exported NCCL variables.
func (vs variables) settings() variables {
	out := variables{}
	for name, v := range vs {
		if isSetting(name) && !v.local {
			out[name] = v
		}
	}
	return out
}

// subsetOf reports whether others has all of these values.
func (vs variables) subsetOf(others variables) bool {
	for name, v := range vs {
		if o, ok := others[name]; !ok || o.value != v.value || o.doubt != v.doubt {
			return false
		}
	}
	return true
}

var ncclReference = lazyregexp.New(`\$\{?(` + namePattern + `)`)

// findLocalNames returns the variables that a script with a "#!" line expands itself, and so may not export.
func findLocalNames(text string) map[string]bool {
	names := map[string]bool{}
	if strings.HasPrefix(text, "#!") && !strings.Contains(text, "set -a") {
		for _, m := range ncclReference.FindAllStringSubmatch(text, -1) {
			names[m[1]] = isSetting(m[1]) && !IsSupported(m[1])
		}
	}
	return names
}

// expand replaces $NAME and ${NAME:-default} with the script's value, or else the environment's. It executes
// nothing.
func (s *script) expand(text string) variable {
	expanded, size := !strings.Contains(text, "{{"), 0
	value := os.Expand(text, func(inner string) string {
		m := paramExpansion.FindStringSubmatch(inner)
		if m == nil || size > maxNCCLValue {
			expanded = false
			return ""
		}
		v, set := s.vars[m[1]]
		ok := set && v.doubt.kind == known && !v.conditional
		if !ok {
			v.value, ok = s.lookup(m[1])
		}
		if !set && !ok && m[2] != "" || ok && v.value == "" && len(m[2]) == 2 {
			v.value, ok = m[3], true
		}
		expanded, size = expanded && ok, size+len(v.value)
		return v.value
	})
	if !expanded || size > maxNCCLValue || strings.ContainsAny(value, "$`") {
		return variable{line: s.line, doubt: doubt{unexpanded, textfmt.Clean(text, 100)}}
	}
	return variable{value: value, line: s.line}
}

// A conditional is an open if or case statement.
type conditional struct {
	before variables
	after  []variables // one per branch
}

// branch handles a keyword that opens, divides or closes a conditional.
func (s *script) branch(word string) {
	if word == "if" || word == "case" {
		s.conditionals = append(s.conditionals, conditional{before: maps.Clone(s.vars)})
		return
	}
	if len(s.conditionals) == 0 {
		return
	}
	c := &s.conditionals[len(s.conditionals)-1]
	c.after, s.vars = append(c.after, s.vars), maps.Clone(c.before)
	if word == "fi" || word == "esac" {
		s.vars, s.conditionals = c.merge(), s.conditionals[:len(s.conditionals)-1]
	}
}

// merge returns the variables after a conditional. A value that only one branch sets is kept. If branches disagree,
// the value is unknown.
func (c *conditional) merge() variables {
	out, before := maps.Clone(c.before), c.before.settings()
	setting := slices.DeleteFunc(slices.Clone(c.after), func(vs variables) bool { return maps.Equal(vs.settings(), before) })
	for _, vs := range c.after {
		for name := range before {
			if _, kept := vs[name]; !kept { // unset in this branch
				v := out[name]
				v.conditional = true
				out[name] = v
			}
		}
		for name, v := range vs {
			if old, had := c.before[name]; had && old.value == v.value && old.doubt == v.doubt {
				continue
			}
			v.conditional = true
			if isSetting(name) && slices.ContainsFunc(setting, func(o variables) bool { return o[name].value != v.value }) {
				v.doubt = doubt{kind: onCondition}
			}
			out[name] = v
		}
	}
	return out
}

// A doubt is the reason why the value of a variable is unknown.
type doubt struct {
	kind   doubtKind
	source string // for unexpanded: the text as written
}

type doubtKind int

const (
	known doubtKind = iota
	noValue
	onCondition
	inLoop
	inPython
	unexpanded
)

// text completes a sentence that begins with the variable's name.
func (d doubt) text() string {
	switch d.kind {
	case noValue:
		return "has no value here or in the environment"
	case onCondition:
		return "depends on a condition: keep only the branch that applies to your nodes"
	case inLoop:
		return "changes in a loop: list its values with --env"
	case inPython:
		return "is computed by the program: write a literal value"
	default:
		return "is " + d.source + ": a shell would expand this; write a literal value, or export the variables that it uses"
	}
}
