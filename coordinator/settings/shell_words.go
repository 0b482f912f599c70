package settings

import (
	"io"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"busbw/reports/base/lazyregexp"
)

// Limits on expansions.
const (
	maxFields      = 4096 // of one command
	maxTransformed = 1024 // bytes of an expansion such as ${X/a/b}, and of its variables
	bytesPerStep   = 1024
)

// environ gives package expand the variables of a shell.
type environ struct {
	*shell
	probe *probe // nil if placeholders may pass through
}

// A probe records whether a computation used something that is undecided.
type probe struct {
	source    string
	defaulted []string // the variables that are taken as unset if they are unknown
	operands  []string // the variables that must be numbers: package expand takes any other text for 0
	undecided string   // a placeholder, or ""
}

// Get implements expand.Environ.
func (e environ) Get(name string) expand.Variable {
	v, known := e.get(name)
	text := v.text()
	e.spend(len(text) / bytesPerStep)
	switch {
	case name == "IFS" && (!known || isUndecided(text)), e.err != nil:
		return expand.Variable{}
	case !known && strings.HasPrefix(name, "HOME"): // for ~ and ~user, which expand would look up in /etc/passwd
		v, known = variable{value: e.undecided(cause{kind: unknownVariable, source: "$" + name}, "")}, true
	case e.probe == nil:
	case !known && !slices.Contains(e.probe.defaulted, name):
		e.probe.undecided = e.undecided(cause{kind: unknownVariable, source: "$" + name}, "")
	case isUndecided(text):
		e.probe.undecided = placeholder.FindString(text)
		return expand.Variable{}
	case len(text) > maxTransformed, slices.Contains(e.probe.operands, name) && !integer.MatchString(text):
		e.probe.undecided = e.undecided(cause{kind: unsupported, source: e.probe.source}, text)
		return expand.Variable{}
	}
	switch {
	case !known || v.unset:
		return expand.Variable{}
	case v.list != nil:
		return expand.Variable{Set: true, Kind: expand.Indexed, List: v.list}
	}
	return expand.Variable{Set: true, Kind: expand.String, Str: v.value}
}

// Each implements expand.Environ.
func (e environ) Each(yield func(string, expand.Variable) bool) {
	for name, v := range e.now.vars {
		if !v.unset && isShellName(name) && !yield(name, expand.Variable{Set: true, Kind: expand.String, Str: v.value}) {
			return
		}
	}
}

// Set implements expand.WriteEnviron, for ${X:=2} and arithmetic.
func (e environ) Set(name string, v expand.Variable) error {
	value := v.String()
	if e.probe != nil && e.probe.undecided != "" {
		value = e.probe.undecided
	}
	e.set(name, variable{value: value})
	return nil
}

// config has no function that reads a directory or runs a command.
func (s *shell) config() *expand.Config { return &expand.Config{Env: environ{shell: s}} }

// literal expands a word without splitting it, as in an assignment.
func (s *shell) literal(w *syntax.Word) string {
	if w == nil {
		return ""
	}
	resolved := s.resolveWord(w)
	for i, part := range resolved.Parts {
		if hasEscape(part) { // Literal would keep the backslashes
			resolved.Parts[i] = &syntax.SglQuoted{Value: escape.ReplaceAllString(part.(*syntax.Lit).Value, "$1")}
		}
	}
	text, err := expand.Literal(s.config(), resolved)
	if err != nil {
		return s.unsupported(w)
	}
	return text
}

var (
	escape  = lazyregexp.New(`\\(.)`)
	integer = lazyregexp.New(`^\s*[-+]?(?:\d*|0[xX][[:xdigit:]]+)\s*$`)
	// anchoredReplacement matches ${X/#a/b} and ${X/%a/b}, in which package expand takes the anchor literally.
	anchoredReplacement = lazyregexp.New(`\$\{\w+(?:\[[^]]*\])?/[#%]`)
)

