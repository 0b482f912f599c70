package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"busbw/reports/base/textfmt"
	"busbw/reports/record/cmdline"
)

// An mpirunHint gives busbw's way to say what some flags of mpirun say.
type mpirunHint struct {
	names  []string // with one dash or two
	letter string   // nccl-tests or perftest has it too, with a number
	way    string
}

func mpirunHints() []mpirunHint {
	return []mpirunHint{
		{names: []string{"np"}, way: "busbw starts a rank on each GPU of the nodes of --ssh HOSTS; " +
			"for fewer, give --ranks per node, or --local 1xRANKS on this machine"},
		{names: []string{"npernode", "ppn", "map-by"}, way: "busbw starts a rank on each GPU; for fewer, give --ranks per node"},
		{names: []string{"host", "hosts"}, letter: "H", way: "name the nodes with --ssh a,b or --ssh a:4,b:4"},
		{names: []string{"hostfile", "machinefile"}, way: "give the same file as --ssh ./FILE"},
		{names: []string{"genv"}, letter: "x", way: "busbw passes on NCCL's variables from its own environment, " +
			"so export them, or write NCCL_ALGO=Ring busbw run"},
		{names: []string{"mca", "bind-to", "allow-run-as-root", "oversubscribe"}, way: "omit it, because busbw uses no MPI"},
	}
}

// refuseMpirunArgs returns a usage error for the first word of a command line that belongs to mpirun. It runs before the
// parser, which would take -hostfile for -h, and -np for -n p.
func refuseMpirunArgs(root *cobra.Command, args []string) error {
	cmd, _, err := root.Find(args)
	if err != nil || len(args) > 0 && strings.HasPrefix(args[0], cobra.ShellCompRequestCmd) {
		return nil
	}
	for hasFlags := true; len(args) > 0; {
		word, used := args[0], 1
		switch {
		case word == "--":
			hasFlags = false
		case hasFlags && strings.HasPrefix(word, "-"):
			if err := refuseMpirunFlag(cmd.Flags(), args); err != nil {
				return usageError{err}
			}
			_, used = getoptFlag(cmd.Flags(), args) // its value may look like anything
		default:
			if p := programIn(word); p.isSet() {
				return usageError{fmt.Errorf("busbw starts no program of nccl-tests, but measures as it does: busbw run --as %s",
					textfmt.ShellQuote(p.name))}
			}
		}
		args = args[used:]
	}
	return nil
}

// refuseMpirunFlag returns an error if args begins with a flag of mpirun. It does not repeat the value, which may be a secret.
func refuseMpirunFlag(own *pflag.FlagSet, args []string) error {
	flag, value, isAttached := strings.Cut(args[0], "=")
	if !isAttached && len(args) > 1 {
		value = args[1]
	}
	name := strings.TrimLeft(flag, "-")
	if flag == "--"+name && own.Lookup(name) != nil {
		return nil
	}
	for _, hint := range mpirunHints() {
		isHit := slices.Contains(hint.names, name)
		if rest, ok := strings.CutPrefix(flag, "-"+hint.letter); ok && hint.letter != "" {
			flag, isHit = "-"+hint.letter, isText(cmp.Or(rest, value))
		}
		if flag == "--host" && !isText(value) { // short for nccl-tests' --host_rma_implementation
			continue
		}
		if isHit {
			return fmt.Errorf("%s is a flag of mpirun here: %s", flag, hint.way)
		}
	}
	return nil
}

// isText reports whether the value of a flag is there, and is no whole number.
func isText(value string) bool {
	_, err := strconv.ParseInt(value, 0, 64)
	return value != "" && err != nil
}

// programIn returns the program of nccl-tests that an argument names, if any. A log or a directory of logs may have such a name too.
func programIn(arg string) (p program) {
	info, err := os.Stat(arg)
	isInput := err == nil && (info.IsDir() || info.Mode()&0o111 == 0) || strings.Contains(arg, "=") // LABEL=FILE
	if isInput || p.Set(arg) != nil {
		return program{}
	}
	return p
}

// mpirunWarning returns a warning if this process is the first of several tasks of mpirun, or else "". args lacks the program.
func mpirunWarning(getenv func(string) string, args []string) string {
	for _, names := range []struct{ size, rank string }{
		{"OMPI_COMM_WORLD_SIZE", "OMPI_COMM_WORLD_RANK"}, // Open MPI
		{"PMI_SIZE", "PMI_RANK"},                         // Hydra: MPICH and Intel MPI
		{"MV2_COMM_WORLD_SIZE", "MV2_COMM_WORLD_RANK"},   // MVAPICH2
	} {
		tasks, _ := strconv.Atoi(getenv(names.size))
		if rank, _ := strconv.Atoi(getenv(names.rank)); tasks > 1 && rank == 0 {
			return fmt.Sprintf("each of the %d tasks of mpirun measures only its own machine. To measure between the nodes, "+
				"run this once, without mpirun and with its host list: busbw %s --ssh HOSTS",
				tasks, cmdline.Line(args))
		}
	}
	return ""
}
