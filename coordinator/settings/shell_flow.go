package settings

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Limits on following a script.
const (
	maxSteps      = 100_000   // statements
	maxNesting    = 200       // of statements, functions and scripts
	maxShellText  = 256 << 10 // bytes; with maxBrackets, it bounds the parser's recursion
	maxBrackets   = 20_000
	maxIterations = 64 // a longer list is treated like one that is not known
	variablesStep = 50 // copying as many variables counts as a step
)

// A shell follows one script. It runs nothing.
type shell struct {
	*reading
	now          *state // nil in dead code
	lines        lineRange
	line         int    // of the current statement, in the file
	stdin        *input // of the current statement, if it is known
	stdout       *input // what the current statement printed, if it is known
	onLauncher   bool   // a launcher started this shell, so its commands are the job
	asksQuestion bool   // in a condition or a command substitution, where an unknown program is not the job
	isTested     bool   // the status is used, as in a condition, so set -e does not apply
	exited       *state // the paths that exit without an error
	abortLine    int    // of the last exit with an error, or 0
	function     *frame
	loops        []*loop
}

// A lineRange is where a script stands in the file.
type lineRange struct{ first, last int }

// An input is a text that may be run as a script.
type input struct {
	text      string
	lines     lineRange
	arguments []string
}

// A frame is a call of a function.
type frame struct {
	prefix   string // of the keys that keep what its local variables shadow
	returned outcome
}

// A loop collects the paths that leave its body early.
type loop struct{ broken, continued *state }

// An outcome is the states in which a command succeeds and fails. If the script does not decide, both exist.
type outcome struct{ ok, failed *state }

func newShell(r *reading, env variables, lines lineRange) *shell {
	return &shell{reading: r, now: &state{env}, lines: lines, line: lines.first}
}

func (s *shell) succeed() outcome { return outcome{ok: s.now} }

func (s *shell) either() outcome { return outcome{s.now, s.now} }

func (s *shell) join(a, b outcome) outcome {
	return outcome{s.merge(a.ok, b.ok), s.merge(a.failed, b.failed)}
}

// after returns the state after a command, whatever its status.
func (s *shell) after(o outcome) *state { return s.merge(o.ok, o.failed) }

func (s *shell) lineOf(p syntax.Pos) int { return min(s.lines.first+int(p.Line())-1, s.lines.last) }

func (s *shell) linesOf(n syntax.Node) lineRange {
	return lineRange{s.lineOf(n.Pos()), s.lineOf(n.End())}
}

// spend counts work, and ends a reading that needs too much.
func (s *shell) spend(steps int) {
	s.steps += steps
	if s.steps > maxSteps || s.depth > maxNesting {
		s.fail(s.line, "the script is too long or too deeply nested to follow: list its variables as NAME=VALUE")
	}
}

// runScript follows a whole script, and returns its last state, or nil if it never ends without an error.
func (s *shell) runScript(text string) *state {
	found := len(s.commands)
	s.applyDirectives(text)
	end := s.after(s.runText(text))
	end = s.merge(end, s.exited)
	if end == nil && s.abortLine > 0 && !slices.ContainsFunc(s.commands[found:], command.isJob) {
		s.isAborted = true
		s.fail(s.abortLine, "the script exits here with an error, before its job: export the variables that it checks")
	}
	return end
}

// runText parses and follows shell text.
func (s *shell) runText(text string) outcome {
	s.spend(len(text) / bytesPerStep)
	if len(text) > maxShellText || strings.Count(text, "(")+strings.Count(text, "{") > maxBrackets {
		s.spend(maxSteps + 1)
		return outcome{}
	}
	file, err := syntax.NewParser(syntax.Variant(syntax.LangBash)).Parse(strings.NewReader(text), "")
	if e, ok := errors.AsType[syntax.ParseError](err); ok {
		s.fail(s.lineOf(e.Pos), "not a valid shell script: %s", e.Text)
	} else if err != nil {
		s.fail(s.line, "not a bash script: %v", err)
	}
	if err != nil {
		return outcome{}
	}
	return s.runAll(file.Stmts)
}

// runFrom follows statements from the given state.
func (s *shell) runFrom(start *state, stmts ...*syntax.Stmt) outcome {
	s.now = start
	return s.runAll(stmts)
}

func (s *shell) runAll(stmts []*syntax.Stmt) outcome {
	o := s.succeed()
	for _, st := range stmts {
		s.now = s.after(o)
		o = s.run(st)
	}
	return o
}

// ask follows statements that are run for their status or output.
func (s *shell) ask(stmts []*syntax.Stmt) outcome {
	outer := s.asksQuestion
	s.asksQuestion = true
	defer func() { s.asksQuestion = outer }()
	return s.runTested(stmts...)
}