func hasEscape(part syntax.WordPart) bool {
	lit, ok := part.(*syntax.Lit)
	return ok && strings.Contains(lit.Value, `\`)
}

// fields expands the words of a command.
func (s *shell) fields(words []*syntax.Word) []string {
	fields := []string{}
	for _, w := range words {
		for field, err := range expand.FieldsSeq(s.config(), s.resolveWord(w)) {
			if err != nil || len(fields) > maxFields {
				fields = append(fields, s.unsupported(w))
				break
			}
			fields = append(fields, field)
		}
	}
	s.spend(len(fields) / 16)
	return fields
}

// listItems expands the words of an array or a loop. A pattern of file names is undecided, since the job runs on other
// machines. An assignment or a text with blanks is taken to match no file.
func (s *shell) listItems(words []*syntax.Word) []string {
	items := s.fields(words)
	for i, item := range items {
		if strings.ContainsAny(item, "*?[") && !strings.ContainsAny(item, "= ") && !isUndecided(item) {
			items[i] = s.undecided(cause{kind: unsupported, source: item}, "")
		}
	}
	return items
}

// hereDocument returns the text that a redirection such as <<EOF provides.
func (s *shell) hereDocument(r *syntax.Redirect) string {
	if r.Hdoc == nil {
		return ""
	}
	text := r.Hdoc.Lit()
	if isQuoted := strings.ContainsAny(sourceOf(r.Word), `'"\`); !isQuoted {
		var err error
		if text, err = expand.Document(s.config(), s.resolveWord(r.Hdoc)); err != nil {
			return s.unsupported(r.Hdoc)
		}
	}
	if r.Op == syntax.DashHdoc {
		lines := strings.Split(text, "\n")
		for i := range lines {
			lines[i] = strings.TrimLeft(lines[i], "\t")
		}
		text = strings.Join(lines, "\n")
	}
	return text
}

// resolveWord returns a copy of w with placeholders for the parts that the script does not decide.
func (s *shell) resolveWord(w *syntax.Word) *syntax.Word {
	if w == nil {
		return nil
	}
	return &syntax.Word{Parts: s.resolveParts(w.Parts)}
}

func (s *shell) resolveParts(parts []syntax.WordPart) (out []syntax.WordPart) {
	for _, part := range parts {
		switch p := part.(type) {
		case *syntax.DblQuoted:
			part = &syntax.DblQuoted{Parts: s.resolveParts(p.Parts)}
		case *syntax.CmdSubst:
			s.subshell(func() outcome { return s.ask(p.Stmts) })
			source := sourceOf(p)
			part = &syntax.Lit{Value: s.undecided(cause{kind: fromCommand, source: source}, source)}
		case *syntax.ProcSubst, *syntax.ExtGlob:
			part = &syntax.Lit{Value: s.unsupported(p)}
		case *syntax.ArithmExp:
			part = &syntax.Lit{Value: s.compute(p)}
		case *syntax.ParamExp:
			part = s.resolveParameter(p)
		}
		out = append(out, part)
	}
	return out
}

// resolveParameter lets placeholders pass through $X and ${X:-2}. Other expansions need the whole value.
func (s *shell) resolveParameter(p *syntax.ParamExp) syntax.WordPart {
	index, _ := p.Index.(*syntax.Word)
	isWhole := p.Index == nil || index != nil && (index.Lit() == "@" || index.Lit() == "*")
	isPlain := isWhole && !p.Excl && !p.Length && p.Slice == nil && p.Repl == nil
	switch {
	case isPlain && hasOperator(p, syntax.DefaultUnset, syntax.DefaultUnsetOrNull, syntax.AssignUnset, syntax.AssignUnsetOrNull):
		if p.Exp.Word != nil && slices.ContainsFunc(p.Exp.Word.Parts, hasEscape) { // their meaning depends on the quotes outside
			return &syntax.Lit{Value: s.unsupported(p)}
		}
		if s.isInput(p.Param.Value) && isEmptyWord(p.Exp.Word) {
			return &syntax.Lit{Value: s.undecided(cause{kind: unknownVariable, source: "$" + p.Param.Value}, "")}
		}
		resolved := *p
		resolved.Exp = &syntax.Expansion{Op: p.Exp.Op, Word: s.resolveWord(p.Exp.Word)}
		return &resolved
	case isPlain && (p.Exp == nil || hasOperator(p, syntax.ErrorUnset, syntax.ErrorUnsetOrNull)):
		if _, known := s.get(p.Param.Value); !known {
			return &syntax.Lit{Value: s.undecided(cause{kind: unknownVariable, source: "$" + p.Param.Value}, "")}
		}
		return p
	}
	if value := s.compute(p); isUndecided(value) {
		v, _ := s.get(p.Param.Value)
		c := append(s.causesIn(value), cause{kind: unsupported})[0]
		return &syntax.Lit{Value: s.undecided(c, sourceOf(p)+" "+v.text())}
	}
	return p
}

