package bench

import (
	"cmp"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// nodeDefaults holds the variables that the nodes set for a launch, as the results of each engine record them.
type nodeDefaults struct {
	native, nccl record.NodeSettings
	effective    map[string]string // for Effective on the native engine
}

// Bounds on the variables that nodes report.
const (
	maxDefaultLen   = 1000  // bytes of a name, value or source
	maxNoteLen      = 200   // bytes of a note
	maxDefaultCount = 10000 // distinct values of all nodes
)

// collectDefaults records the variables that the nodes' workers and NCCL configuration files set, and returns header
// lines for them.
func (b *Bench) collectDefaults(nodes []launch.OpenReply) (facts []string) {
	hosts := launch.Hosts(b.Nodes)
	d := &b.defaults
	all := groupByValue(nodes)
	for _, v := range all {
		if !v.Unused {
			d.effective = mergeEffective(d.effective, map[string]string{settings.CurrentName(v.Name): v.Value + " by " + v.From})
		}
		if !v.Unused || !b.req.OnNCCL() {
			d.native = append(d.native, v)
		}
		if _, isOfJob := b.req.NCCL[v.Name]; b.req.OnNCCL() && !isOfJob {
			v.Unused = false
			d.nccl = append(d.nccl, v)
		}
	}
	if slices.Equal(b.req.Engines, []string{record.NCCLEngine}) {
		return d.nccl.Lines(hosts)
	}
	return all.Lines(hosts)
}

// noteBlanksInHCAList warns if NCCL gets a list of devices of which it matches only a part. A runner warns only when it opens ports.
// It returns the notes that are new, as header lines.
func (b *Bench) noteBlanksInHCAList() (facts []string) {
	known := len(b.notes)
	lists := []string{b.req.NCCL[ncclenv.HCAName]}
	for _, s := range b.defaults.nccl {
		if s.Name == ncclenv.HCAName {
			lists = append(lists, s.Value)
		}
	}
	for _, value := range lists {
		if list, _ := ncclenv.ParseHCAList(value); list.WithBlanks != nil { // NCCL judges an invalid one
			b.notes = textfmt.AppendUnique(b.notes, textfmt.Clean(list.BlanksWarning(), maxNoteLen))
		}
	}
	return append(facts, b.notes[known:]...)
}

// groupByValue returns each distinct setting of the nodes, with the nodes that have it.
func groupByValue(nodes []launch.OpenReply) (all record.NodeSettings) {
	index := map[settings.FileSetting]int{}
	for node, n := range nodes {
		for _, f := range n.Files[:min(len(n.Files), settings.MaxNodeSettings)] {
			i, seen := index[f]
			if !seen && (len(all) == maxDefaultCount || !settings.IsVariable(f.Name)) {
				continue
			}
			if !seen {
				i = len(all)
				index[f] = i
				all = append(all, record.NodeSetting{Name: textfmt.Clean(f.Name, maxDefaultLen), Value: textfmt.Clean(f.Value, maxDefaultLen),
					From: textfmt.Clean(f.File, maxDefaultLen), Unused: f.Unused})
			}
			all[i].Nodes = append(all[i].Nodes, node)
		}
	}
	slices.SortStableFunc(all, func(a, b record.NodeSetting) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), len(b.Nodes)-len(a.Nodes))
	})
	for i := range all {
		if len(all[i].Nodes) == len(nodes) {
			all[i].Nodes = nil
		}
	}
	return mergeRareValues(all)
}

// mergeRareValues keeps every result small if each of thousands of nodes has its own value, as of NCCL_HOSTID.
func mergeRareValues(all record.NodeSettings) (kept record.NodeSettings) {
	for _, v := range all {
		first := len(kept) - 1 - record.MaxNodeValues
		if first < 0 || kept[first].Name != v.Name {
			kept = append(kept, v)
			continue
		}
		rest := &kept[len(kept)-1]
		rest.Value, rest.Nodes = record.DiffersByNode, append(rest.Nodes, v.Nodes...)
	}
	return kept
}

// addTo adds the defaults to a result that has its Hosts.
func (d *nodeDefaults) addTo(res *record.Result) {
	res.Defaults = d.native
	if res.OnNCCL() {
		res.Defaults = d.nccl
	}
	res.MergeDefaults()
}
