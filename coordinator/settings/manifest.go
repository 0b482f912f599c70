package settings

import (
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"

	"busbw/coordinator/document"
	"busbw/reports/base/lazyregexp"
)

var (
	yamlStart        = lazyregexp.New(`^(?:\s*#.*\n|\s*\n)*\s*(?:---|-\s|\{\{|\{\s*"|["']?[\w./-]+["']?:(?:\s|$))`)
	templateLine     = lazyregexp.New(`(?m)^[ \t]*\{\{`)
	templateValue    = lazyregexp.New(`\$?\{\{.*?\}\}`)
	kubernetesLookup = lazyregexp.New(`\$\(([A-Z_][A-Z\d_]*)\)`)
)

// isYAML reports whether a text begins like YAML, and not like a shell script.
func isYAML(text string) bool { return yamlStart.MatchString(text) }

// A manifest is what one YAML document, such as an MPIJob, says about its job.
type manifest struct {
	*shell
	anchors  map[string]ast.Node
	env      variables    // of all containers: the launcher's options and the workers' variables both reach NCCL
	programs []invocation // lists of words
	scripts  []input
}

// readYAML returns the jobs of each document.
func (s *shell) readYAML(text string) (jobs []command) {
	if at := templateLine.FindIndex([]byte(text)); at != nil {
		s.fail(s.lines.first+strings.Count(text[:at[0]], "\n"), "this is a template: pass the rendered file, as from helm template")
		return nil
	}
	text = templateValue.ReplaceAllStringFunc(text, func(source string) string {
		return s.undecided(cause{kind: unsupported, source: source}, source)
	})
	documents, err := document.Parse([]byte(text))
	if err != nil && s.err == nil {
		s.err = err
	}
	for _, root := range documents {
		m := &manifest{shell: s, anchors: map[string]ast.Node{}, env: variables{}}
		m.visit(root, "")
		jobs = append(jobs, m.jobs()...)
	}
	return jobs
}

// jobs follows the commands of a document. Without any, the variables of its containers count.
func (m *manifest) jobs() []command {
	found := len(m.commands)
	for _, c := range m.programs {
		for i, word := range c.words {
			c.words[i] = m.substitute(word)
		}
		s := newShell(m.reading, m.env, c.lines)
		if s.changeVariables(c.words[0], c.words[1:]) { // args of the image's own command
			s.record(launched, s.now.vars.exported())
		} else {
			s.runProgram(c)
		}
	}
	for _, script := range m.scripts {
		s, before := newShell(m.reading, m.env, script.lines), len(m.commands)
		if end := s.runScript(confLine.ReplaceAllString(script.text, `$1="$2"`)); end != nil && len(m.commands) == before {
			s.record(lastResort, end.vars)
		}
	}
	m.record(lastResort, m.env)
	jobs := likeliestJobs(m.commands[found:])
	m.commands = m.commands[:found]
	return jobs
}

// substitute replaces Kubernetes' $(NAME) with the container's variable. Unknown names stay, as they do there.
func (m *manifest) substitute(text string) string {
	return kubernetesLookup.ReplaceAllStringFunc(text, func(reference string) string {
		if v, ok := m.env[strings.Trim(reference, "$()")]; ok && m.err == nil {
			m.spend(len(v.value) / bytesPerStep)
			return v.value
		}
		return reference
	})
}

// resolve returns a node without its anchor or tag, or the node that an alias stands for.
func (m *manifest) resolve(node ast.Node) ast.Node {
	switch n := node.(type) {
	case *ast.AnchorNode:
		m.anchors[n.Name.String()] = m.resolve(n.Value)
		return m.anchors[n.Name.String()]
	case *ast.AliasNode:
		return m.anchors[n.Value.String()]
	case *ast.TagNode:
		return m.resolve(n.Value)
	}
	return node
}

// scalar returns the text of a node as it is written.
func (m *manifest) scalar(node ast.Node) (text input, ok bool) {
	switch n := m.resolve(node).(type) {
	case *ast.NullNode:
		return input{}, false
	case *ast.LiteralNode:
		first := m.lines.first + n.Start.Position.Line
		return input{text: n.Value.Value, lines: lineRange{first, first + strings.Count(n.Value.Value, "\n")}}, true
	case ast.ScalarNode:
		line := m.lines.first + n.GetToken().Position.Line - 1
		return input{text: n.GetToken().Value, lines: lineRange{line, line}}, true
	}
	return input{}, false
}