// isInput reports whether a variable may be one that the script demands from its caller.
func (s *shell) isInput(name string) bool {
	_, known := s.get(name)
	return s.hasInputs && !known && !isSetting(name)
}

func isEmptyWord(w *syntax.Word) bool { return w == nil || strings.Trim(sourceOf(w), `"'`) == "" }

func hasOperator(p *syntax.ParamExp, operators ...syntax.ParExpOperator) bool {
	return p.Exp != nil && slices.Contains(operators, p.Exp.Op)
}

// compute returns the value of an expansion, or a placeholder if any of its inputs is undecided.
func (s *shell) compute(part syntax.WordPart) string {
	p := &probe{source: sourceOf(part)}
	replacements := 0
	syntax.Walk(part, func(n syntax.Node) bool {
		p.addOperands(n)
		if e, ok := n.(*syntax.ParamExp); ok {
			if hasOperator(e, syntax.DefaultUnset, syntax.DefaultUnsetOrNull) ||
				hasOperator(e, syntax.AlternateUnset, syntax.AlternateUnsetOrNull) && !s.isInput(e.Param.Value) {
				p.defaulted = append(p.defaulted, e.Param.Value)
			}
			if e.Repl != nil {
				replacements++ // each multiplies the length
			}
		}
		return true
	})
	if replacements > 1 || len(p.source) > maxTransformed || isUndecided(p.source) || anchoredReplacement.MatchString(p.source) {
		return s.unsupported(part)
	}
	config := &expand.Config{Env: environ{s, p}, CmdSubst: func(_ io.Writer, c *syntax.CmdSubst) error {
		p.undecided = s.undecided(cause{kind: fromCommand, source: sourceOf(c)}, "")
		return nil
	}}
	value, err := expand.Literal(config, &syntax.Word{Parts: []syntax.WordPart{part}})
	switch {
	case p.undecided != "":
		return p.undecided
	case err != nil:
		return s.unsupported(part)
	}
	return value
}

// addOperands records the variables that a node of arithmetic uses as numbers.
func (p *probe) addOperands(n syntax.Node) {
	var operands []syntax.ArithmExpr
	switch x := n.(type) {
	case *syntax.ArithmExp:
		operands = append(operands, x.X)
	case *syntax.ParenArithm:
		operands = append(operands, x.X)
	case *syntax.UnaryArithm:
		operands = append(operands, x.X)
	case *syntax.BinaryArithm:
		operands = append(operands, x.Y)
		if target, ok := x.X.(*syntax.Word); ok && x.Op == syntax.Assgn { // its old value is not used
			p.defaulted = append(p.defaulted, target.Lit())
		} else {
			operands = append(operands, x.X)
		}
	}
	for _, x := range operands {
		if w, ok := x.(*syntax.Word); ok {
			p.operands = append(p.operands, strings.Trim(sourceOf(w), `"${}`))
		}
	}
}

// let follows an argument of let. The parser leaves the arithmetic in quotes as text.
func (s *shell) let(x syntax.ArithmExpr) {
	text := strings.NewReplacer(`"`, "", "'", "").Replace(sourceOf(&syntax.ArithmExp{X: x}))
	w, err := syntax.NewParser().Document(strings.NewReader(text))
	if err != nil {
		s.fail(s.line, "busbw cannot follow this let: write NAME=$((EXPRESSION))")
		return
	}
	s.resolveWord(w)
}

// hasBraces reports whether a shell expands a word such as mlx5_{0,1} into several.
func hasBraces(w *syntax.Word) bool {
	if w == nil {
		return false
	}
	split := *w // SplitBraces replaces the parts
	syntax.SplitBraces(&split)
	return slices.ContainsFunc(split.Parts, func(part syntax.WordPart) bool {
		_, ok := part.(*syntax.BraceExp)
		return ok
	})
}

// unsupported returns a placeholder for syntax that busbw does not evaluate.
func (s *shell) unsupported(n syntax.Node) string {
	source := sourceOf(n)
	return s.undecided(cause{kind: unsupported, source: source}, source)
}

// sourceOf returns a node as shell text.
func sourceOf(n syntax.Node) string {
	var b strings.Builder
	_ = syntax.NewPrinter().Print(&b, n) // a Builder accepts everything
	return b.String()
}
