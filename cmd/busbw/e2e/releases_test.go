package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
)

// release is a build of busbw.
type release struct{ version, program string }

// No earlier release has today's protocol, so each mixture is refused by name before anything is measured. Today's
// accept blames no node. make test-releases builds the releases.
func TestEarlierReleases(t *testing.T) {
	dir := os.Getenv("BUSBW_RELEASES")
	if dir == "" {
		t.Skip("make test-releases runs this")
	}
	programs, _ := filepath.Glob(filepath.Join(dir, "busbw-*"))
	if len(programs) == 0 {
		t.Fatalf("%s has no build of a release", dir)
	}
	today := release{"0.15", clitest.Binary()}
	for _, program := range programs {
		old := release{strings.TrimPrefix(filepath.Base(program), "busbw-"), program}
		for _, mix := range [][3]release{{today, old, old}, {today, today, old}, {old, today, today}, {old, old, today}} {
			coordinator, workers := mix[0], mix[1:]
			t.Run(coordinator.version+" with "+workers[0].version+" and "+workers[1].version, func(t *testing.T) {
				t.Parallel()
				join := startReleases(t, workers)
				refusedByName(t, coordinator, old, append([]string{"run", "--sizes", "8,1M", "--time", "5ms"}, join...))
				refusedByName(t, coordinator, old, append([]string{"pairs", "--bytes", "64K", "--time", "5ms"}, join...))
				refusedByName(t, coordinator, old, append([]string{"accept", "--bytes", "64K", "--time", "1ms", "--watch", "0s"}, join...))
				if coordinator == today {
					warnedByName(t, old, append([]string{"check", "--watch", "0s"}, join...))
					warnedByName(t, old, append([]string{"topo"}, join[:len(join)-2]...)) // it has no --nodes
				}
			})
		}
	}
}

func startReleases(t *testing.T, workers []release) (join []string) {
	t.Helper()
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(strings.Repeat("5a", 32)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	join = []string{"--secret-file", key, "--bind", "127.0.0.1:0"}
	for i, w := range workers {
		log := &launch.Tail{}
		cmd, _, _ := clitest.Command(t, append([]string{"worker", "--ranks", "1", "--name", []string{"first", "second"}[i]}, join...)...)
		cmd.Path, cmd.Args[0] = w.program, w.program
		cmd.Stdout, cmd.Stderr = log, log
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		})
		clitest.WaitForLog(t, log, ", gossip ")
		if i == 0 {
			_, address, _ := strings.Cut(log.String(), ", gossip ")
			address, _, _ = strings.Cut(address, "\n")
			join = append(join, "--join", address)
		}
	}
	return append(join, "--nodes", "2")
}

// warnedByName runs a command that only inspects nodes, and therefore goes on.
func warnedByName(t *testing.T, old release, args []string) {
	t.Helper()
	cmd, out, errs := clitest.Command(t, args...)
	status := clitest.ExitCode(cmd.Run())
	warning := regexp.MustCompile(`busbw: warning: .*` + old.version + `.*install one version everywhere`)
	if !warning.MatchString(errs.String()) {
		t.Errorf("%s: exit %d, want a warning that names %s:\n%s%s", args[0], status, old.version, out, errs)
	}
}

func refusedByName(t *testing.T, coordinator, old release, args []string) {
	t.Helper()
	cmd, out, errs := clitest.Command(t, args...)
	cmd.Path, cmd.Args[0] = coordinator.program, coordinator.program
	status := clitest.ExitCode(cmd.Run())
	text := strings.Join(strings.Fields(out.String()+errs.String()), " ")
	want := exitFail
	if coordinator == old && args[0] == "accept" && (old.version == "89571d8" || old.version == "4f6211a") {
		want = exitFound // the first two releases report the refusal as each node's reason
	}
	if status != want || !strings.Contains(text, old.version) || !strings.Contains(text, "install one version everywhere") {
		t.Errorf("%s: exit %d, want %d and a refusal that names %s:\n%s%s", args[0], status, want, old.version, out, errs)
	}
	if coordinator == old {
		return
	}
	lists, _ := filepath.Glob(filepath.Join(cmd.Dir, "acceptance", "*", "failing_nodes.txt"))
	for _, list := range lists {
		if blamed, _ := os.ReadFile(list); len(blamed) > 0 {
			t.Errorf("accept blames %s", blamed)
		}
	}
}
