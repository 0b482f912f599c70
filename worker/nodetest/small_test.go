package nodetest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/store"
)

// A user types commands on a machine.
type user struct {
	*testing.T
	machine *Machine
	dir     string
	program string // the directory of busbw
}

// smallMachine returns a machine with more lines in its fakecuda.conf. Its GPUs have 64 MiB.
func smallMachine(name string, n int, cuda ...string) *Machine {
	m := New(platform(name), n)
	m.CUDA = slices.Concat(cuda, []string{"FAKECUDA_MEM=64", fmt.Sprint("FAKECUDA_HOST=", n)}, m.CUDA)
	return m
}

func newUser(t *testing.T, m *Machine) user { return user{t, m, install(t, m), built} }

// enter runs a command line in a shell, and returns its output. It must end with one of the statuses.
func (u user) enter(line string, statuses ...int) string {
	u.Helper()
	cmd := Command(u.dir, u.machine, "/bin/sh", "-c", "PATH="+u.program+":$PATH; "+line)
	var out bytes.Buffer
	cmd.Dir, cmd.Stdout, cmd.Stderr = u.dir, &out, &out
	err := cmd.Run()
	u.Logf("$ %s\n%s", line, &out)
	if !slices.Contains(statuses, cmd.ProcessState.ExitCode()) {
		u.Errorf("%s: %v, expected an exit status of %v", line, err, statuses)
	}
	return out.String()
}

func (u user) results(name string) []record.Result {
	u.Helper()
	all, _, err := store.ReadFile(filepath.Join(u.dir, name))
	if err != nil || len(all) == 0 {
		u.Fatalf("%s has %d results: %v", name, len(all), err)
	}
	return all
}

// nextCommand returns the next step of an output if that is a command, and otherwise "".
func nextCommand(out string) string {
	if m := regexp.MustCompile(`(?m)^next +((\w+=\S+ )*busbw .*)`).FindStringSubmatch(out); m != nil {
		return m[1]
	}
	return ""
}

// follow enters a command and each next command that busbw prints. All must succeed, and none may come twice.
func (u user) follow(line string) {
	u.Helper()
	u.followWith(line, func(line string) string { return u.enter(shortened(line), 0) })
}

// followWith is follow with another way to enter a line.
func (u user) followWith(line string, enter func(line string) (out string)) {
	u.Helper()
	const maxSteps = 5
	for entered := []string(nil); line != ""; line = nextCommand(enter(line)) {
		if slices.Contains(entered, line) || len(entered) == maxSteps {
			u.Errorf("the advice leads from %q to %q", entered, line)
			return
		}
		entered = append(entered, line)
	}
}

// acceptAlone returns an acceptance with a limit that any rate meets. The copies of a quick test are too small for a reference.
func (u user) acceptAlone() string {
	u.Helper()
	const profile = `name: alone
limits:
  - {test: host to device, at_least: 0.00001, unit: GB/s, source: this test}
`
	if err := os.WriteFile(filepath.Join(u.dir, "alone.yaml"), []byte(profile), 0o600); err != nil {
		u.Fatal(err)
	}
	return "busbw accept --profile ./alone.yaml --bytes 64K"
}

// shortened adds flags that only save time, unless -defaults is given. The command's own flags override them.
func shortened(line string) string {
	if *defaults {
		return line
	}
	return strings.NewReplacer(
		"busbw check", "busbw check --watch 0",
		"busbw selftest", "busbw selftest -e 8",
		"busbw run", "busbw run -b 32K -e 32K -n 2 -w 0",
		"busbw sweep", "busbw sweep -e 1K -n 2 -w 0 --aa 0 --launches 2",
		"busbw accept --min", "busbw accept --time 2ms --bytes 64K --watch 0 --min",
		"busbw accept --ssh", "busbw accept --time 2ms --bytes 64K --watch 0 --ssh",
		"busbw accept", "busbw accept --time 2ms --watch 0", // one machine needs copies that are large enough for a reference
	).Replace(line)
}

func requireAllPlatforms(t *testing.T) {
	t.Helper()
	if !*allPlatforms {
		t.Skip("make test-platforms runs this")
	}
}

