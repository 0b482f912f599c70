package nccllog

import (
	"bytes"
	"fmt"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// maxCPUSets limits the sets of CPUs that are kept of one job.
const maxCPUSets = 1 << 14

// affinity collects the CPUs to which NCCL binds the threads of each GPU.
type affinity struct {
	gpus        map[cpuSet][]int
	least, most int      // CPUs of a GPU; 0 if unknown
	worst       crowding // the most GPUs that have too few CPUs
}

// cpuSet is a set of CPUs of one host, as the log spells it.
type cpuSet struct{ host, cpus string }

// crowding is a set of GPUs whose threads share too few CPUs.
type crowding struct {
	host       string
	gpus, cpus int
	line       Quote
}

func (c crowding) String() string {
	return fmt.Sprintf("%d GPUs share %s", c.gpus, textfmt.Count(c.cpus, "CPU"))
}

// Since 2.28, NCCL also logs a binding that has no CPU near the GPU. It then leaves the threads where they are.
var affinityPattern = lazyregexp.New(`(?:Setting affinity for GPU (\d{1,4}) to|Affinity for GPU (\d{1,4}) is` +
	`(?: empty, ignoring\..*CPU affinity =)?) ([0-9a-f][0-9a-f,-]{0,400})(?:[.)\s]|$)`)

// parseAffinity parses a line that gives the CPUs of a GPU, and reports whether message is one.
func (l *Log) parseAffinity(message []byte, number int) bool {
	if !bytes.Contains(message, []byte("ffinity for GPU ")) {
		return false
	}
	m := affinityPattern.FindSubmatch(message)
	if m == nil {
		return true
	}
	gpu, _ := strconv.Atoi(string(m[1]) + string(m[2]))
	cpus := countCPUs(string(m[3]), m[1] == nil || listsCPUs(l.Version))
	a := &l.job.affinity
	set := cpuSet{l.LastHost, string(m[3])}
	if _, known := a.gpus[set]; cpus == 0 || !known && len(a.gpus) == maxCPUSets {
		return true
	}
	if a.gpus == nil {
		a.gpus, a.least = map[cpuSet][]int{}, cpus
	}
	a.least, a.most = min(a.least, cpus), max(a.most, cpus)
	if len(a.gpus[set]) < maxKept && !slices.Contains(a.gpus[set], gpu) {
		a.gpus[set] = append(a.gpus[set], gpu)
	}
	// Each GPU has a proxy thread that polls the network. Two CPUs are the two threads of one core.
	if n := len(a.gpus[set]); n > max(1, a.worst.gpus) && (cpus < n || cpus <= 2) {
		a.worst = crowding{l.LastHost, n, cpus, quote(message, number)}
		if n > l.crowded.gpus {
			l.crowded = a.worst
		}
	}
	return true
}

// listsCPUs reports whether a version of NCCL prints CPUs as a list, as it does since 2.27, instead of a mask.
func listsCPUs(version string) bool {
	var major, minor int
	n, _ := fmt.Sscanf(version, "%d.%d", &major, &minor)
	return n == 2 && (major > 2 || minor >= 27)
}

// maskPattern matches a hexadecimal mask of whole bytes, with a comma after every fourth.
var maskPattern = lazyregexp.New(`^(?:[0-9a-f]{2}){1,4}(?:,[0-9a-f]{8})*$`)

// countCPUs returns the size of a set such as "0-55,112-167" or "ff,000000ff", or 0 if it is neither. list decides
// where both readings are possible, as for "30".
func countCPUs(text string, list bool) (n int) {
	if !list && maskPattern.MatchString(text) {
		for part := range strings.SplitSeq(text, ",") {
			word, _ := strconv.ParseUint(part, 16, 32)
			n += bits.OnesCount64(word)
		}
		return n
	}
	for part := range strings.SplitSeq(text, ",") {
		from, to, isRange := strings.Cut(part, "-")
		if !isRange {
			to = from
		}
		first, err1 := strconv.ParseUint(from, 10, 16)
		last, err2 := strconv.ParseUint(to, 10, 16)
		if err1 != nil || err2 != nil || last < first {
			return 0
		}
		n += int(last-first) + 1
	}
	return n
}

// String describes the job's binding, or returns "" if the log does not show it.
func (a *affinity) String() string {
	switch {
	case a.worst.gpus > 0:
		return a.worst.String()
	case a.most == 0:
		return ""
	case a.least == a.most:
		return "each GPU may use " + textfmt.Count(a.most, "CPU")
	}
	return fmt.Sprintf("each GPU may use %d to %d CPUs", a.least, a.most)
}

// finding returns the warning for the crowding.
func (c crowding) finding(file string) record.Finding {
	where := "one core"
	if c.cpus > 2 {
		where = textfmt.Count(c.cpus, "CPU")
	} else if c.cpus == 2 {
		where = "2 CPUs, probably one core"
	}
	return record.Finding{
		ID: findingid.NCCLAffinity, Verdict: record.Warn, Subject: strings.TrimSuffix("CPU affinity on "+c.host, " on "),
		Got: fmt.Sprintf("%d GPUs are bound to %s, so NCCL's threads take turns", c.gpus, where), Want: "a core for each GPU",
		Evidence: []record.Evidence{c.line.Evidence(file)},
		Remedy: "do not bind a process to one core (mpirun --bind-to none, srun --cpu-bind=none), " +
			"or set NCCL_IGNORE_CPU_AFFINITY=1, and measure again",
	}
}
