package nodetest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

const vendorsFile = "/etc/vendor/topo.xml"

// reorderedPair returns two virtual machines with this /etc/nccl.conf.
func reorderedPair(conf string) []*Machine {
	ms := []*Machine{New(reorderedVM(), 1), New(reorderedVM(), 2)}
	for _, m := range ms {
		m.Put("etc/nccl.conf", conf)
	}
	return ms
}

func TestPortsBelongToTheGPUsOfTheTopologyFile(t *testing.T) {
	t.Parallel()
	ms := reorderedPair("NCCL_TOPO_FILE=" + vendorsFile)
	join := start(t, ms...)
	results, _ := measure(t, t.TempDir(), shortRun, join)
	for rank, rail := range results[0].Verbs.Rails {
		if want := fmt.Sprintf("mlx5_ib%d:1 ", reorderedNICs[rank%2]); !strings.HasPrefix(rail, want) {
			t.Errorf("rank %d uses %s, expected %s", rank, rail, want)
		}
	}
	if got := results[0].Config["NCCL_TOPO_FILE"]; got != vendorsFile {
		t.Errorf("the result has the topology file %q", got)
	}
	const gpu = 2
	link := fmt.Sprintf("link --nodes 2 --memory gpu --test write_bw -s 64K -n 10 -d mlx5_ib%d", reorderedNICs[gpu])
	code, out, errs := outside(t, t.TempDir(), append(strings.Fields(link), join...)...)
	if want := ms[0].Slots[gpu].GPUs[0]; code != 0 || !strings.Contains(out, want) {
		t.Errorf("exit %d, expected the GPU %s\n%s%s", code, want, out, errs)
	}
}

// A coordinator's file counts if it is trusted or the node's own. Otherwise only NCCL is refused.
func TestTopologyFileOfTheCommand(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("three clusters")
	}
	env := []string{"NCCL_TOPO_FILE=" + vendorsFile}
	for _, c := range []struct {
		name, conf, trusted string
		counts              bool
	}{
		{"trusted", "", "/etc/vendor", true}, {"the node's own", env[0], "none", true}, {"neither", "", "none", false},
	} {
		join := startWith(t, []string{"--trusted-dirs", c.trusted}, reorderedPair(c.conf)...)
		dir := t.TempDir()
		ask := func(line string) (code int, output string) {
			code, out, errs := outsideWith(t, dir, env, slices.Concat(strings.Fields(line), join)...)
			return code, out + errs
		}
		for line, sign := range map[string]string{
			"topo": record.PathPIX + " ", "check --nodes 2 --watch 0s": "", shortRun + " --nodes 2 --output out.jsonl": "mlx5_ib2",
		} {
			code, output := ask(line)
			if code != 0 || strings.Contains(output, "--trusted-dirs none") == c.counts || c.counts && !strings.Contains(output, sign) {
				t.Errorf("%s: %s: exit %d\n%s", c.name, line, code, output)
			}
		}
		stored, err := os.ReadFile(dir + "/out.jsonl")
		if err != nil || strings.Contains(string(stored), `"NCCL_TOPO_FILE":"`+vendorsFile) != c.counts {
			t.Errorf("%s: %v\n%s", c.name, err, stored)
		}
		if code, output := ask("run --nodes 2 --engine nccl --op all_reduce --scope global --sizes 1K -n 2 -w 1"); (code == 0) != c.counts {
			t.Errorf("%s: on NCCL: exit %d\n%s", c.name, code, output)
		}
	}
}
