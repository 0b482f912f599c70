package scaling

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// A trait is a respect in which two results must agree to be of the same test.
type trait struct {
	kind traitKind
	name string // of a setting
}

type traitKind int

// The kinds, in the order in which they are named.
const (
	datatype traitKind = iota
	engine
	placement
	grouping
	tool
	memory
	algorithm
	root
	mode
	aggregate
	options
	layout
	gpuModel
	nicModel
	systemModel
	ncclVersion
	network
	setting
)

func (t trait) compare(o trait) int {
	return cmp.Or(cmp.Compare(t.kind, o.kind), strings.Compare(t.name, o.name))
}

// traits holds the words for each trait that a result has.
type traits map[trait]string

// kindWords holds the words for each kind of trait but the settings. It is cheaper than traits, and each result needs one.
type kindWords [setting]string

// A testKey is equal for results with equal traits.
type testKey struct {
	words    kindWords
	settings string
}

func testKeyOf(r *record.Result, machines map[launchSite]*kindWords) testKey {
	settings := make([]string, 0, 16)
	for name, value := range record.Redact(r.Config) {
		if isSetting(name, value) {
			settings = append(settings, name+"="+value)
		}
	}
	slices.Sort(settings)
	return testKey{wordsOf(r, machines), strings.Join(settings, "\x00")}
}

func traitsOf(r *record.Result, machines map[launchSite]*kindWords) traits {
	all := traits{}
	for kind, words := range wordsOf(r, machines) {
		if words != "" {
			all[trait{kind: traitKind(kind)}] = words
		}
	}
	for name, value := range Settings(r) {
		all[trait{setting, name}] = name + "=" + value
	}
	return all
}

func wordsOf(r *record.Result, machines map[launchSite]*kindWords) (all kindWords) {
	site := siteOf(r)
	if machines[site] == nil { // nothing ran on these nodes
		site.nodes = anyNodes
	}
	if machines[site] != nil {
		all = *machines[site]
	}
	if r.Scope == record.IntraScope {
		all[network] = ""
	}
	all.set(gpuModel, "", r.GPUModelName())
	all.set(datatype, "", textfmt.Words(r.Dtype, r.Redop))
	all.set(engine, "", r.Engine)
	all.set(grouping, "", groupingText(r))
	all.set(memory, "memory ", r.Memory)
	all.set(mode, "", modeText(r))
	unsplit := *r
	unsplit.Split = nil // the grouping has it
	all.set(options, "", unsplit.Variant())
	if r.IsImported() {
		all.set(tool, "", r.Source)
		all.set(gpuModel, "", inventoryValues(r, record.ItemGPU)) // only if they are mixed
	} else { // a series of logs often has -g 8 on one node, and a process for each GPU on more
		all.set(layout, "", r.Layout)
	}
	switch {
	case r.Model != nil:
		all.set(engine, "model of ", r.Model.Engine)
		all.set(algorithm, "algorithm ", r.Model.Algorithm)
	case r.Algorithm != record.NCCLEngine && !strings.EqualFold(r.Algorithm, r.Config["NCCL_ALGO"]), r.Auto:
		all.set(algorithm, "algorithm ", r.RequestedAlgorithm())
	}
	if r.Root != nil {
		all.set(root, "root ", strconv.Itoa(*r.Root))
	}
	if r.Aggregate > 1 {
		all.set(aggregate, "", fmt.Sprintf("%d at a time", r.Aggregate))
	}
	return all
}

func (all *kindWords) set(kind traitKind, prefix, value string) {
	if value != "" {
		all[kind] = prefix + value
	}
}

// Settings returns the settings of r that can affect its speed, without secrets. Those for logging and the rendezvous
// often have another value in each job.
func Settings(r *record.Result) map[string]string {
	settings := maps.Clone(record.Redact(r.Config))
	maps.DeleteFunc(settings, func(name, value string) bool { return !isSetting(name, value) })
	return settings
}

func isSetting(name, value string) bool {
	return ncclpath.AffectsSpeed(name, value) && name != record.ImportedGPU
}

// modeText also tells the two timings of queued collectives apart, because a timed event after each one adds to its time.
func modeText(r *record.Result) string {
	if r.EndsOnly {
		return r.Mode + " and timed as one batch"
	}
	return r.Mode
}

// groupingText returns "" if one group has all ranks, whatever its scope is called.
func groupingText(r *record.Result) string {
	switch {
	case r.Split != nil:
		return r.SplitText()
	case r.Groups <= 1:
		return ""
	case r.Scope == record.CrossScope:
		return "scope cross (per rank)"
	case r.Scope == record.IntraScope && r.Nodes > 1:
		return "scope intra (per node)"
	}
	return "split into groups"
}

// A launchSite identifies the results that ran on the same machines in the same way. Not each of them records how.
type launchSite struct {
	run, engine string
	nodes       int
}

