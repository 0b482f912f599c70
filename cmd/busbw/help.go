package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"busbw/coordinator/settings"
)

// helpWidth is the number of columns that help text is wrapped to.
const helpWidth = 100

// addHelpCommand adds busbw help. Cobra would add it only on execution, after run has
// rejected it as an unknown command.
func addHelpCommand(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	for _, c := range root.Commands() {
		if c.Name() == "help" {
			c.Args = commandArgs
		}
	}
}

// commandArgs accepts no arguments, or the name of a command or help topic.
func commandArgs(cmd *cobra.Command, args []string) error {
	c, rest, err := cmd.Root().Find(args)
	if len(args) > 0 && (err != nil || c == cmd.Root() || len(rest) > 0) {
		return noArgs(cmd.Root(), args[:1])
	}
	return nil
}

// ncclVariablesTopic is the help topic that lists the variables of the native engine.
func ncclVariablesTopic() *cobra.Command {
	return &cobra.Command{
		Use:   "nccl-variables",
		Short: "NCCL environment variables that the native engine supports",
		Long: `The native engine supports these variables, with NCCL's meaning. --algo overrides NCCL_ALGO.
With --engine nccl, the NCCL library reads its variables itself.

` + settings.Help(helpWidth),
	}
}

// layeredHelp is the help of a command with many flags: the common ones come first, the details last.
type layeredHelp struct {
	summary        string
	commonFlags    []string // in the order shown
	ncclTestsFlags []string // rarely needed, and shown last
	details        string
}

// apply sets the help of cmd, and the description in its manual page.
func (h layeredHelp) apply(cmd *cobra.Command) {
	cmd.Long = h.summary + "\n\n" + h.details
	cmd.SetHelpFunc(h.print)
}

func (h layeredHelp) print(cmd *cobra.Command, _ []string) {
	var common, other, last pflag.FlagSet // the zero value keeps the order of insertion
	for _, name := range h.commonFlags {
		common.AddFlag(cmd.Flag(name))
	}
	for _, name := range h.ncclTestsFlags {
		last.AddFlag(cmd.Flag(name))
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(h.commonFlags, f.Name) && !slices.Contains(h.ncclTestsFlags, f.Name) {
			other.AddFlag(f)
		}
	})
	sections := []string{
		h.summary + "\n",
		"Usage:\n  " + cmd.UseLine() + "\n",
		"Common flags:\n" + common.FlagUsagesWrapped(helpWidth),
		"Examples:\n" + cmd.Example + "\n",
		"Other flags:\n" + other.FlagUsagesWrapped(helpWidth),
	}
	if last.HasFlags() {
		sections = append(sections, "More flags of nccl-tests (docs/nccl-tests.md):\n"+last.FlagUsagesWrapped(helpWidth))
	}
	fmt.Fprintln(cmd.OutOrStdout(), strings.Join(append(sections, h.details), "\n"))
}
