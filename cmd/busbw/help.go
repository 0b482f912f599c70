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

// commonFlags returns the flags that the help of a command lists first, in their order. Commands with few flags have none.
func commonFlags(cmd *cobra.Command) []string {
	return strings.Fields(map[string]string{
		"busbw run": "ssh join secret-file nodes op minbytes maxbytes stepfactor as ngpus engine profile scope " +
			"algo sizes nodelist local format output",
		"busbw accept": "ssh sudo join secret-file nodes profile network only expect soak output",
		"busbw sweep":  "ssh join secret-file nodes ngpus engine workload as env op scope minbytes maxbytes sizes budget format output resume",
		"busbw pairs":  "ssh join secret-file nodes from profile network min only format",
		"busbw check":  "ssh sudo join secret-file from profile network all format",
		"busbw link":   "ssh join secret-file test bytes all ib-dev use_cuda min format",
		"busbw watch":  "ssh join secret-file from soak every output",
		"busbw plan":   "profile network like nodes op sizes what-if example format",
		"busbw worker": "join secret-file",
	}[cmd.CommandPath()])
}

// printHelp prints the first paragraph of a command's description, its examples, its flags from common to rare, and
// then the other paragraphs. For -h in args, it stops after the common flags, if the command has any.
func printHelp(cmd *cobra.Command, args []string) {
	description := strings.TrimSpace(cmp.Or(cmd.Long, cmd.Short))
	if cmd.IsAdditionalHelpTopicCommand() {
		fmt.Fprintln(cmd.OutOrStdout(), description)
		return
	}
	summary, details, _ := strings.Cut(description, "\n\n")
	sections := []string{summary + "\n"}
	add := func(title, text string) {
		if strings.TrimSpace(text) != "" {
			sections = append(sections, title+":\n"+strings.TrimSuffix(text, "\n")+"\n")
		}
	}
	add("Usage", usageLines(cmd))
	add("Examples", cmd.Example)
	for _, t := range commandSections(cmd) {
		add(t.title, listCommands(t.commands))
	}
	flags := groupFlags(cmd)
	otherTitle := "Flags"
	if flags.common.HasFlags() {
		otherTitle = "Other flags"
	}
	add("Common flags", flags.common.FlagUsagesWrapped(helpWidth))
	if isShort := slices.Contains(args, "-h") && !slices.Contains(args, "--help"); isShort && flags.common.HasFlags() {
		fmt.Fprintf(cmd.OutOrStdout(), "%s\nRun \"%s --help\" for all flags and details.\n", strings.Join(sections, "\n"), cmd.CommandPath())
		return
	}
	add(otherTitle, flags.other.FlagUsagesWrapped(helpWidth))
	add("Connection flags", flags.connection.FlagUsagesWrapped(helpWidth))
	add("More flags of nccl-tests (docs/reference/nccl-tests.md)", flags.rare.FlagUsagesWrapped(helpWidth))
	fmt.Fprintln(cmd.OutOrStdout(), strings.TrimSpace(strings.Join(append(sections, details), "\n")))
}

// flagGroups are the sections of a command's flags. The zero FlagSet keeps the order of insertion.
type flagGroups struct{ common, other, connection, rare pflag.FlagSet }

// groupFlags puts each flag of cmd into one section.
func groupFlags(cmd *cobra.Command) *flagGroups {
	cmd.InitDefaultHelpFlag()
	var groups flagGroups
	listed := map[string]bool{}
	add := func(section *pflag.FlagSet, names ...string) {
		for _, name := range names {
			if f := cmd.Flag(name); f != nil && !listed[name] {
				section.AddFlag(f)
				listed[name] = true
			}
		}
	}
	add(&groups.common, commonFlags(cmd)...)
	if cmd.Flag("ngpus") != nil {
		add(&groups.rare, rareNCCLTestsFlags()...)
	}
	if cmd.Flag("join") != nil {
		add(&groups.connection, connectionFlags()...)
	}
	for _, all := range []*pflag.FlagSet{cmd.Flags(), cmd.InheritedFlags()} {
		all.VisitAll(func(f *pflag.Flag) { add(&groups.other, f.Name) })
	}
	return &groups
}

// hideFlags keeps flags out of the help, the manual page and the completion. The command still parses them, so that it
// can explain why it refuses them.
func hideFlags(fl *pflag.FlagSet, names ...string) {
	for _, name := range names {
		fl.Lookup(name).Hidden = true
	}
}

// connectionFlags returns the flags that say how to reach the workers, and which.
func connectionFlags() []string {
	return []string{"ssh", "ssh-command", "ssh-program", "sudo", "join", "secret-file", "nodes", "nodelist", "exclude", "wait", "wait-busy",
		"local", "ranks", "advertise", "iface", "bind", "data-ports", "config"}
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
