package textio

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
)

// Setting is an environment variable that a script, a launcher or a job description sets.
type Setting struct {
	Name, Value string
	Bare        bool // there is no value: the variable is passed on unchanged, or unset
}

// Settings parses lines for the variables that they set. It knows NAME=VALUE, export, setenv, mpirun -x, Hydra's
// -genv, Slurm's --export, and the name and value of a container in YAML, which may be on two lines, and Python's os.environ.
// A sentence sets nothing.
type Settings struct {
	name string // variable whose value is on the next line
	verb string // option at the end of the previous line
}

// Line returns the settings of a line. only reports whether the line contains nothing else.
func (s *Settings) Line(line string) (set []Setting, only bool, err error) {
	line = strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(line), "#SBATCH"))
	line = trimPrompt(line)
	// A "#" before more than a setting is root's prompt, or begins a remark about what ran.
	if rest := strings.TrimLeft(line, "# \t"); strings.HasPrefix(line, "#") && !strings.Contains(rest, "#") {
		if set, isCommentedOut, _ := new(Settings).Line(rest); !isCommentedOut {
			return set, false, nil
		}
	}
	if m := pythonSetting.FindStringSubmatch(line); m != nil {
		return []Setting{{Name: m[1], Value: m[2]}}, true, nil
	}
	if i := strings.IndexByte(line, '#'); i == 0 || i > 0 && (line[i-1] == ' ' || line[i-1] == '\t') {
		line = line[:i]
	}
	words, err := ShellWords(strings.TrimSuffix(strings.TrimSpace(strings.TrimPrefix(line, "- ")), `\`))
	if err != nil {
		return nil, false, err
	}
	if set, ok := s.parseYAML(words); ok {
		return set, true, nil
	}
	s.name = ""
	verb := s.verb
	s.verb = ""
	if isSentence(words) {
		return nil, false, nil
	}
	only = len(words) > 0
	for i := 0; i < len(words); i++ {
		w := words[i]
		name, value, given := strings.Cut(w, "=")
		switch {
		case w == "-x":
			verb = w
			if i+1 == len(words) {
				s.verb = w // its argument is the next item of a list
			}
		case w == "export" || w == "env" || w == "set" || w == "declare" || w == "unset" || w == "+" || w == "-gx" || w == "then":
			verb = w
		case (w == "setenv" || w == "-genv" || w == "-env") && i+1 < len(words):
			next := words[i+1]
			i++
			name, value, given = strings.Cut(next, "=")
			if !given && i+1 < len(words) {
				i++
				value = words[i]
			}
			set = append(set, Setting{Name: name, Value: value})
		case name == "--export" && given:
			set = append(set, parseSlurmExport(value)...)
		case strings.HasPrefix(w, "-x") && isName(strings.TrimPrefix(name, "-x")):
			set = append(set, Setting{Name: name[2:], Value: value, Bare: !given})
		case isName(name) && (given || verb == "-x" || verb == "export" || verb == "unset"):
			set = append(set, Setting{Name: name, Value: value, Bare: !given})
		default:
			only, verb = false, ""
		}
	}
	return set, only && len(set) > 0, nil
}

// trimPrompt removes a shell prompt: "$ ", "me@gpu01:~$ ", "[root@gpu01 ~]# ".
func trimPrompt(line string) string {
	return line[len(shellPrompt.FindString(line)):]
}

var (
	shellPrompt   = lazyregexp.New(`^(?:\$|(?:[\w.-]+@[\w.-]+:[^\s$#]*|\[[\w.-]+@[^\]]+\])[$#]) +`)
	pythonSetting = lazyregexp.New(`^[\w.]+\[["'](\w+)["']\] *= *["']([^"']*)["']`)
	// proseWord matches the words of advice that are no part of a command.
	proseWord = lazyregexp.New(`(?i)^(?:try|use|using|add|setting|consider|please|you|should|the|to|or|and|with|without|unless):?$`)
	plainWord = lazyregexp.New(`^[A-Za-z]+[.,:]?$`)
)

// isSentence reports whether words only mention a setting, as in "try NAME=1" and "NAME=1 avoids this".
func isSentence(words []string) bool {
	isAssignment := func(w string) bool { return strings.Contains(w, "=") }
	at := slices.IndexFunc(words, isAssignment)
	if at < 0 {
		return false
	}
	after := words[at+1:]
	isAdvised := at > 0 && strings.EqualFold(words[at-1], "set") && (at > 1 || len(after) > 0)
	isExplained := len(after) > 1 && sliceutil.All(after, plainWord.MatchString)
	return isAdvised || isExplained || slices.ContainsFunc(words, proseWord.MatchString)
}

// parseYAML parses "name: X" followed by "value: Y", on one line or two.
func (s *Settings) parseYAML(words []string) (set []Setting, ok bool) {
	if len(words) >= 4 && strings.HasPrefix(words[0], "{") { // {name: X, value: Y}
		words[0] = strings.TrimPrefix(words[0], "{")
		if words[0] == "" {
			words = words[1:]
		}
		if len(words) >= 4 && words[0] == "name:" && words[2] == "value:" {
			return []Setting{{Name: strings.TrimSuffix(words[1], ","), Value: strings.TrimRight(words[3], "}")}}, true
		}
		return nil, false
	}
	switch {
	case len(words) == 2 && words[0] == "name:" && isName(words[1]):
		s.name = words[1]
		return nil, true
	case s.name != "" && len(words) > 0 && words[0] == "value:":
		set = []Setting{{Name: s.name, Value: strings.Join(words[1:], " ")}}
		s.name = ""
		return set, true
	// NAME: value
	case len(words) == 2 && strings.HasSuffix(words[0], ":") && isName(strings.TrimSuffix(words[0], ":")) &&
		strings.ToUpper(words[0]) == words[0]:
		return []Setting{{Name: strings.TrimSuffix(words[0], ":"), Value: words[1]}}, true
	}
	return nil, false
}

// parseSlurmExport parses the list of --export, whose values may contain commas.
func parseSlurmExport(list string) (set []Setting) {
	for item := range strings.SplitSeq(list, ",") {
		name, value, given := strings.Cut(item, "=")
		switch {
		case item == "ALL" || item == "NONE" || item == "NIL":
		case given:
			set = append(set, Setting{Name: name, Value: value})
		case len(set) > 0 && strings.ToUpper(item) != item:
			set[len(set)-1].Value += "," + item
		default:
			set = append(set, Setting{Name: item, Bare: true})
		}
	}
	return set
}

// isName reports whether w is a valid variable name.
func isName(w string) bool {
	return w != "" && !isDigit(w[0]) && !strings.ContainsFunc(w, func(c rune) bool {
		return c != '_' && (c < 'A' || c > 'Z') && (c < 'a' || c > 'z') && (c < '0' || c > '9')
	})
}

// ShellWords splits a line into words as a shell does, without expansions.
func ShellWords(line string) (words []string, err error) {
	var word strings.Builder
	in, quote := false, rune(0)
	for _, c := range line {
		switch {
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote, in = c, true
		case quote == 0 && (c == ' ' || c == '\t' || c == ';'):
			if in {
				words = append(words, word.String())
			}
			word.Reset()
			in = false
		default:
			word.WriteRune(c)
			in = true
		}
	}
	if quote != 0 {
		return nil, fmt.Errorf("a quotation mark (%c) is not closed", quote)
	}
	if in {
		words = append(words, word.String())
	}
	return words, nil
}
