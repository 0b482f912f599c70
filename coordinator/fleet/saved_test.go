package fleet

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/coordinator/profile"
	"busbw/reports/base/textio"
	"busbw/worker/capture"
)

// A list that no other node contradicts may be an excerpt, so it neither passes nor fails.
func TestSavedGPUsAgainstAProfile(t *testing.T) {
	p := &profile.Profile{Name: "four", GPUs: &profile.GPUs{Count: 4, Product: server}}
	for counts, want := range map[string]string{"4": "p", "3": "u", "333": "uuu", "43": "pf", "4483": "pppf"} {
		if got := savedStatuses(t, machinesOf(server, counts, "aaaa", false), p); got != want {
			t.Errorf("%s GPUs: statuses %s, expected %s", counts, got, want)
		}
	}
}

func TestSavedModelsOfNICs(t *testing.T) {
	for third, want := range map[string]string{"MT4129": "ppp", "MT4123": "ppu"} {
		var text strings.Builder
		for i, model := range []string{"MT4129", "MT4129", third} {
			fmt.Fprintf(&text, "==> node%d <==\nCA 'mlx5_0'\n\tCA type: %s\n\tPort 1:\n\t\tState: Active\n\t\tRate: 200\n", i, model)
		}
		if got := statusesInText(t, text.String(), nil); got != want {
			t.Errorf("%s: statuses %s, expected %s", third, got, want)
		}
	}
}

func TestSavedGPUsOnTheBus(t *testing.T) {
	const gpu = "%d1:00.0 Processing accelerators: Advanced Micro Devices, Inc. [AMD/ATI] Aqua Vanjaram [Instinct MI300X]\n" +
		"\t\tLnkCap:\tPort #0, Speed 32GT/s, Width x16\n\t\tLnkSta:\tSpeed 32GT/s, Width x16\n\n"
	for counts, want := range map[string]string{"888": "ppp", "887": "ppu", "881": "ppu", "221": "ppp"} {
		var text strings.Builder
		for i, count := range counts {
			fmt.Fprintf(&text, "==> node%d <==\n", i)
			for n := range count - '0' {
				fmt.Fprintf(&text, gpu, n)
			}
		}
		if got := statusesInText(t, text.String(), nil); got != want {
			t.Errorf("%s GPUs: statuses %s, expected %s", counts, got, want)
		}
	}
}

// If most nodes miss the profile's rate, the profile may be wrong. That holds for live nodes too.
func TestSavedPortsBelowTheProfile(t *testing.T) {
	p := &profile.Profile{Name: "fast"}
	for rates, want := range map[string]string{"442": "ppf", "422": "puu"} {
		var text strings.Builder
		for i, rate := range rates {
			fmt.Fprintf(&text, "==> node%d <==\nCA 'mlx5_0'\n\tPort 1:\n\t\tState: Active\n\t\tRate: %c00\n", i, rate)
		}
		found, err := capture.CheckFiles([]capture.File{capture.ReadFile(textio.Stdin(strings.NewReader(text.String())), 400)}, capture.CheckOptions{Gbps: 400})
		if got := initials(accept.CheckStatuses(found, p, nil)); err != nil || got != want {
			t.Errorf("rates %s: statuses %s, expected %s; %v", rates, got, want, err)
		}
	}
}

func TestSavedPortsAreCounted(t *testing.T) {
	p := &profile.Profile{Name: "two", NICs: &profile.NICs{Count: 2, Gbps: 400}}
	for counts, want := range map[string]string{"2": "p", "3": "p", "1": "u", "111": "uuu"} {
		var text strings.Builder
		for i, count := range counts {
			fmt.Fprintf(&text, "==> node%d <==\n", i)
			for n := range count - '0' {
				fmt.Fprintf(&text, "CA 'mlx5_%d'\n\tPort 1:\n\t\tState: Active\n\t\tRate: 400\n", n)
			}
		}
		if got := statusesInText(t, text.String(), p); got != want {
			t.Errorf("%s ports: statuses %s, expected %s", counts, got, want)
		}
	}
	if got := savedStatuses(t, machinesOf(server, "4", "a", false), &profile.Profile{Name: "none"}); got != "p" {
		t.Errorf("without ports in the profile: %s", got)
	}
}

