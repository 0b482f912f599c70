package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/spf13/cobra"

	"busbw/coordinator/profile"
	"busbw/coordinator/settings"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/store"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

func profileCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "profile",
		Short: "List, show and learn acceptance profiles",
		Long: `A profile describes the hardware that nodes of one type must have, and the limits
that they must reach, each with its message size and source. busbw accept
--profile judges nodes against it. A limit can be a share of the nodes' ports or
NVLinks; show prints what it comes to on the profile's own hardware.

For other hardware, busbw accept --profile auto builds a profile from the nodes.`,
		Example: `  busbw profile list
  busbw profile show hgx-h100-ndr > mine.yaml     # to change it
  busbw profile learn results/20261130-101500-3f2a.jsonl.zst --name mine > mine.yaml`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return usageError{fmt.Errorf("unknown %s %q; expected list, show or learn", cmd.CommandPath(), args[0])}
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(profileList(), profileShow(), profileLearn())
	return cmd
}

// listedProfile is an entry of busbw profile list.
type listedProfile struct {
	Name   string `json:"name"`
	Limits int    `json:"limits"`
	Title  string `json:"title"`
}

func profileList() *cobra.Command {
	var format string
	cmd := &cobra.Command{
		Use: "list", Short: "List the built-in profiles", Example: "  busbw profile list", Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var all []listedProfile
			rows := [][]string{{"NAME", "LIMITS", "HARDWARE"}}
			for _, n := range profile.Names() {
				p, err := profile.Builtin(n)
				if err != nil {
					return err
				}
				all = append(all, listedProfile{n, len(p.Limits), p.Title})
				rows = append(rows, []string{n, strconv.Itoa(len(p.Limits)), p.Title})
			}
			if format == fmtutil.JSONFormat {
				return fmtutil.WriteJSON(cmd.OutOrStdout(), all)
			}
			return terminal.WriteColumns(cmd.OutOrStdout(), rows)
		},
	}
	checkedFormatFlag(cmd, &format, tableOrJSON())
	return cmd
}

// profileFormats have the same keys, and --profile reads both.
func profileFormats() []string { return []string{"yaml", fmtutil.JSONFormat} }

func profileShow() *cobra.Command {
	var format string
	cmd := &cobra.Command{
		Use: "show NAME|FILE", Short: "Show a profile as YAML", Example: "  busbw profile show hgx-a100-hdr",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usageError{fmt.Errorf("%s takes one name; the profiles are %s", cmd.CommandPath(),
					strings.Join(profile.Names(), ", "))}
			}
			return nil
		},
		ValidArgsFunction: func(_ *cobra.Command, _ []string, typed string) ([]string, cobra.ShellCompDirective) {
			return completions(profile.Names(), "", typed, true)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			p, err := readProfile(args[0])
			if err = cmp.Or(checkFormat(format, profileFormats()), err); err != nil {
				return usageError{err}
			}
			if format == fmtutil.JSONFormat {
				return writeProfile(cmd.OutOrStdout(), p, format)
			}
			text, err := profile.Text(args[0]) // with its comments
			if err != nil {
				text, err = settings.ReadFile(args[0])
			}
			if err != nil {
				return usageError{err}
			}
			_, err = cmd.OutOrStdout().Write(text)
			return err
		},
	}
	formatFlag(cmd.Flags(), &format, profileFormats())
	return cmd
}

func writeProfile(out io.Writer, p *profile.Profile, format string) error {
	text, err := p.YAML()
	if err != nil {
		return err
	}
	if format != fmtutil.JSONFormat {
		_, err = out.Write(text)
		return err
	}
	if text, err = yaml.YAMLToJSON(text); err != nil {
		return err
	}
	return fmtutil.WriteJSON(out, json.RawMessage(text))
}

// readProfile loads a profile from a file if name contains a slash or a dot, and otherwise a built-in one.
func readProfile(name string) (*profile.Profile, error) {
	if name == profile.Auto {
		return nil, errors.New("profile auto is built from the nodes: busbw accept --profile auto saves it with its reports")
	}
	if !strings.ContainsRune(name, filepath.Separator) && !strings.Contains(name, ".") {
		return profile.Builtin(name)
	}
	in, err := os.Open(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("--profile %s: no such file; the built-in profiles are %s", name, strings.Join(profile.Names(), ", "))
	}
	if err != nil {
		return nil, fmt.Errorf("--profile: %w", err)
	}
	defer in.Close()
	p, err := profile.Parse(in, name)
	if err != nil {
		return nil, err
	}
	p.Selector = name
	return p, nil
}

// learnMargin parses a percentage. It requires the sign, because 0.05 could mean 5 % or 0.05 %.
func learnMargin(text string) (float64, error) {
	margin, err := percent(text)
	if err != nil || !strings.HasSuffix(text, "%") || margin >= 1 {
		return 0, usageError{fmt.Errorf("--margin %q: expected a percentage below 100 with its sign, for example 10%%", text)}
	}
	return margin, nil
}

