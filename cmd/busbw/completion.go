package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/profile"
	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// completionCommand returns the command that prints shell completion scripts.
func completionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "completion bash|zsh|fish",
		Short: "Print a shell completion script",
		Long:  "Print a shell completion script for commands and flags. Packages and make\ninstall include the scripts.",
		Example: `  source <(busbw completion bash)
  busbw completion zsh > "${fpath[1]}/_busbw"
  busbw completion fish > ~/.config/fish/completions/busbw.fish`,
		ValidArgs: []string{"bash", "zsh", "fish"},
		Args: func(cmd *cobra.Command, args []string) error {
			if err := cobra.MatchAll(cobra.ExactArgs(1), cobra.OnlyValidArgs)(cmd, args); err != nil {
				return usageError{fmt.Errorf("busbw completion: expected one of bash, zsh, fish")}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			root, out := cmd.Root(), cmd.OutOrStdout()
			switch args[0] {
			case "bash":
				return root.GenBashCompletionV2(out, true)
			case "zsh":
				return root.GenZshCompletion(out)
			default:
				return root.GenFishCompletion(out, true)
			}
		},
	}
}

// valuesAnnotation is the key of a flag's annotation that lists its possible values.
const valuesAnnotation = "values"

// setValues declares the possible values of a flag, if they differ between commands.
func setValues(fl *pflag.FlagSet, name string, values []string) {
	fl.Lookup(name).Annotations = map[string][]string{valuesAnnotation: values}
}

// flagValues returns the values to complete for a flag, and whether it also takes a file.
func flagValues(f *pflag.Flag) (values []string, orFile bool) {
	if values, ok := f.Annotations[valuesAnnotation]; ok {
		return values, false
	}
	switch f.Name {
	case "op":
		return valueNames(schedule.Ops()), false
	case "profile":
		return append(profile.Names(), profile.Auto), true
	case "engine":
		return settings.Engines(), false
	case "memory":
		return []string{bench.MemoryAuto, bench.MemoryGPU, record.MemoryHost}, false
	case "register":
		return launch.RegisterModes(), false
	}
	return nil, true
}

// completeValues registers completion for the flags of cmd and its subcommands. A list flag is completed item by item.
func completeValues(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		// This fails only for a flag that has its completion already.
		_ = cmd.RegisterFlagCompletionFunc(f.Name, func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
			values, orFile := flagValues(f)
			before := ""
			if _, several := f.Value.(pflag.SliceValue); several {
				before = typed[:strings.LastIndexByte(typed, ',')+1]
			}
			return completions(values, before, typed, orFile)
		})
	})
	for _, sub := range cmd.Commands() {
		completeValues(sub)
	}
}

// completions returns the values that continue typed. If there is none and orFile is set, the shell completes a file.
func completions(values []string, before, typed string, orFile bool) ([]string, cobra.ShellCompDirective) {
	var all []string
	for _, v := range values {
		if strings.HasPrefix(before+v, typed) {
			all = append(all, before+v)
		}
	}
	if len(all) == 0 && orFile {
		return nil, cobra.ShellCompDirectiveDefault
	}
	return all, cobra.ShellCompDirectiveNoFileComp
}