// Saved ports count by their rate and link layer, and one beyond the profile's number fails no node.
func TestSavedPortsAreThoseOfTheProfile(t *testing.T) {
	p := &profile.Profile{Name: "eight", NICs: &profile.NICs{Count: 8, Gbps: 400, Link: "InfiniBand"}}
	const (
		data     = "State: Active\n\t\tPhysical state: LinkUp\n\t\tRate: 400\n\t\tLink layer: InfiniBand"
		storage  = "State: Active\n\t\tPhysical state: LinkUp\n\t\tRate: 400\n\t\tLink layer: Ethernet"
		disabled = "State: Down\n\t\tPhysical state: Disabled\n\t\tRate: 10\n\t\tLink layer: InfiniBand"
	)
	for _, c := range []struct {
		dataPorts  int
		last, want string
	}{{8, storage, "p"}, {7, storage, "u"}, {8, disabled, "p"}, {7, disabled, "f"}} {
		text := "==> node0 <==\n"
		for n, port := range append(slices.Repeat([]string{data}, c.dataPorts), c.last) {
			text += fmt.Sprintf("CA 'mlx5_%d'\n\tCA type: MT4129\n\tPort 1:\n\t\t%s\n", n, port)
		}
		if got := statusesInText(t, text, p); got != c.want {
			t.Errorf("%+v: status %s", c, got)
		}
	}
}

// Neither an earlier boot nor an error of DCGM itself is a fault of the node.
func TestSavedOutputFailsOnlyWithEvidence(t *testing.T) {
	const (
		boot = "[    0.000000] Linux version 6.8.0\n[   12.000000] NVRM: loading NVIDIA UNIX x86_64 Kernel Module  580.95.05\n"
		xid  = "[ 3600.000000] NVRM: Xid (PCI:0000:18:00): 79, pid=4000, GPU has fallen off the bus.\n"
		diag = "| Diagnostic | Result |\n| software | Pass |\n| pcie | Fail |\n" +
			"| Warning | There was an internal error during the test: 'A child process (4711) exited'  |\n| | GPU0: %s |\n+---+---+\n"
	)
	for text, want := range map[string]string{
		boot + xid + boot: "p", boot + boot + xid: "f", boot + xid + "Linux version 6.8.0 (from /proc/version)\n": "f",
		fmt.Sprintf(diag, "Pass"): "u", fmt.Sprintf(diag, "Fail"): "f",
	} {
		if got := statusesInText(t, "==> node0 <==\n"+text, nil); got != want {
			t.Errorf("status %s, expected %s, for\n%s", got, want, text)
		}
	}
}

// An error is dismissed only if the log shows that it preceded the last boot of the same node.
func TestOnlyAnEarlierBootIsDismissed(t *testing.T) {
	const (
		boot = "[    0.000000] Linux version 6.8.0\n"
		load = "[   12.000000] NVRM: loading NVIDIA UNIX x86_64 Kernel Module  580.95.05\n"
		xid  = "[ 3600.000000] NVRM: Xid (PCI:0000:18:00): 79, pid=4000, GPU has fallen off the bus.\n"
	)
	on := func(day, line string) string { return day + "10:00:00 gpu1 kernel: " + line }
	for name, c := range map[string]struct{ text, want string }{
		"repaired":           {on("Jan  2 ", xid) + on("Jan  4 ", boot) + on("Jan  4 ", load), "p"},
		"in the last year":   {on("Dec 30 ", xid) + on("Jan  4 ", boot) + on("Jan  4 ", load), "p"},
		"cat kern.log*":      {on("Jan  8 ", xid) + on("Jan  4 ", boot) + on("Jan  4 ", load), "f"},
		"in the next year":   {on("Jan  2 ", xid) + on("Dec 30 ", boot) + on("Dec 30 ", load), "f"},
		"journalctl -r":      {on("Mon 2026-01-05 ", xid) + on("Sun 2026-01-04 ", load) + on("Sun 2026-01-04 ", boot), "f"},
		"dmesg of two nodes": {boot + load + xid + boot + load, "f"},
	} {
		if got := statusesInText(t, c.text, nil); got != c.want {
			t.Errorf("%s: status %q, expected %s", name, got, c.want)
		}
	}
}