func profileLearn() *cobra.Command {
	var name, marginText, format string
	cmd := &cobra.Command{
		Use: "learn FILE…", Short: "Derive a profile from the results of healthy nodes",
		Long: `Derive a profile from the results of busbw run, pairs or accept on healthy nodes,
or from their logs of nccl-tests. A directory stands for the same files as in report.
Each limit is the median of the measurements that it will judge, minus an
allowance for noise of at least --margin. A run that failed is refused, as is an
acceptance that failed or missed a limit, and results whose pair tests flag a node. Noisy
measurements, and an acceptance that left nodes unverified, cause a warning.`,
		Example: "  busbw profile learn acceptance/TIME-ID --name mine > mine.yaml",
		Args:    needsArgs("a results file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			margin, err := learnMargin(marginText)
			if err != nil {
				return err
			}
			set, err := inputs.Read(args, inputs.Options{})
			warn(cmd.ErrOrStderr(), set.Warnings)
			if err != nil {
				return err
			}
			all, warnings, err := recordsToLearn(set)
			if err != nil {
				return err
			}
			p, more, err := profile.Learn(name, all, margin)
			if err != nil {
				return err
			}
			warnings = append(more, warnings...)
			warn(cmd.ErrOrStderr(), warnings)
			return writeProfile(cmd.OutOrStdout(), p, format)
		},
	}
	cmd.Flags().StringVar(&name, "name", "learned", "name of the profile, without spaces")
	cmd.Flags().StringVar(&marginText, "margin", fmt.Sprintf("%g%%", 100*profile.DefaultMargin),
		"minimum distance of each limit below the median")
	checkedFormatFlag(cmd, &format, profileFormats())
	return cmd
}

// recordsToLearn returns the records of a set, as if its logs had been stored, and warns of each sign that its nodes are not healthy.
// Of the directory of an acceptance, it takes the main results. The others repeat pair tests under other conditions.
func recordsToLearn(set *inputs.Set) (all []record.Result, warnings []string, err error) {
	isSupplement := map[string]bool{}
	for _, dir := range set.Stored {
		if dir.Manifest != nil {
			return nil, nil, fmt.Errorf("%s is a sweep, whose settings differ: name the results file of one", dir.Path)
		}
		for _, path := range dir.Results {
			isSupplement[path] = dir.Lists(store.AcceptanceResults) && !store.IsMainResults(path)
		}
	}
	for _, file := range set.Files {
		if !file.Named && isSupplement[file.Path] {
			continue
		}
		if file.Text.Own {
			all = append(all, file.Records...)
		} else {
			all = append(all, inputs.Storable(file.Records, file.Text)...)
		}
		if why := failureOfReference(&file); why != "" {
			return nil, nil, fmt.Errorf("%s: a job failed (%s), so its rates are no reference; see busbw report, and leave that file out",
				file.Path, textfmt.SanitizeText(why))
		}
		for _, a := range slices.Concat(file.Text.Attachments.Accepted, file.Beside) {
			if isNoReference(&a) {
				return nil, nil, fmt.Errorf("%s: that acceptance failed or missed a limit, so its rates are no reference; repair the nodes, "+
					"or if they are healthy, accept them with limits that they reach", file.Path)
			}
			warnings = append(warnings, acceptanceWarnings(file.Path, &a)...)
		}
	}
	return all, warnings, nil
}

// failureOfReference returns the error or the wrong data that a run or a log shows, or "".
func failureOfReference(file *inputs.File) string {
	why, _ := file.Fault()
	results, _ := file.Results()
	if i := slices.IndexFunc(results, func(r record.Result) bool { return r.Verb == record.RunVerb && r.Error != "" }); i >= 0 {
		return cmp.Or(why, results[i].Error)
	}
	return why
}

// isNoReference reports whether an acceptance failed or missed a limit.
func isNoReference(a *conclusion.Acceptance) bool {
	return a.Verdict == record.Fail || slices.ContainsFunc(render.WorstResults(&a.Details), func(r record.ClusterResult) bool {
		return r.Verdict != record.Pass && r.Limit > 0 && (r.Value > r.Limit) == r.AtMost
	})
}

// acceptanceWarnings returns a warning about a file if not all nodes of its acceptance passed.
func acceptanceWarnings(file string, a *conclusion.Acceptance) []string {
	isPassing := func(v record.Verdict) bool { return v == record.Pass || v == record.Warn }
	passed := 0
	for _, n := range a.Nodes {
		if isPassing(n.Verdict) && !a.Unverified[n.Node] {
			passed++
		}
	}
	if passed == len(a.Nodes) && isPassing(a.Verdict) {
		return nil
	}
	w := fmt.Sprintf("%s: that acceptance ended with %s, %d of %s accepted: the profile is valid only if these nodes are healthy",
		file, textfmt.SanitizeCell(string(a.Verdict)), passed, textfmt.Count(len(a.Nodes), "node"))
	return []string{w}
}
