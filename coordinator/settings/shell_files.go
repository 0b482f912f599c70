package settings

import (
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"busbw/reports/base/lazyregexp"
)

// A script may write its job with cat or echo, and then pass it to sbatch. These functions keep such texts in memory.

// redirectInput takes a statement's input from its here-document.
func (s *shell) redirectInput(redirects []*syntax.Redirect) {
	for _, r := range redirects {
		switch {
		case r.Hdoc != nil:
			s.stdin = &input{text: s.hereDocument(r), lines: s.linesOf(r.Hdoc)}
		case r.Op == syntax.WordHdoc:
			s.stdin = &input{text: s.literal(r.Word) + "\n", lines: s.linesOf(r.Word)}
		case r.Op == syntax.RdrIn:
			s.stdin = s.writtenFile([]string{s.literal(r.Word)})
		}
	}
}

// print follows echo, cat and tee, and reports whether name is one of them.
func (s *shell) print(name string, args []string) bool {
	if name == "sudo" && len(args) > 0 {
		name, args = args[0], args[1:]
	}
	switch name {
	case "echo":
		if len(args) > 0 && args[0] == "-e" {
			args = []string{strings.ReplaceAll(strings.Join(args[1:], " "), `\n`, "\n")}
		}
		s.stdout = &input{text: strings.Join(args, " ") + "\n", lines: lineRange{s.line, s.line}}
	case "cat":
		s.stdout = s.stdin
		if len(args) > 0 {
			s.stdout = s.writtenFile(args)
		}
		if s.stdout != nil { // further words are files, not arguments
			s.stdout = &input{text: s.stdout.text, lines: s.stdout.lines}
		}
	case "tee":
		s.stdout = s.stdin
		if len(args) > 0 && s.stdin != nil {
			s.writeFile(args[len(args)-1], *s.stdin, slices.Contains(args, "-a"))
		}
	default:
		return false
	}
	return true
}

// redirectOutput writes what a statement printed to the file that it names.
func (s *shell) redirectOutput(st *syntax.Stmt, o outcome) outcome {
	for _, r := range st.Redirs {
		isStdout := (r.Op == syntax.RdrOut || r.Op == syntax.AppOut) && (r.N == nil || r.N.Value == "1")
		if printed := s.stdout; isStdout && printed != nil && o.ok != nil {
			s.now = o.ok
			s.writeFile(s.literal(r.Word), *printed, r.Op == syntax.AppOut)
			s.stdout = nil
			return s.succeed()
		}
		if now := s.after(o); isStdout && now != nil {
			s.now = now
			name := s.literal(r.Word)
			o = outcome{s.changeFile(o.ok, name), s.changeFile(o.failed, name)}
		}
	}
	return o
}

func (s *shell) writeFile(name string, content input, appends bool) {
	if strings.HasSuffix(name, "nccl.conf") {
		for line := range strings.Lines(content.text) {
			setting, value, _ := strings.Cut(strings.TrimSpace(line), "=")
			if _, has := s.now.vars[confPrefix+setting]; isSetting(setting) && !(has && appends) { // NCCL takes the first value
				s.store(confPrefix+setting, variable{value: value, exported: true})
			}
		}
		return
	}
	key := filePrefix + path.Clean(name)
	file := variable{value: content.text, line: content.lines.first, exported: true}
	if old, ok := s.now.vars[key]; ok && appends {
		file.value, file.line = old.value+file.value, old.line
	}
	if len(file.value) <= maxScriptBytes {
		s.spend(len(file.value) / bytesPerStep)
		s.now = s.now.with(key, file)
	}
}

// changeFile makes the text of a file undecided, if the script has written it.
func (s *shell) changeFile(st *state, name string) *state {
	key := filePrefix + path.Clean(name)
	if st == nil || st.vars[key].line == 0 {
		return st
	}
	text := s.undecided(cause{kind: unsupported, source: "a change to " + name}, st.vars[key].value)
	return st.with(key, variable{value: text + "\n", line: s.line, exported: true})
}

// editInPlace follows sed -i, with which scripts fill in a template.
func (s *shell) editInPlace(name string, args []string) {
	if path.Base(name) == "sed" && slices.ContainsFunc(args, inPlaceOption.MatchString) {
		for _, a := range args {
			s.now = s.changeFile(s.now, a)
		}
	}
}

var inPlaceOption = lazyregexp.New(`^(?:-[Enrsz]*i|--in-place)`)

// writtenFile returns the first of the named files that the script has written, or nil. The words after it are its arguments.
func (s *shell) writtenFile(names []string) *input {
	for i, name := range names {
		if file, ok := s.now.vars[filePrefix+path.Clean(name)]; ok {
			return &input{text: file.value, lines: lineRange{file.line, file.line + strings.Count(file.value, "\n")}, arguments: names[i+1:]}
		}
	}
	return nil
}

// keepFiles adopts the files that a subshell wrote.
func (s *shell) keepFiles(end *state) {
	if end == nil {
		return
	}
	for key, file := range end.vars {
		if (strings.HasPrefix(key, filePrefix) || strings.HasPrefix(key, confPrefix)) && !file.equal(s.now.vars[key]) {
			s.now = s.now.with(key, file)
		}
	}
}