// firstCommands returns what a user tries first, with some acceptances. The key is a line of fakecuda.conf.
// With default flags, a sweep goes on until the GPUs are full, which takes the fakes minutes for each 10 MiB.
func firstCommands(acceptances ...string) map[string][]string {
	tests := append([]string{"busbw check", "busbw selftest"}, acceptances...)
	runs := []string{"busbw run", "busbw run --engine nccl"}
	sweeps := []string{"busbw sweep --env NCCL_ALGO=Tree", "busbw sweep --engine nccl --env NCCL_ALGO=Tree"}
	if !*defaults {
		return map[string][]string{"FAKECUDA_MEM=64": slices.Concat(tests, runs, sweeps)}
	}
	return map[string][]string{"FAKECUDA_MEM=256": tests, "FAKECUDA_MEM=64": runs, "FAKECUDA_MEM=16": sweeps}
}

// On a healthy machine, every command works with default flags, and so does every next command that it prints.
func TestSmallMachinesWorkByDefault(t *testing.T) {
	for _, p := range SmallPlatforms() {
		t.Run(p.Name, func(t *testing.T) {
			if p.Name != "workstation" {
				requireAllPlatforms(t)
			}
			t.Parallel()
			for memory, lines := range firstCommands("busbw accept") {
				u := newUser(t, smallMachine(p.Name, 1, memory))
				for _, line := range lines {
					if line == "busbw sweep --env NCCL_ALGO=Tree" && len(u.machine.gpus) == 1 { // it needs two
						u.enter(shortened(line), 1)
						continue
					}
					u.follow(line)
				}
			}
		})
	}
}

// The same holds for small clusters. The fakes' rates mean nothing, so the acceptance has limits that any rate meets.
// It leaves only a node unverified that has fewer GPUs than another of its type.
func TestSmallClustersWorkByDefault(t *testing.T) {
	for name, platforms := range map[string][]string{
		"two servers":   {"lab-server", "lab-server"},
		"two unequal":   {"ethernet-1", "ethernet-2"},
		"three unequal": {"wsl", "ethernet-1", "workstation"},
		"two and one":   {"ethernet-2", "ethernet-2", "ethernet-1"},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "two unequal" {
				requireAllPlatforms(t)
			}
			t.Parallel()
			const accept = "busbw accept --min 0.00001 --min-both 0.00001"
			acceptances := []string{accept}
			if name == "two unequal" { // there, auto has no limits
				acceptances = append(acceptances, accept+" --profile auto")
			}
			u := newUser(t, smallMachine("laptop", 9))
			for memory, lines := range firstCommands(acceptances...) {
				var machines []*Machine
				for i, p := range platforms {
					machines = append(machines, smallMachine(p, i+1, memory))
				}
				if !*defaults { // the default sizes would take hours at that rate
					withPacedNCCL(machines...)
				}
				join := fmt.Sprintf(" %s --nodes %d", strings.Join(start(t, machines...), " "), len(machines))
				smaller := slices.Index(platforms, "ethernet-1")
				for _, line := range lines {
					if smaller < 0 || !strings.HasPrefix(line, accept) {
						u.follow(line + join)
						continue
					}
					host := machines[smaller].Host
					expectAll(t, u.enter(shortened(line+join), 3), host+": GPUs: 1, but another node of its type has more",
						fmt.Sprintf("UNKNOWN: 1 of %d nodes could not be verified (%s)", len(machines), host))
				}
			}
		})
	}
}

// NCCL does not mix RDMA and sockets. The fix names the setting with which both nodes are tested over TCP.
func TestSmallServerBesideOneWithoutRDMA(t *testing.T) {
	t.Parallel()
	join := strings.Join(start(t, withPacedNCCL(smallMachine("lab-server", 1), smallMachine("ethernet-2", 2))...), " ")
	u, accept := newUser(t, smallMachine("laptop", 9)), "busbw accept --min 0.00001 --min-both 0.00001 --nodes 2 "+join
	out := u.enter(shortened(accept), 3)
	expectAll(t, out, "NCCL_IB_DISABLE=1")
	if strings.Contains(out, "--profile auto") {
		t.Error("the profile auto would fail the node without RDMA")
	}
	u.follow("NCCL_IB_DISABLE=1 " + accept)
}

func TestSmallMachineWithoutNCCL(t *testing.T) {
	t.Parallel()
	m := smallMachine("laptop", 1)
	m.WithoutNCCL = true
	if out := newUser(t, m).enter("busbw run --local 1x1 --engine nccl", 1); strings.Contains(out, "--resume") {
		t.Error("a second try cannot help")
	}
}
