package main

import (
	"errors"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

func TestFlagsOfMpirunAreRefusedInEveryCommand(t *testing.T) {
	root, commands := rootCommand(), []string{"", "results show"}
	for _, c := range root.Commands() {
		commands = append(commands, c.Name())
	}
	for args, want := range map[string]string{
		"-np 16": "--ranks", "--np=2": "--ranks", "-host a,b": "--ssh", "--host a": "--ssh", "-H a:8": "--ssh", "-H10.0.0.1": "--ssh",
		"-hostfile h": "--ssh ./FILE", "--hostfile=h": "--ssh ./FILE", "-x NCCL_DEBUG": "export", "-x FI_TOKEN=hidden": "export",
		"all_reduce_perf -b 8": "--as all_reduce_perf", "-- ./build/all_gather_perf": "--as all_gather_perf",
	} {
		for _, command := range commands {
			err := refuseMpirunArgs(root, strings.Fields(command+" "+args))
			if !errors.As(err, new(usageError)) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
				t.Errorf("busbw %s %s: %v; expected %q", command, args, err, want)
			}
		}
	}
	if status := run(t.Context(), []string{"run", "-hostfile", "hosts"}); status != exitUsage {
		t.Errorf("-hostfile: exit status %d", status)
	}
}

func TestWordsThatOnlyLookLikeMpirun(t *testing.T) {
	t.Chdir(t.TempDir())
	clitest.WriteFile(t, "broadcast_perf", "a log")
	for _, line := range []string{
		"run -N 2 -x 0 -H 0", "run -x1 -H=0 -x -1 --host 0", "link -x 3", "run -h", "run --as all_reduce_perf", "run --as=all_reduce_perf",
		"run --output -np", "run -J -hostfile", "sweep --output all_reduce_perf", "import -o all_reduce_perf log", "report -- -np",
		"import broadcast_perf", "compare old=a/all_reduce_perf new=b/all_reduce_perf", "__complete run --as all_reduce_perf",
	} {
		if err := refuseMpirunArgs(rootCommand(), strings.Fields(line)); err != nil {
			t.Errorf("busbw %s: %v", line, err)
		}
	}
}