const anyNodes = -1

func siteOf(r *record.Result) launchSite { return launchSite{r.Run, r.Engine, r.Nodes} }

// machinesOf returns the traits of the hardware and the network at each site, and under anyNodes those of a run's last site.
func machinesOf(results []*record.Result) map[launchSite]*kindWords {
	machines := map[launchSite]*kindWords{}
	for _, atSite := range sliceutil.GroupBy(results, siteOf) {
		if sliceutil.All(atSite, func(r *record.Result) bool { return r.Error != "" }) {
			continue
		}
		all, site := &kindWords{}, siteOf(atSite[0])
		for _, r := range atSite {
			all.set(gpuModel, "", r.GPUModelName())
			all.set(nicModel, "", inventoryValues(r, record.ItemNIC))
			all.set(systemModel, "", inventoryValues(r, record.ItemSystem))
			all.set(ncclVersion, "NCCL ", r.Effective[record.NCCLVersion])
			all.set(network, "", networkText(r))
		}
		machines[site] = all
		site.nodes = anyNodes
		machines[site] = all
	}
	return machines
}

func inventoryValues(r *record.Result, name string) string {
	for _, item := range r.Inventory {
		if item.Name == name {
			values := sliceutil.Map(item.Values, func(v record.InventoryValue) string { return v.Value })
			slices.Sort(values)
			return strings.Join(values, " and ")
		}
	}
	return ""
}

// networkText names a lesser network. Most logs show none, and must not be kept apart from those that show RDMA.
func networkText(r *record.Result) string {
	switch overTCP := r.UsesLink(record.LinkTCP) || ncclpath.Presumed(r).Sockets; {
	case r.Nodes == 1 || !overTCP:
		return ""
	case r.OneMachine:
		return "over loopback"
	}
	return "over TCP"
}

func (t trait) isOfNetwork() bool {
	prefixes := []string{
		"NCCL_IB", "NCCL_NET", "NCCL_SOCKET", "NCCL_NSOCKS", "NCCL_CROSS_NIC", "NCCL_PXN", "NCCL_P2P_NET", "NCCL_P2P_PXN", "NCCL_COLLNET",
		"NCCL_NCHANNELS_PER_NET", "NCCL_GDR", "NCCL_DMABUF", "FI_", "OFI_NCCL_", "aws_ofi_",
	}
	return t.kind == network || slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(t.name, prefix) })
}

// isKnownLate reports whether a log shows the trait only once its test runs.
func (t trait) isKnownLate() bool { return t.kind == datatype || t.kind == root || t.kind == network }

func (all traits) without(drop func(trait) bool) traits {
	rest := maps.Clone(all)
	maps.DeleteFunc(rest, func(t trait, _ string) bool { return drop(t) })
	return rest
}

func (all traits) includes(some traits) bool {
	for t, words := range some {
		if all[t] != words {
			return false
		}
	}
	return true
}

// key is equal for equal traits.
func (all traits) key() string {
	var key []byte
	for _, t := range slices.SortedFunc(maps.Keys(all), trait.compare) {
		key = append(key, 0, byte(t.kind))
		key = append(key, all[t]...)
	}
	return string(key)
}

// differingTraits returns the traits in which tests differ, and always the grouping.
func differingTraits(tests []*test) []trait {
	agreeing := map[trait]int{} // the tests that agree with the first
	for _, one := range tests {
		for t, words := range one.traits {
			n := agreeing[t]
			if words == tests[0].traits[t] {
				n++
			}
			agreeing[t] = n
		}
	}
	maps.DeleteFunc(agreeing, func(t trait, n int) bool { return n == len(tests) && t.kind != grouping })
	return slices.SortedFunc(maps.Keys(agreeing), trait.compare)
}

// maxTraitLen bounds the characters of a trait. Lists of adapters are long, and may differ only near their end.
const maxTraitLen = 200

// describe returns the words for some of the traits, fit for printing.
func (all traits) describe(some []trait) string {
	var parts, unset []string
	for _, t := range some {
		if words := all[t]; words != "" {
			parts = append(parts, textfmt.Sanitize(words, maxTraitLen))
		} else if t.kind == setting {
			unset = append(unset, textfmt.SanitizeCell(t.name))
		}
	}
	if unset != nil {
		parts = append(parts, "without "+textfmt.Some(unset))
	}
	return strings.Join(parts, ", ")
}

func (all traits) title(op string, differing []trait) string {
	named := sliceutil.Filter(differing, func(t trait) bool { return t.kind != datatype })
	named = append(named, trait{kind: engine}, trait{kind: placement}, trait{kind: aggregate}, trait{kind: options}, trait{kind: network})
	slices.SortFunc(named, trait.compare)
	return textfmt.Words(op, all[trait{kind: datatype}]) + ", " + all.describe(slices.Compact(named))
}