// runTested follows statements whose failure does not end a script with set -e.
func (s *shell) runTested(stmts ...*syntax.Stmt) outcome {
	outer := s.isTested
	s.isTested = true
	defer func() { s.isTested = outer }()
	return s.runAll(stmts)
}

// run follows one statement.
func (s *shell) run(st *syntax.Stmt) outcome {
	if s.now == nil || s.err != nil {
		return outcome{}
	}
	s.line = s.lineOf(st.Pos())
	stdin, isTested := s.stdin, s.isTested
	s.depth++
	s.isTested = isTested || st.Negated
	defer func() { s.depth, s.stdin, s.isTested = s.depth-1, stdin, isTested }()
	s.spend(1 + len(s.now.vars)/variablesStep)
	s.redirectInput(st.Redirs)
	s.stdout = nil
	if st.Background {
		s.subshell(func() outcome { return s.runCommand(st.Cmd) })
		return s.succeed()
	}
	o := s.runCommand(st.Cmd)
	if _, isSimple := st.Cmd.(*syntax.CallExpr); !isSimple {
		s.stdout = nil
	}
	o = s.redirectOutput(st, o)
	if st.Negated {
		return outcome{o.failed, o.ok}
	}
	if s.exitsOnError(st.Cmd, o) {
		s.abortLine = s.lineOf(st.Pos())
		return outcome{}
	}
	return o
}

// exitsOnError reports whether set -e ends the script, because a command is certain to fail.
func (s *shell) exitsOnError(command syntax.Command, o outcome) bool {
	switch command.(type) {
	case *syntax.CallExpr, *syntax.Subshell, *syntax.TestClause, *syntax.ArithmCmd:
		return !s.isTested && o.ok == nil && o.failed != nil && o.failed.vars[exitOnErrorKey].value == optionOn
	}
	return false
}

func (s *shell) runCommand(command syntax.Command) outcome {
	switch c := command.(type) {
	case *syntax.CallExpr:
		return s.call(c)
	case *syntax.DeclClause:
		return s.declare(c)
	case *syntax.Block:
		return s.runAll(c.Stmts)
	case *syntax.Subshell:
		return s.subshell(func() outcome { return s.runAll(c.Stmts) })
	case *syntax.BinaryCmd:
		return s.runBinary(c)
	case *syntax.IfClause:
		return s.runIf(c)
	case *syntax.CaseClause:
		return s.runCase(c)
	case *syntax.ForClause:
		return s.runFor(c)
	case *syntax.WhileClause:
		return s.repeat(c.Do, func() outcome {
			o := s.ask(c.Cond)
			if c.Until {
				return outcome{o.failed, o.ok}
			}
			return o
		})
	case *syntax.FuncDecl:
		if c.Name == nil { // the parser accepts zsh's anonymous functions
			s.fail(s.line, "a function has no name")
			break
		}
		s.store(functionPrefix+c.Name.Value, variable{bodies: []*syntax.Stmt{c.Body}, exported: true})
		return s.succeed()
	case *syntax.TestClause:
		return s.decide(s.test(c.X))
	case *syntax.ArithmCmd:
		return s.decide(s.isNonzero(c.X))
	case *syntax.LetClause:
		for _, x := range c.Exprs {
			s.let(x)
		}
	case *syntax.TimeClause:
		if c.Stmt != nil {
			return s.run(c.Stmt)
		}
	}
	return s.either()
}

// subshell follows commands whose assignments, exit and return do not reach this shell.
func (s *shell) subshell(run func() outcome) (o outcome) {
	saved := *s
	s.exited, s.abortLine, s.function, s.loops = nil, 0, nil, nil
	inner := run()
	if inner.ok != nil || s.exited != nil {
		o.ok = saved.now
	}
	if inner.failed != nil || s.exited != nil || s.abortLine > 0 {
		o.failed = saved.now
	}
	*s = saved
	return o
}

func (s *shell) runBinary(c *syntax.BinaryCmd) outcome {
	switch c.Op {
	case syntax.AndStmt:
		x := s.runTested(c.X)
		return s.join(outcome{failed: x.failed}, s.runFrom(x.ok, c.Y))
	case syntax.OrStmt:
		x := s.runTested(c.X)
		return s.join(outcome{ok: x.ok}, s.runFrom(x.failed, c.Y))
	}
	var piped *input
	s.subshell(func() outcome {
		o := s.run(c.X)
		piped = s.stdout
		return o
	})
	var end *state
	s.subshell(func() outcome {
		s.stdin = piped
		end = s.after(s.run(c.Y))
		return outcome{}
	})
	s.keepFiles(end)
	return s.either()
}

func (s *shell) runIf(c *syntax.IfClause) outcome {
	if len(c.Cond) == 0 { // else
		return s.runAll(c.Then)
	}
	condition := s.ask(c.Cond)
	then := s.runFrom(condition.ok, c.Then...)
	s.now = condition.failed
	if c.Else == nil {
		return s.join(then, s.succeed())
	}
	return s.join(then, s.runIf(c.Else))
}

