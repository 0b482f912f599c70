package terminal

import (
	"slices"
	"strings"
	"unicode"
)

// programs are the programs that advice tells the user to run. A name that is also a noun has its subcommands.
func programs(name string) (subcommands []string, ok bool) {
	switch name {
	case "busbw":
		return strings.Fields("accept check compare completion help import link man map members pairs plan profile report " +
			"results run selftest sweep topo version watch worker"), true
	case "ip":
		return []string{"link", "addr", "address", "route", "rule", "neigh"}, true
	case "rdma":
		return []string{"link", "statistic", "system", "resource"}, true
	case "export", "unset", "sudo", "srun", "sbatch", "scontrol", "mpirun", "kubectl", "helm", "docker", "systemctl", "journalctl",
		"chmod", "chown", "ulimit", "sysctl", "modprobe", "lsmod", "dmesg", "echo", "cpupower", "numactl", "taskset", "lspci", "setpci",
		"ethtool", "nvidia-smi", "dcgmi", "mlxlink", "mlxconfig", "mlnx_qos", "mlxfwmanager", "ibstat", "ibdiagnet", "iblinkinfo",
		"ibnetdiscover", "ibqueryerrors", "ibportstate", "perfquery", "sminfo", "lldpctl", "lldpcli":
		return nil, true
	}
	return nil, false
}

// endsCommand reports whether a word is English that follows a command in a sentence. After a flag, a word such as
// "on" is the flag's value.
func endsCommand(last, word string) bool {
	switch word {
	case "are", "compares", "could", "does", "examines", "for", "has", "interleaves", "is", "judges", "lists", "predicts",
		"prints", "reached", "reaches", "reads", "says", "shows", "uses", "warns", "was", "#":
		return true
	case "a", "after", "again", "and", "as", "at", "before", "from", "if", "in", "inside", "it", "of", "on", "or", "that", "the",
		"there", "to", "under", "when", "whether", "which", "with", "without":
		return !strings.HasPrefix(last, "--") || strings.Contains(last, "=")
	}
	return false
}

// nextWord returns the word at the start of text, and what follows the blanks after it. With quotes, it is a word of
// the shell, which may hold blanks.
func nextWord(text string, quotes bool) (word, rest string) {
	end := 0
	for end < len(text) && text[end] != ' ' {
		switch c := text[end]; {
		case quotes && c == '\\':
			end++
		case quotes && (c == '\'' || c == '"'):
			end += 1 + strings.IndexByte(text[end+1:], c) // an apostrophe has no partner, and adds 0
		}
		end++
	}
	end = min(end, len(text))
	return text[:end], strings.TrimLeft(text[end:], " ")
}

// skipAssignments returns text without the words NAME=VALUE at its start. One that ends a clause is a part of the sentence.
func skipAssignments(text string) string {
	const maxAssignments = 300 // keeps the search of a text linear
	for range maxAssignments {
		plain, _ := nextWord(text, false)
		name, _, hasValue := strings.Cut(plain, "=")
		if !hasValue || !strings.Contains(name, "_") || name[0] < 'A' || name[0] > 'Z' {
			break
		}
		word, rest := nextWord(text, true)
		if strings.ContainsAny(word[len(word)-1:], ",;:)") {
			break
		}
		text = rest
	}
	return text
}

// cutCommand returns the command at the start of text, if there is one, and the text after it. Findings are stored as
// sentences, so the command is found by its form: from a program's name, or the variables before it, to the end of the clause.
func cutCommand(text string) (command, rest string) {
	name, rest := nextWord(skipAssignments(text), false)
	subcommands, ok := programs(strings.TrimLeft(name, "(`"))
	second, _ := nextWord(rest, false)
	if !ok || subcommands != nil && !slices.Contains(subcommands, strings.TrimRight(second, ",;:.)`")) {
		return "", text
	}
	for last := name; rest != ""; {
		word, after := nextWord(rest, true)
		isList := strings.HasSuffix(last, ";") && word == "export"
		if !isList && (strings.ContainsAny(last[len(last)-1:], ",;:)`") || word[0] == '(' || endsCommand(last, word)) {
			break
		}
		last, rest = word, after
	}
	return strings.TrimRight(text[:len(text)-len(rest)], " "), rest
}

// FindCommand splits a sentence around its first command, without the punctuation that encloses it. If there is no
// command, before is the whole text.
func FindCommand(text string) (before, command, after string) {
	for rest := text; rest != ""; _, rest = nextWord(rest, false) {
		if command, _ = cutCommand(rest); !strings.Contains(command, " ") { // a name alone may be a plain word, such as "unset"
			continue
		}
		start := len(text) - len(strings.TrimLeft(rest, "(`"))
		command = strings.TrimRight(strings.TrimLeft(command, "(`"), ",;:)`")
		return text[:start], command, text[start+len(command):]
	}
	return text, "", ""
}

// isUnit reports whether word is the unit of the number before it.
func isUnit(number, word string) bool {
	units := []string{"B", "KiB", "MiB", "GiB", "GB/s", "Gb/s", "GT/s", "ns", "µs", "us", "ms", "s", "min", "%"}
	return strings.ContainsAny(number[max(len(number)-1, 0):], "0123456789") && slices.Contains(units, strings.TrimRight(word, ",;:.)"))
}

// unbreakable splits text where a line may end: between words, but not before a unit, nor inside a command, which is
// there to be copied.
func (l Terminal) unbreakable(text string) (parts []string) {
	text = strings.TrimSpace(strings.Map(func(c rune) rune {
		if unicode.IsSpace(c) {
			return ' '
		}
		return c
	}, text))
	for text != "" {
		part, rest := cutCommand(text)
		if part == "" {
			part, rest = nextWord(text, false)
			part = l.Text(part)
		} else if !strings.Contains(part, "'") { // a quoted name must keep its letters in every locale
			part = l.Text(part)
		}
		if last := len(parts) - 1; last >= 0 && isUnit(parts[last], part) {
			parts, part = parts[:last], parts[last]+" "+part
		}
		parts, text = append(parts, part), rest
	}
	return parts
}
