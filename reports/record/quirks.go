package record

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/lazyregexp"
)

// LogFailureNote begins the note of a record whose imported log failed.
const LogFailureNote = "the imported log FAILED: "

// LogFailure returns why the log failed from which r was imported, or "". Release 133c6168 stored only the note.
func (r *Result) LogFailure() string {
	if r.Stated == nil {
		return ""
	}
	for _, note := range r.Notes {
		if cause, ok := strings.CutPrefix(note, LogFailureNote); ok && r.Stated.Failure == "" {
			return cause
		}
	}
	return r.Stated.Failure
}

// Predates reports whether r is from before release 0.minor. The first releases had no number.
func (r *Result) Predates(minor int) bool {
	var ownMajor, ownMinor int
	_, err := fmt.Sscanf(r.Source, "busbw %d.%d", &ownMajor, &ownMinor)
	return err != nil || ownMajor == 0 && ownMinor < minor
}

// Records reports whether r would show a variable that was set. Up to release 0.13, the native engine followed the
// NCCL_TOPO_FILE of /etc/nccl.conf, but did not store it.
func (r *Result) Records(name string) bool {
	return name != ncclenv.TopoFileName || r.Engine != NativeEngine || !r.Predates(14)
}

// UpgradeLinkDefaults supplies the Defaults of a link test of release 0.13 or earlier. It has them only in Effective, as
// "VALUE by SOURCE", and does not tell which nodes had them.
func (r *Result) UpgradeLinkDefaults() {
	if !r.LinkTest() || r.Defaults != nil || !r.Predates(14) {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(r.Effective)) {
		if value, from, ok := strings.Cut(r.Effective[name], " by "); ok && strings.HasPrefix(name, "NCCL_") {
			if strings.Contains(from, " by ") {
				value = DiffersByNode
			}
			r.Defaults = append(r.Defaults, NodeSetting{Name: name, Value: value, From: from})
		}
	}
}

// UpgradeGaps supplies the Gaps of a record of release 0.8 or earlier, which has them only as notes. The prefixes are the
// wording of those releases, and must not follow today's.
func (r *Result) UpgradeGaps() {
	if r.Gaps != nil {
		return
	}
	for _, old := range [...]struct {
		gap    Gap
		prefix string
		whole  bool // the prefix is a part of the text
	}{
		{GapRDMA, "between nodes over TCP, not RDMA: ", false},
		{GapGPUDirect, "pairs use host memory, because no port can use GPU memory; ", false},
		{GapFarPorts, "pairs use host memory, because jobs cannot use GPUDirect ", true},
		{GapPorts, "each rank uses ", true},
		{GapScopes, "skipped scope ", false},
	} {
		i := slices.IndexFunc(r.Notes, func(note string) bool { return strings.HasPrefix(note, old.prefix) })
		if i < 0 {
			continue
		}
		text := r.Notes[i]
		if !old.whole {
			text = text[len(old.prefix):]
		}
		r.Gaps = r.Gaps.With(Gaps{old.gap: text})
	}
}

var oldCollectiveHeading = lazyregexp.New(`^(\S+) (\d[^,]*)(?:, (\d{1,7}) nodes)?(?:, (.+))?$`)

// oldTestIDs is indexed by the headings of release 0.8 and earlier, and must not follow today's.
var oldTestIDs = map[string]TestID{
	"port, one way":            PortOneWayTest,
	"port, both ways":          PortBothWaysTest,
	"latency p50":              LatencyTest(50),
	"latency p99":              LatencyTest(99),
	"compute rate":             ComputeTest,
	"nic loopback":             DeviceTest(NICLoopback, false),
	"nic loopback, GPU memory": DeviceTest(NICLoopback, true),
	"host to device":           DeviceTest(HostToDevice, true),
	"device to host":           DeviceTest(DeviceToHost, true),
	"gpu to gpu":               DeviceTest(GPUToGPU, true),
}

// UpgradeTests supplies the ID or Collective of each test in a report of release 0.8 or earlier, which has only a heading.
func (d *Details) UpgradeTests() {
	upgrade := func(t *NodeTest) {
		if t.ID != "" || t.Collective.Nodes > 0 {
			return
		}
		t.ID = oldTestIDs[cmp.Or(t.Heading, t.Name)]
		if m := oldCollectiveHeading.FindStringSubmatch(t.Heading); m != nil {
			nodes, _ := strconv.Atoi(m[3])
			t.Collective = CollectiveTest{Op: m[1], Size: m[2], Nodes: max(1, nodes), Conditions: m[4]}
		}
	}
	for i := range d.Collectives {
		upgrade(&d.Collectives[i].NodeTest)
	}
	if d.NodeTable != nil {
		for i := range d.NodeTable.Tests {
			upgrade(&d.NodeTable.Tests[i])
		}
	}
}
