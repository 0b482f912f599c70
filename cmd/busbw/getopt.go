package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"busbw/collectives/reduce"
)

// getoptArgs rewrites what nccl-tests' getopt accepts and pflag does not, for the commands that have its flags:
//   - a long name that busbw uses for something else, told apart by its value: --op sum, --memory 0;
//   - a value after -I, which is a switch in busbw: -I 1, -I0, --per_iter_timing 1;
//   - an unambiguous abbreviation of a long name: --warmup 5.
func getoptArgs(root *cobra.Command, args []string) []string {
	cmd, _, err := root.Find(args)
	if err != nil || cmd.Flags().Lookup("ngpus") == nil {
		return args
	}
	var out []string
	for len(args) > 0 && args[0] != "--" {
		words, used := getoptFlag(cmd.Flags(), args)
		out, args = append(out, words...), args[used:]
	}
	return append(out, args...)
}

// getoptFlag rewrites the flag at the start of args. It returns the new words and the number of words that they replace.
func getoptFlag(fl *pflag.FlagSet, args []string) (words []string, used int) {
	var flag *pflag.Flag
	var value string
	var attached bool
	word, long := strings.CutPrefix(args[0], "--")
	switch {
	case long:
		word, value, attached = strings.Cut(word, "=")
	case len(word) > 1 && word[0] == '-':
		flag, value, attached = fl.ShorthandLookup(word[1:2]), strings.TrimPrefix(word[2:], "="), len(word) > 2
	}
	used = 1
	if !attached && len(args) > 1 {
		value, used = args[1], 2
	}
	if long {
		flag = longFlag(fl, word, value)
	}
	_, notNumber := strconv.Atoi(value)
	switch {
	case flag == nil:
		return args[:1], 1
	case flag.Name == "per_iter" && notNumber == nil:
		return []string{"--per_iter=" + value}, used
	case flag.NoOptDefVal != "" && !attached || !attached && used == 1: // it takes no value, or the value is missing
		return []string{"--" + flag.Name}, 1
	case flag.NoOptDefVal != "" && !long: // several letters in one word
		return args[:1], 1
	}
	return []string{"--" + flag.Name + "=" + value}, used
}

// longFlag returns the flag that a long name means with this value, or nil.
func longFlag(fl *pflag.FlagSet, name, value string) *pflag.Flag {
	if own := fl.Lookup(name); own != nil && !hasNCCLTestsMeaning(name, value) {
		return own
	}
	table := slices.DeleteFunc(new(caseFlags).ncclTestsTable(), func(n ncclTestsFlag) bool { return !strings.HasPrefix(n.long, name) })
	if len(table) != 1 {
		return nil
	}
	meant := fl.Lookup(table[0].name())
	fl.VisitAll(func(other *pflag.Flag) {
		if name != table[0].long && strings.HasPrefix(other.Name, name) && other != meant {
			meant = nil // it also abbreviates one of busbw's own flags
		}
	})
	return meant
}

// hasNCCLTestsMeaning reports whether a value is one of nccl-tests, for a name that both programs use.
func hasNCCLTestsMeaning(name, value string) bool {
	switch name {
	case "op":
		_, err := reduce.ParseOp(value)
		return err == nil || value == eachValue || value == mulsum
	case "memory":
		_, err := strconv.Atoi(value)
		return err == nil
	}
	return false
}