// visit collects the variables and commands below a node. key is that of the nearest mapping.
func (m *manifest) visit(node ast.Node, key string) {
	m.depth++
	defer func() { m.depth-- }()
	if m.spend(1); m.err != nil {
		return
	}
	switch n := m.resolve(node).(type) {
	case *ast.MappingNode:
		m.visitMapping(n.Values, key)
	case *ast.SequenceNode:
		if c, ok := m.words(n); ok && key == "" {
			m.programs = append(m.programs, c)
			return
		}
		for _, item := range n.Values {
			m.visit(item, key)
		}
	default:
		text, ok := m.scalar(n)
		name, value, hasValue := strings.Cut(text.text, "=")
		isOneAssignment := hasValue && isSetting(name) && !strings.Contains(value, "\n") && len(m.settingsNamedIn(value)) == 0
		switch {
		case !ok, slices.Contains([]string{"description", "annotations", "labels"}, key):
		case isOneAssignment && key != "command" && key != "run":
			m.setVariable(name, value, text.lines.first)
		case key == "command" || len(m.settingsNamedIn(text.text)) > 0:
			m.scripts = append(m.scripts, text)
		}
	}
}

func (m *manifest) visitMapping(entries []*ast.MappingValueNode, parent string) {
	fields := map[string]ast.Node{}
	for _, e := range entries {
		fields[strings.ToLower(e.Key.GetToken().Value)] = m.resolve(e.Value)
	}
	if name, ok := m.scalar(fields["name"]); ok && (isSetting(name.text) || parent == "env") {
		value, _ := m.scalar(fields["value"])
		if fields["value"] == nil && len(fields) > 1 { // such as valueFrom
			value.text = m.undecided(cause{kind: noValue}, "")
		}
		m.setVariable(name.text, m.substitute(value.text), name.lines.first)
		return
	}
	c, isList := m.words(fields["command"], fields["args"])
	if isList {
		m.programs = append(m.programs, c)
	}
	for _, e := range entries {
		key, line := e.Key.GetToken().Value, m.lines.first+e.Key.GetToken().Position.Line-1
		value, isScalar := m.scalar(e.Value)
		switch {
		case isList && (strings.EqualFold(key, "command") || strings.EqualFold(key, "args")), key == "annotations":
		case key == "envFrom":
			m.noteUnread(line, key)
		case isScalar && isShellName(key) && key == strings.ToUpper(key):
			m.setVariable(key, value.text, line)
		default:
			m.visit(e.Value, key)
		}
	}
}

// words joins lists of scalars into one command. ok is false if there are no words, or a node is something else.
func (m *manifest) words(lists ...ast.Node) (c invocation, ok bool) {
	for _, node := range lists {
		list, isList := node.(*ast.SequenceNode)
		if !isList {
			if node != nil {
				return c, false
			}
			continue
		}
		m.spend(len(list.Values))
		for _, item := range list.Values {
			word, isScalar := m.scalar(item)
			if !isScalar {
				return c, false
			}
			if n := len(c.words); n == 0 || isScriptOption(c.words[n-1]) && slices.ContainsFunc(c.words, shellName.MatchString) {
				c.lines = word.lines
			}
			c.words = append(c.words, word.text)
		}
	}
	return c, len(c.words) > 0
}

// setVariable adds a variable of a container. Containers must agree on a setting.
func (m *manifest) setVariable(name, value string, line int) {
	m.line = line
	if kubernetesLookup.MatchString(value) || len(value) > maxShellValue {
		value = m.undecided(cause{kind: unsupported, source: value}, value)
	}
	if old, ok := m.env[name]; ok && old.value != value {
		if isSetting(name) && !isUndecided(old.value+value) {
			m.fail(line, "%s", givenTwice(name, old.value, value))
		}
		value = m.undecided(cause{kind: unsupported, source: "two values of " + name}, old.value+" "+value)
	}
	m.env[name] = variable{value: value, line: line, exported: true}
	m.noteAssignment(name, m.env[name])
}
