package settings

import (
	"strconv"
	"strings"

	"busbw/reports/lazyregexp"
)

// namePattern matches the variables that are also looked for in quoted commands, one-line conditions and Python.
const namePattern = `(?:NCCL_\w+|` + connectionsName + `)`

var (
	ncclAssignment  = lazyregexp.New(`(?:\b|-x)(` + namePattern + `)=`)
	trailingComment = lazyregexp.New(`(?:^|\s)#.*`)
	flowList        = lazyregexp.New(`^(?:\w+:?\s*)?\[\s*(["'].*?)\]?$|^(["'].*["'])\s*[,\]]$`)
	flowGap         = lazyregexp.New(`(["'])\s*,\s*(["']|$)`)
	arrayOrSubshell = lazyregexp.New(`^(?:\w+ (?:-\w+ )?)?\w+\+?=\$?\((.*?)\)?$`)
	arithProduct    = lazyregexp.New(`\$\(\( *([1-9]\d{0,9}(?: *\* *[1-9]\d{0,9}){0,3}) *\)\)`)
	arithShift      = lazyregexp.New(`\$\(\( *([1-9]\d{0,5}) *<< *([1-3]?\d) *\)\)`)
	guardedExport   = lazyregexp.New(`^(?:\[.*\]|test [^&|]*) *(?:&&|\|\|) *((?:export |unset )?` + namePattern + `[^;]*)$`)
	valueBeforeName = lazyregexp.New(`(?m)^( *- +)(value:.*)\n( +)(name:.*)$`)
	yamlNull        = lazyregexp.New(`^(?:` + namePattern + `:|value:) +(?:null|~)$`)
	pythonEnviron   = lazyregexp.New(`^(?:os\.)?environ(?:\[["'](` + namePattern + `)["']\] *= *([^=].*)|` +
		`\.setdefault\(["'](` + namePattern + `)["'], *(.*)\))$`)
	stringLiteral = lazyregexp.New(`^(?:"[^"]*"|'[^']*')$`)
	danglingFlag  = lazyregexp.New(`(?:^|\s)["']?-x["']?$`)
)

// A statement is one command of a script, or one line of YAML.
type statement struct {
	line int // first line
	text string
}

// splitStatements joins continued lines, removes comments and list markers, and splits the text into statements.
func splitStatements(text string) (out []statement) {
	var parts []string
	text = valueBeforeName.ReplaceAllString(text, "$1$4\n$3$2")
	for i, line := range strings.Split(text+"\n", "\n") {
		indented := strings.TrimLeft(line, " \t") != line
		line = strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(line), "#SBATCH"), "- ")
		line = strings.TrimSpace(trailingComment.ReplaceAllString(line, ""))
		line = yamlNull.ReplaceAllString(evalArithmetic(pythonToExport(line, indented)), "")
		if m := flowList.FindStringSubmatch(line); m != nil && flowGap.MatchString(line) {
			line = strings.TrimSpace(flowGap.ReplaceAllString(m[1]+m[2], "$1 $2"))
		}
		line, more := strings.CutSuffix(line, `\`)
		parts = append(parts, line)
		if more || danglingFlag.MatchString(line) {
			continue
		}
		for _, part := range splitCommands(guardToIf(strings.Join(parts, " "))) {
			if m := arrayOrSubshell.FindStringSubmatch(part); m != nil && ncclAssignment.MatchString(m[1]) { // an array, or out=$(command)
				part = m[1]
			}
			out = append(out, statement{i + 2 - len(parts), part})
		}
		parts = nil
	}
	return out
}

// pythonToExport rewrites an assignment to os.environ as a shell export. An indented one counts as conditional.
func pythonToExport(line string, indented bool) string {
	m := pythonEnviron.FindStringSubmatch(line)
	if m == nil {
		return line
	}
	name, value := m[1]+m[3], m[2]+m[4]
	switch {
	case !stringLiteral.MatchString(value):
		return pythonComputed + " " + name
	case m[3] != "":
		value = `"${` + name + "-" + value[1:len(value)-1] + `}"`
	}
	if indented {
		return pythonNested + " " + name + "=" + value
	}
	return "export " + name + "=" + value
}

// Keywords of the pseudo-statements that pythonToExport emits.
const (
	pythonComputed = "python:computed"
	pythonNested   = "python:nested"
)

// guardToIf rewrites "[ test ] && export A || export B" as if and else.
func guardToIf(line string) string {
	m := guardedExport.FindStringSubmatch(line)
	if m == nil {
		return line
	}
	return "if; " + strings.Replace(m[1], "||", "; else ", 1) + "; fi"
}

// evalArithmetic evaluates sizes such as $((4 * 1024)) and $((1 << 22)).
func evalArithmetic(line string) string {
	for _, m := range arithShift.FindAllStringSubmatch(line, maxVariants) {
		v, _ := strconv.ParseInt(m[1], 10, 64) // the pattern matched digits
		by, _ := strconv.Atoi(m[2])
		line = strings.Replace(line, m[0], strconv.FormatInt(v<<by, 10), 1)
	}
	for _, m := range arithProduct.FindAllStringSubmatch(line, maxVariants) {
		v := 1.0
		for factor := range strings.SplitSeq(m[1], "*") {
			f, _ := strconv.ParseFloat(strings.TrimSpace(factor), 64) // the pattern matched digits
			v *= f
		}
		line = strings.Replace(line, m[0], strconv.FormatFloat(v, 'f', 0, 64), 1)
	}
	return line
}

// splitCommands splits a line at unquoted ";" and "&&". The ";;" of a case statement is returned as a command.
func splitCommands(line string) (out []string) {
	from, opened, quote := 0, 0, byte(0)
	for i := 0; i < len(line); i++ {
		two := line[i:min(i+2, len(line))]
		switch c := line[i]; {
		case c == '\\':
			i++
		case quote != 0:
			if c == quote {
				quote = 0
			}
		case c == '"' || c == '\'':
			quote, opened = c, i
		case c == ';' || two == "&&":
			out = append(out, strings.TrimSpace(line[from:i]))
			if two == ";;" {
				out = append(out, two)
			}
			if two == ";;" || two == "&&" {
				i++
			}
			from = i + 1
		}
	}
	last := line[from:]
	if quote != 0 && !openValue.MatchString(line[from:opened]) { // a multi-line string, as after bash -c
		last = line[from:opened] + " " + line[opened+1:]
	}
	return append(out, strings.TrimSpace(last))
}

var openValue = lazyregexp.New(`\b` + namePattern + `=$`)
