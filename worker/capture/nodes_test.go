package capture

import (
	"cmp"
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

// nodesOf returns the nodes that have findings, with "-" for none.
func nodesOf(text string) string {
	var nodes []string
	for _, f := range Judge(text, 0) {
		nodes = append(nodes, cmp.Or(f.Node, "-"))
	}
	slices.Sort(nodes)
	return strings.Join(slices.Compact(nodes), ",")
}

const (
	activePort = "\nlink a/1 state ACTIVE physical_state LINK_UP\n"
	smallShm   = "\nshm 64M 0 64M 0% /dev/shm\n"
)

func TestOnlyAHostNameInAHeadingIsANode(t *testing.T) {
	for title, want := range map[string]string{
		"gpu01": "gpu01", "DGX-07": "DGX-07", "gpu01.example.com": "gpu01.example.com", "10.0.0.7": "10.0.0.7",
		"node gpu01": "gpu01", "Host: castor": "castor", "gpu01 (rack 3)": "gpu01", "node07": "node07",
		"Devices": "-", "castor": "-", "Bad node": "-", "A": "-", "2. GPU status": "-", "nvcc -V": "-", "状态": "-", "before": "-",
		"Step1": "-", "test-2": "-", "H100": "-", "GPU0": "-", "mlx5_0": "-", "ib0": "-", "RoCEv2": "-", "cuda-12.4": "-",
		"Xorg.2.log": "-", "/var/log/Xorg.2.log": "-", "gpuBurn2": "-", "Rank0": "-", "Port1": "-", "Section2": "-", "job123": "-",
		"iperf3": "-", "ubuntu22.04": "-",
	} {
		for _, form := range []string{"=== %s ===", "## %s", "*** %s ***", "--- %s ---"} {
			if got := nodesOf(fmt.Sprintf(form, title) + activePort); got != want {
				t.Errorf(form+": nodes %q, want %q", title, got, want)
			}
		}
	}
}

func TestHeadingNamesASwitch(t *testing.T) {
	var names []string
	for name := range ByNode("=== leaf-east ===\na\n=== What we saw ===\nb\n=== leaf2 ===\nc\n") {
		names = append(names, name)
	}
	if want := []string{"", "leaf-east", "", "leaf2"}; !slices.Equal(names, want) {
		t.Errorf("got %q, want %q", names, want)
	}
}

func TestWhatDividesAText(t *testing.T) {
	const (
		date   = "Tue Dec  1 10:00:00 UTC 2026"
		ibstat = "\nCA 'mlx5_0'\n Port 1:\n  State: Active\n  Physical state: LinkUp\n"
		dashes = "----------------"
	)
	by := func(hosts ...string) (lines string) {
		for _, host := range hosts {
			lines += "\n" + host + ":7:8 [0] NCCL INFO Channel 00/0 : 0[0] -> 1[0] [send] via NET/IB/0/GDRDMA\n"
		}
		return lines
	}
	for text, want := range map[string]string{
		"==> left box <==" + activePort + "==> Devices <==" + smallShm:                      "Devices,left box",
		"==> dmesg.txt <==" + activePort + "==> smi.txt <==" + smallShm:                     "-",
		"==> a/ibstat.txt <==" + activePort + "==> b/ibstat.txt <==" + activePort:           "a,b",
		"=== n1 ===\n=== Ports ===" + activePort + "=== n2 ===\n=== Ports ===" + activePort: "n1,n2",
		"### n1" + activePort + "## Elsewhere" + smallShm:                                   "-,n1",
		dashes + "\ncastor\n" + dashes + activePort:                                         "castor",
		dashes + "\nDevices\n" + dashes + activePort:                                        "-",
		"------\ncastor\n------" + activePort:                                               "-",
		"n1\nn2\n" + date + activePort:                                                      "-",
		"n2\n" + date + activePort:                                                          "n2",
		"n1" + ibstat + "n2\nn3" + ibstat:                                                   "n1,n2,n3",
		"==> castor <==" + activePort + "==> pollux <==\n":                                  "castor,pollux",
		"me@login:~$ ssh n1\nme@n1:~$ rdma link" + activePort:                               "n1",

		by("n1"):                                        "-",
		by("n1", "n2"):                                  "n1,n2",
		"n2\n" + date + by("n1", "n2"):                  "n1,n2",
		"=== llama-7b ===" + by("n1"):                   "n1",
		"=== alpha ===" + activePort + by("alpha"):      "alpha",
		"==> job.log <==" + activePort + by("n1", "n2"): "-,n1,n2",
		"==> rank0.log <==" + by("n1") + "==> rank8.log <==" + by("n2"):               "n1,n2",
		"==> a.log <==" + by("pod") + "==> b.log <==" + by("pod"):                     "a,b",
		"n1 | CHANGED | rc=0 >>" + by("4f3a") + "n2 | CHANGED | rc=0 >>" + by("77bc"): "n1,n2",
		"=== n1.lan ===" + activePort + "=== n3 ===" + activePort + by("n1", "n2"):    "n1.lan,n2,n3",
		"=== n1 ===" + activePort + "=== n2 ===" + activePort + by("n1"):              "n1,n2",
		by("n1", "n2", "  64  16  float  sumn1"):                                      "n1,n2",
	} {
		if got := nodesOf(text); got != want {
			t.Errorf("nodes %q, want %q in\n%s", got, want, text)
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
