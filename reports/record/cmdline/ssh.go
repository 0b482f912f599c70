package cmdline

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"unicode"

	"busbw/reports/base/textio"
	"busbw/reports/record"
)

// The letters of the options of ssh(1), without and with an argument.
const (
	sshSwitches = "46AaCfGgKkMNnqsTtVvXxYy"
	sshOptions  = "BbcDEeFIiJLlmOoPpQRSWw"
)

func isPlainSSH(command string) bool {
	words, err := textio.ShellWords(command)
	return err == nil && areHarmless(words)
}

// areHarmless reports whether the words are ssh and its options, none of which can hold a secret.
func areHarmless(words []string) bool {
	if len(words) == 0 {
		return true
	}
	if !IsProgram(words[0]) || path.Base(words[0]) != "ssh" {
		return false
	}
	for rest := words[1:]; len(rest) > 0; rest = rest[1:] {
		letters, isOption := strings.CutPrefix(rest[0], "-")
		if !isOption {
			return false
		}
		if letters = strings.TrimLeft(letters, sshSwitches); letters == "" {
			continue
		}
		option, argument := letters[:1], letters[1:]
		if argument == "" && len(rest) > 1 {
			argument, rest = rest[1], rest[1:]
		}
		if !strings.Contains(sshOptions, option) || mayHoldSecret(option, argument) {
			return false
		}
	}
	return true
}

// IsProgram reports whether the first word of a command can only be a path. An assignment, or a command in quotes, is not.
func IsProgram(word string) bool { return !strings.ContainsFunc(word, isSeparator) }

func isSeparator(c rune) bool { return c == '=' || unicode.IsSpace(c) }

// mayHoldSecret judges an option of ssh with its argument. A value that ssh would refuse may be a misplaced password.
func mayHoldSecret(option, argument string) bool {
	fields := strings.FieldsFunc(strings.ReplaceAll(argument, `"`, ""), func(c rune) bool { return c == ',' || isSeparator(c) })
	switch {
	case slices.ContainsFunc(fields, func(f string) bool { return record.HoldsSecret("", f) }): // USER:PASSWORD@HOST
		return true
	case option == "p":
		return strings.ContainsFunc(argument, func(c rune) bool { return !unicode.IsDigit(c) })
	case option == "o" && len(fields) > 0:
		keyword := strings.ToLower(fields[0])
		holdsCommand := strings.HasSuffix(keyword, "command") && keyword != "permitlocalcommand"
		return holdsCommand || keyword == "setenv" || record.IsSecret(keyword)
	}
	return false
}

// minHiddenBytes is the shortest word that HideSSHCommand replaces. Shorter ones, such as "ssh" and "-p", are in every message.
const minHiddenBytes = 4

// HideSSHCommand returns the output of a command that Value redacts, without the command's arguments. A wrapper may echo them.
func HideSSHCommand(output string, command []string) string {
	if areHarmless(command) {
		return output
	}
	var hidden []string
	for _, word := range command[1:] {
		hidden = append(hidden, word)
		hidden = append(hidden, strings.FieldsFunc(word, func(c rune) bool { return c == '"' || c == '\'' || isSeparator(c) })...)
	}
	slices.SortFunc(hidden, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may contain another
	var pairs []string
	for _, word := range hidden {
		if len(word) >= minHiddenBytes {
			pairs = append(pairs, word, record.Redacted)
		}
	}
	return strings.NewReplacer(pairs...).Replace(output)
}
