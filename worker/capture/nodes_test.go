package capture

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// TestNodesOfOneText checks that nodes are separated, whichever program gathered their output. Otherwise a slow
// port would hide behind a healthy port of the same name.
func TestNodesOfOneText(t *testing.T) {
	port := func(rate int) string {
		return fmt.Sprintf("CA 'mlx5_0'\n\tCA type: MT4129\n\tNumber of ports: 1\n\tFirmware version: 28.39.1002\n\tPort 1:\n"+
			"\t\tState: Active\n\t\tPhysical state: LinkUp\n\t\tRate: %d\n\t\tBase lid: 7\n\t\tSM lid: "+
			"1\n\t\tLink layer: InfiniBand\n", rate)
	}
	every := func(prefix string) func(string, int, string) string {
		return func(node string, i int, text string) string {
			p := strings.NewReplacer("NODE", node, "RANK", fmt.Sprint(i)).Replace(prefix)
			return p + strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n"+p) + "\n"
		}
	}
	above := func(line string) func(string, int, string) string {
		return func(node string, i int, text string) string {
			return strings.NewReplacer("NODE", node, "RANK", fmt.Sprint(i)).Replace(line) + "\n" + text
		}
	}
	for name, c := range map[string]struct {
		write func(node string, i int, text string) string
		want  string
	}{
		"ansible":          {above("NODE | CHANGED | rc=0 >>"), "gpu03"},
		"parallel-ssh":     {above("[RANK] 10:00:01 [SUCCESS] NODE"), "gpu03"},
		"tail":             {above("==> out/NODE.txt <=="), "gpu03"},
		"shell":            {above("root@NODE:~# ibstat"), "gpu03"},
		"shell of Red Hat": {above("[root@NODE ~]$ ibstat"), "gpu03"},
		"name":             {above("NODE"), "gpu03"},
		"salt":             {above("NODE:"), "gpu03"},
		"host":             {above("\nHost: NODE"), "gpu03"},
		"srun -l":          {every("RANK: "), "2"},
		"kubectl --prefix": {every("[pod/NODE/main] "), "gpu03"},
		"Hydra":            {every("[RANK] "), "2"},
		"syslog":           {every("Nov 30 10:00:00 NODE job[1234]: "), "gpu03"},
		"grep":             {every("NODE:"), "gpu03"},
		"pdsh":             {every("NODE: "), "gpu03"},
	} {
		text := ""
		for i := range 4 {
			text += c.write(fmt.Sprintf("gpu%02d", i+1), i, port([]int{400, 400, 200, 400}[i]))
		}
		var slow []string
		ports := 0
		for _, f := range Judge(text, 0) {
			if f.ID == "rdma-port-state" {
				ports++
			}
			if f.Verdict == record.Fail {
				slow = append(slow, f.Node+" "+f.ID)
			}
		}
		if got := strings.Join(slow, "; "); ports != 4 || got != c.want+" rdma-port-rate" {
			t.Errorf("%s: %d ports, failed: %q; want 4 and the port of %s\n%s", name, ports, got, c.want, text)
		}
	}
}

// TestNodesWithoutOutput checks that a node on which the command failed is reported.
func TestNodesWithoutOutput(t *testing.T) {
	good := "CA 'mlx5_0'\n\tPort 1:\n\t\tState: Active\n\t\tPhysical state: LinkUp\n\t\tRate: 400\n"
	for _, bad := range []string{"gpu03 | FAILED | rc=127 >>\n/bin/sh: 1: ibstat: not found\n",
		"gpu03 | FAILED | rc=127\n", "gpu03 | UNREACHABLE! => {\n    \"changed\": false\n}\n"} {
		text := "gpu01 | CHANGED | rc=0 >>\n" + good + "gpu02 | CHANGED | rc=0 >>\n" + good + bad
		found := Judge(text, 0)
		if !slices.ContainsFunc(found, func(f record.Finding) bool { return f.Node == "gpu03" && f.Verdict == record.Unknown }) {
			t.Errorf("nothing of gpu03 in %+v\n%s", found, text)
		}
		for _, f := range found {
			if f.ID == "output" && f.Node != "gpu03" {
				t.Errorf("%+v", f)
			}
		}
	}
}

func TestProseHeadings(t *testing.T) {
	const port, shm = "\nlink a/1 state ACTIVE physical_state LINK_UP\n", "\nshm 64M 0 64M 0% /dev/shm\n"
	for text, want := range map[string]string{
		"## What we saw" + port + "### 状态" + shm:                      "",
		"## Adapters" + port + "## Free space" + shm:                  "",
		"## castor" + port + "## pollux" + shm:                        "castor,pollux",
		"## Good node" + port + "## Bad node" + shm:                   "Bad node,Good node",
		"## Left box" + port + "## Right box" + port:                  "Left box,Right box",
		"## n1\n### Its ports" + port + "## n2\n### Its ports" + port: "n1,n2",
	} {
		var nodes []string
		for _, f := range Judge(text, 0) {
			nodes = append(nodes, f.Node)
		}
		slices.Sort(nodes)
		if got := strings.Join(slices.Compact(nodes), ","); got != want || nodes == nil {
			t.Errorf("%q: nodes %q, want %q", text, nodes, want)
		}
	}
}

// TestLauncherPrefixes checks that the prefixes that busbw import accepts do not change the findings.
func TestLauncherPrefixes(t *testing.T) {
	raw, err := os.ReadFile("../../docs/examples/ibstat.txt")
	if err != nil {
		t.Fatal(err)
	}
	summarize := func(text string) (summary []string) {
		for _, f := range Judge(text, 0) {
			summary = append(summary, fmt.Sprint(f.Verdict, " ", f.ID, " ", f.Subject))
		}
		return summary
	}
	want := summarize(string(raw))
	if len(want) == 0 {
		t.Fatal("no findings without a prefix")
	}
	for _, prefix := range []string{
		"0: ", " 0: ", "[0] ", "[rank0]:", "[pod/w-0/main] ", "Nov 30 10:00:00 gpu-a job[1234]: ", "(run pid=4321, ip=10.0.0.1) ",
		"[1,0]<stdout>:", "gpu01: ", "[gpu01] ", "nccl-1  | ", "> ", "[pod/w-0/main] 2026-11-30T10:00:00.1Z [1,0]<stdout>:",
	} {
		var text strings.Builder
		for line := range strings.Lines(string(raw)) {
			text.WriteString(prefix + line)
		}
		if got := summarize(text.String()); !slices.Equal(got, want) {
			t.Errorf("prefix %q: got %q, want %q", prefix, got, want)
		}
	}
}
