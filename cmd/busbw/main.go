// Command busbw measures collective communication between and within the nodes of a cluster, without MPI.
//
// Each command parses its flags, calls one function and prints the result. Measuring belongs in
// coordinator/measure.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"busbw/reports/conclusion"
	"busbw/reports/terminal/fmtutil"
	"busbw/worker/agent"
)

// release is the number of this release. The Makefile reads it from here, and a test compares the chart's appVersion.
const release = "0.15"

// version is the release and its commit, "0.8+5659901d". The linker sets it (-X main.version=…).
var version = release

// Exit codes; a test pins them.
const (
	exitOK    = int(conclusion.ExitOK)
	exitFail  = int(conclusion.ExitIncomplete) // an error
	exitUsage = 2                              // a usage error
	exitFound = int(conclusion.ExitFound)      // the command ran and found a problem, such as wrong data or a failed check
)

// usageError is an invalid flag, argument or environment variable.
type usageError struct{ error }

func (u usageError) Unwrap() error { return u.error }

// Signals within duplicateSignalWindow of the first count as the same request to stop.
const duplicateSignalWindow = time.Second

func main() {
	if len(os.Args) < 2 || os.Args[1] != agent.RunnerVerb {
		// A write to a closed pipe must not kill the process, which is still storing results. SIGPIPE is caught
		// rather than ignored, because child processes would inherit the latter.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	} else {
		nameProcess()
	}
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // nohup(1) ignores it
		signals = append(signals, syscall.SIGHUP)
		// Whoever closes a terminal sends SIGHUP more than once, and that must not count as a second Ctrl-C.
		signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	// A second Ctrl-C kills the process. timeout(1) and job managers signal the process and then its group, which
	// must count as one signal.
	context.AfterFunc(ctx, func() { time.AfterFunc(duplicateSignalWindow, stop) })
	os.Exit(run(ctx, os.Args[1:])) // without stop, which exitOnInterrupt would take for Ctrl-C
}

// nameProcess sets the name that top shows. For a runner, which starts as /proc/self/exe, that would be "exe".
func nameProcess() {
	if comm, err := os.OpenFile("/proc/self/comm", os.O_WRONLY, 0); err == nil {
		_, _ = comm.WriteString("busbw")
		_ = comm.Close()
	}
}

func run(ctx context.Context, args []string) int {
	root := rootCommand()
	if err := refuseMpirunArgs(root, args); err != nil {
		return exitCode(err)
	}
	root.SetArgs(getoptArgs(root, args))
	out := ignoreBrokenPipe(os.Stdout)
	root.SetOut(out)
	root.SetErr(messageOutput())
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") && !strings.HasPrefix(args[0], cobra.ShellCompRequestCmd) {
		// Otherwise cobra would parse the flags after an unknown command as flags of busbw itself.
		if c, _, err := root.Find(args); err == nil && c == root {
			return exitCode(noArgs(root, args[:1]))
		}
	}
	cmd, err := root.ExecuteContextC(ctx)
	code := exitCode(err)
	if format, _ := cmd.Flags().GetString("format"); code == exitFail && format == fmtutil.JUnitFormat && isUnused(out) {
		_ = writeErrorAsJUnit(out, err) // the error has been printed
	}
	return code
}

// A task is a heading of busbw help with its commands.
type task struct {
	title    string
	commands []*cobra.Command
}

func tasks() []task {
	return []task{
		{"Main commands", []*cobra.Command{checkCommand(), runCommand(), acceptCommand(), sweepCommand(), planCommand(), reportCommand()}},
		{"Find faults", []*cobra.Command{topoCommand(), pairsCommand(), linkCommand(), mapCommand(), watchCommand(), selftestCommand()}},
		{"Work with results", []*cobra.Command{compareCommand(), importCommand(), resultsCommand(), profileCommand()}},
		{"Form a cluster", []*cobra.Command{workerCommand(), membersCommand()}},
		{"About busbw", []*cobra.Command{versionCommand(), manCommand(), completionCommand()}},
	}
}

func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "busbw",
		Short: "Measure collectives between and within the nodes of a cluster, without MPI",
		Long: `busbw measures AllReduce, broadcast and other collectives between nodes and within them.
It judges the results against limits, and names the faulty part. A worker runs on each node, and
the workers find each other by gossip. --ssh starts them for one command.

Run "busbw help COMMAND" for details, and "busbw help nccl-variables" for the variables of NCCL.`,
		Example: `  busbw check                                          # check this machine
  busbw accept                                         # give this machine's GPUs a verdict
  busbw run                                            # measure collectives on this machine
  busbw run --ssh a,b --engine nccl -e 1G              # measure NCCL on two nodes
  busbw accept --ssh 'gpu-[01-16]' --profile hgx-h100-ndr
  busbw sweep --ssh 'gpu-[01-16]' --env NCCL_ALGO=Ring,Tree
  busbw plan --profile hgx-h100-ndr --nodes 16,64,512  # predict larger clusters
  busbw report --profile hgx-h100-ndr all_reduce.log   # judge a log of nccl-tests`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          noArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.Version = version
	root.SetVersionTemplate("busbw {{.Version}}\n")
	root.CompletionOptions.DisableDefaultCmd = true // completionCommand replaces it
	root.SetHelpFunc(printHelp)
	for _, t := range tasks() {
		root.AddCommand(t.commands...)
	}
	root.AddCommand(runnerCommand(), sshWorkerCommand(), ncclVariablesTopic())
	addHelpCommand(root)
	completeValues(root)
	root.SetFlagErrorFunc(flagError) // all commands inherit it
	for _, c := range root.Commands() {
		if slices.Contains([]string{"report", "import", "compare", "results"}, c.Name()) {
			c.PersistentPreRun = exitOnInterrupt
		}
	}
	return root
}

// exitOnInterrupt lets Ctrl-C end a command that only reads input and may be blocked on a pipe or terminal. The
// pipe's writer was interrupted too, so its remaining output gets a second to arrive.
func exitOnInterrupt(cmd *cobra.Command, _ []string) {
	errs := cmd.ErrOrStderr()
	context.AfterFunc(cmd.Context(), func() {
		time.Sleep(time.Second)
		fmt.Fprintln(errs, "busbw: interrupted before the end of the input")
		os.Exit(exitFail)
	})
}