func (s *shell) runCase(c *syntax.CaseClause) (o outcome) {
	word := s.literal(c.Word)
	unmatched := s.now
	var fallen *state
	for _, item := range c.Items {
		var match outcome
		if s.now = unmatched; s.now != nil {
			found := no
			for _, p := range item.Patterns {
				found = max(found, s.matches(word, p))
			}
			match = s.decide(found)
		}
		body := s.runFrom(s.merge(match.ok, fallen), item.Stmts...)
		unmatched, fallen = match.failed, nil
		switch item.Op {
		case syntax.Fallthrough:
			fallen = s.after(body)
		case syntax.Resume:
			unmatched = s.merge(unmatched, s.after(body))
		default:
			o = s.join(o, body)
		}
	}
	return s.join(o, outcome{ok: s.merge(unmatched, fallen)})
}

func (s *shell) runFor(c *syntax.ForClause) outcome {
	iter, ok := c.Loop.(*syntax.WordIter)
	if !ok {
		return s.runCounted(c.Loop.(*syntax.CStyleLoop), c.Do)
	}
	items, line := s.listItems(iter.Items), s.line
	all := strings.Join(items, " ")
	if !iter.InPos.IsValid() || c.Select || len(items) > maxIterations || isUndecided(all) {
		item := s.undecided(append(s.causesIn(all), cause{kind: unsupported, source: "a loop"})[0], all)
		return s.repeat(c.Do, func() outcome {
			before := s.now
			s.line = line
			s.set(iter.Name.Value, variable{value: item})
			return outcome{s.now, before}
		})
	}
	l := &loop{}
	for _, item := range items {
		if s.now != nil {
			s.line = line
			s.set(iter.Name.Value, variable{value: item})
			s.now = s.iterate(l, c.Do)
		}
	}
	s.now = s.merge(s.now, l.broken)
	return s.either()
}

// runCounted follows for ((i = 0; i < n; i++)).
func (s *shell) runCounted(c *syntax.CStyleLoop, body []*syntax.Stmt) outcome {
	s.isNonzero(c.Init)
	next := syntax.ArithmExpr(nil)
	return s.repeat(body, func() outcome {
		s.isNonzero(next)
		next = c.Post
		return s.decide(s.isNonzero(c.Cond))
	})
}

// repeat follows a loop until another iteration changes nothing. What changes from one to the next is undecided.
func (s *shell) repeat(body []*syntax.Stmt, condition func() outcome) outcome {
	l := &loop{}
	for start, first := s.now, true; s.err == nil; first = false {
		s.now = start
		o := condition()
		l.broken = s.merge(l.broken, o.failed)
		s.now = o.ok
		end := s.iterate(l, body)
		next := s.merge(start, end)
		if end == nil || !first && maps.EqualFunc(start.vars, next.vars, variable.equal) {
			break
		}
		start = next
		s.spend(1)
	}
	s.now = l.broken
	return s.either()
}

// iterate follows the body of a loop once, and returns the state for the next iteration.
func (s *shell) iterate(l *loop, body []*syntax.Stmt) *state {
	outer := s.loops
	s.loops, l.continued = append(slices.Clip(outer), l), nil
	end := s.after(s.runAll(body))
	s.loops = outer
	return s.merge(end, l.continued)
}

// callFunction follows a function with its arguments.
func (s *shell) callFunction(bodies []*syntax.Stmt, arguments []string) (o outcome) {
	before, caller, loops := s.now, s.function, s.loops
	f := &frame{prefix: shadowedPrefix + strconv.Itoa(s.depth) + " "}
	s.function, s.loops = f, nil
	for _, body := range bodies {
		o = s.join(o, f.leave(s.runFrom(before.with(argumentsKey, variable{list: arguments}), body)))
	}
	s.function, s.loops = caller, loops
	o = s.join(o, f.returned)
	return outcome{o.ok.restore(before, []string{argumentsKey}), o.failed.restore(before, []string{argumentsKey})}
}

// leave ends the local variables of a function.
func (f *frame) leave(o outcome) outcome { return outcome{f.dropLocals(o.ok), f.dropLocals(o.failed)} }

func (f *frame) dropLocals(st *state) *state {
	if st == nil {
		return nil
	}
	vars := maps.Clone(st.vars)
	for key, shadowed := range st.vars {
		name, ok := strings.CutPrefix(key, f.prefix)
		if !ok {
			continue
		}
		if isUndecided(shadowed.value) { // it may have been local on some paths only
			shadowed.exported = shadowed.exported || vars[name].exported
		}
		delete(vars, key)
		if vars[name] = shadowed; shadowed.unset && shadowed.line == 0 { // the script had not set it
			delete(vars, name)
		}
	}
	return &state{vars}
}
