package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"busbw/reports/base/atomicfile"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

func manCommand() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "man [COMMAND…]",
		Short: "Print the manual page of a command",
		Long: `Print the manual page of busbw, or of one of its commands, for man(1). Packages and
make install include the pages.`,
		Example: `  busbw man run | man -l -
  busbw man --output /usr/local/share/man/man1 # all pages`,
		Args: commandArgs,
		ValidArgsFunction: func(cmd *cobra.Command, _ []string, _ string) (names []string, _ cobra.ShellCompDirective) {
			for _, c := range cmd.Root().Commands() {
				if c.IsAvailableCommand() {
					names = append(names, c.Name()+"\t"+c.Short)
				}
			}
			return names, cobra.ShellCompDirectiveNoFileComp
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if dir != "" {
				if err := os.MkdirAll(dir, 0o755); err != nil {
					return err
				}
				return writeManPages(cmd.Root(), dir)
			}
			c, _, err := cmd.Root().Find(args)
			if err != nil {
				return err
			}
			_, err = io.WriteString(cmd.OutOrStdout(), manPage(c))
			return err
		},
	}
	cmd.Flags().StringVar(&dir, "output", "", "write all pages to this directory")
	return cmd
}

// writeManPages writes the pages of a command and all of its subcommands.
func writeManPages(c *cobra.Command, dir string) error {
	kind := atomicfile.KindByHead("a manual page of busbw", `^\.TH BUSBW\S* 1 "" "busbw `)
	if err := atomicfile.Replace(filepath.Join(dir, manName(c)+".1"), kind, atomicfile.Text(manPage(c))); err != nil {
		return err
	}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() || sub.IsAdditionalHelpTopicCommand() {
			if err := writeManPages(sub, dir); err != nil {
				return err
			}
		}
	}
	return nil
}

func manName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

// manPage formats a command's help for man(1), keeping its line breaks and columns.
func manPage(c *cobra.Command) string {
	c.InitDefaultHelpFlag()
	var b strings.Builder
	part := func(title, text string) {
		text = strings.Trim(text, "\n")
		if text != "" {
			fmt.Fprintf(&b, ".SH %s\n.nf\n%s\n.fi\n", title, roff(text))
		}
	}
	name := manName(c)
	fmt.Fprintf(&b, ".TH %s 1 \"\" \"busbw %s\" \"busbw\"\n.SH NAME\n%s \\- %s\n",
		roff(strings.ToUpper(name)), roff(version), roff(name), roff(c.Short))
	fmt.Fprintf(&b, ".SH SYNOPSIS\n.B %s\n", roff(c.UseLine()))
	part("DESCRIPTION", c.Long)
	var subs, also []string
	for _, s := range c.Commands() {
		if s.IsAvailableCommand() {
			subs, also = append(subs, fmt.Sprintf("%-12s %s", s.Name(), s.Short)), append(also, roff(manName(s))+"(1)")
		}
	}
	part("COMMANDS", strings.Join(subs, "\n"))
	fmt.Fprintf(&b, ".SH OPTIONS\n")
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			b.WriteString(manFlag(f))
		}
	})
	part("EXAMPLES", c.Example)
	if !c.HasParent() {
		part("FILES", configPath+"\n    default settings for every command on this machine; see "+manName(c)+"-worker(1)")
		part("EXIT STATUS", exitStatusHelp)
	} else {
		also = append(also, roff(manName(c.Parent()))+"(1)")
	}
	fmt.Fprintf(&b, ".SH SEE ALSO\n%s\n", strings.Join(also, ", "))
	return b.String()
}

const exitStatusHelp = `0  success
1  error
2  usage error: an invalid flag, argument or setting
3  a problem was found: failed validation, a failed check or a slow component`

// manFlag formats a flag with its value type, usage and default.
func manFlag(f *pflag.Flag) string {
	value, usage := pflag.UnquoteUsage(f)
	head := "\\-\\-" + roff(f.Name)
	if f.Shorthand != "" {
		head = "\\-" + f.Shorthand + ", " + head
	}
	if value != "" {
		head += " " + strings.ToUpper(roff(value))
	}
	if f.DefValue != "" && f.DefValue != "false" && f.DefValue != "0" && f.DefValue != "[]" &&
		f.DefValue != "0s" && !strings.Contains(usage, "default") {
		usage += " (default " + f.DefValue + ")"
	}
	return ".TP\n.B " + head + "\n" + roff(usage) + "\n"
}

// roff escapes text so that troff prints it literally.
func roff(s string) string {
	s = strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "^", `\(ha`, "~", `\(ti`, `"`, `\(dq`).Replace(s)
	lines := strings.Split(s, "\n")
	for i, l := range lines {
		if strings.HasPrefix(l, ".") {
			lines[i] = `\&` + l
		}
	}
	return strings.Join(lines, "\n")
}
