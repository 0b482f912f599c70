package main

import (
	"cmp"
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
	switch {
	case err != nil:
		return noArgs(cmd.Root(), args)
	case len(rest) > 0 && !c.HasSubCommands():
		return usageError{fmt.Errorf("%s has no subcommand %q", c.CommandPath(), rest[0])}
	}
	return noArgs(c, rest)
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

// listFirst makes the help of cmd list these flags before the others.
func listFirst(cmd *cobra.Command, commonFlags ...string) {
	cmd.SetHelpFunc(layeredHelp{summary: cmd.Long, commonFlags: commonFlags}.print)
}

func (h layeredHelp) print(cmd *cobra.Command, _ []string) {
	cmd.InitDefaultHelpFlag()
	var common, connection, other, last pflag.FlagSet // the zero value keeps the order of insertion
	for _, name := range h.commonFlags {
		common.AddFlag(cmd.Flag(name))
	}
	for _, name := range h.ncclTestsFlags {
		last.AddFlag(cmd.Flag(name))
	}
	for _, name := range connectionFlags() {
		if f := cmd.Flag(name); f != nil && cmd.Flag("join") != nil && common.Lookup(name) == nil {
			connection.AddFlag(f)
		}
	}
	for _, all := range []*pflag.FlagSet{cmd.Flags(), cmd.InheritedFlags()} {
		all.VisitAll(func(f *pflag.Flag) {
			isListed := func(section *pflag.FlagSet) bool { return section.Lookup(f.Name) != nil }
			if !slices.ContainsFunc([]*pflag.FlagSet{&common, &connection, &other, &last}, isListed) {
				other.AddFlag(f)
			}
		})
	}
	sections := []string{h.summary + "\n"}
	add := func(title, text string) {
		if strings.TrimSpace(text) != "" {
			sections = append(sections, title+":\n"+strings.TrimSuffix(text, "\n")+"\n")
		}
	}
	flags := "Flags"
	if common.HasFlags() {
		flags = "Other flags"
	}
	add("Usage", usageLines(cmd))
	add("Common flags", common.FlagUsagesWrapped(helpWidth))
	add("Examples", cmd.Example)
	for _, t := range commandSections(cmd) {
		add(t.title, listCommands(t.commands))
	}
	add(flags, other.FlagUsagesWrapped(helpWidth))
	add("Connection flags", connection.FlagUsagesWrapped(helpWidth))
	add("More flags of nccl-tests (docs/reference/nccl-tests.md)", last.FlagUsagesWrapped(helpWidth))
	fmt.Fprintln(cmd.OutOrStdout(), strings.TrimSpace(strings.Join(append(sections, h.details), "\n")))
}

// printHelp prints the help of a command that has no layeredHelp of its own.
func printHelp(cmd *cobra.Command, args []string) {
	h := layeredHelp{summary: strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short))}
	switch {
	case cmd.IsAdditionalHelpTopicCommand():
		fmt.Fprintln(cmd.OutOrStdout(), h.summary)
		return
	case !cmd.HasParent():
		h.details = "busbw help COMMAND has the details, and busbw help nccl-variables the variables of NCCL that apply."
	case cmd.Flag("ngpus") != nil:
		h.ncclTestsFlags = rareNCCLTestsFlags()
	}
	h.print(cmd, args)
}

// connectionFlags returns the flags that say how to reach the workers, and which.
func connectionFlags() []string {
	return []string{"join", "secret-file", "nodes", "nodelist", "exclude", "wait", "wait-busy", "local", "ranks",
		"advertise", "iface", "bind", "data-ports", "config"}
}

func usageLines(cmd *cobra.Command) string {
	if cmd.HasAvailableSubCommands() {
		return "  " + cmd.CommandPath() + " COMMAND [flags]"
	}
	return "  " + cmd.UseLine()
}

func commandSections(cmd *cobra.Command) []task {
	if !cmd.HasParent() {
		return tasks()
	}
	return []task{{"Commands", cmd.Commands()}}
}

func listCommands(commands []*cobra.Command) string {
	var b strings.Builder
	for _, c := range commands {
		if c.IsAvailableCommand() {
			fmt.Fprintf(&b, "  %-11s %s\n", c.Name(), c.Short)
		}
	}
	return b.String()
}

// keepFormerName lets a flag be given by the name that it had in a release. Help does not show that name.
func keepFormerName(fl *pflag.FlagSet, former, name string) {
	others := fl.GetNormalizeFunc()
	fl.SetNormalizeFunc(func(fl *pflag.FlagSet, given string) pflag.NormalizedName {
		if given == former {
			given = name
		}
		return others(fl, given)
	})
}
