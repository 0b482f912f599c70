package store

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"unsafe"

	"busbw/reports/record"
)

// Limits on the records of one file in memory. Without them, a few compressed kilobytes could demand any amount.
const (
	maxRecords     = 1 << 18
	MaxMemoryBytes = 512 << 20 // 67 million samples
)

// MemoryBudget tracks the memory that the records of a file occupy. A writer and a reader come to the same count.
type MemoryBudget struct {
	records, bytes int
	repeated       bool           // the records are of a watch or a soak
	last           *record.Result // the latest value of each field that records share
}

// BudgetOf returns the budget after records, which may exceed it.
func BudgetOf(records []record.Result) (h MemoryBudget) {
	for i := range records {
		_ = h.Add(&records[i]) // Used shows that
	}
	return h
}

// BudgetShare returns the fraction of a reader's limits that records of so many bytes in all take.
func BudgetShare(records, bytes int) float64 {
	return max(float64(records)/maxRecords, float64(bytes)/MaxMemoryBytes)
}

// Used returns the fraction of the budget that is used.
func (h *MemoryBudget) Used() float64 { return BudgetShare(h.records, h.bytes) }

// Add accounts for r. It returns an error if a limit is exceeded. Afterwards r may share Verbs with an earlier record,
// and in a watch or a soak also Hosts, Pairs and Config.
func (h *MemoryBudget) Add(r *record.Result) error {
	h.records++
	if h.records > maxRecords {
		return fmt.Errorf("more than %d records: split the file", maxRecords)
	}
	own := h.deduplicate(r)
	h.bytes += memorySize(&own)
	if h.bytes > MaxMemoryBytes {
		return fmt.Errorf("record %d exceeds the limit of %d MiB in memory: split the file", h.records, MaxMemoryBytes>>20)
	}
	return nil
}

// deduplicate makes r share the large fields that repeat from record to record, and returns r without those.
func (h *MemoryBudget) deduplicate(r *record.Result) (own record.Result) {
	own, h.repeated = *r, h.repeated || isOfRound(r)
	if h.last == nil {
		h.last = &record.Result{}
	}
	if reflect.DeepEqual(r.Verbs, h.last.Verbs) {
		r.Verbs, own.Verbs = h.last.Verbs, nil
	}
	if h.repeated && slices.Equal(r.Hosts, h.last.Hosts) && maps.Equal(r.Config, h.last.Config) {
		r.Hosts, r.Config, own.Hosts, own.Config = slices.Clip(h.last.Hosts), h.last.Config, nil, nil
	}
	if h.repeated && slices.Equal(r.Pairs, h.last.Pairs) {
		r.Pairs, own.Pairs = slices.Clip(h.last.Pairs), nil
	}
	*h.last = record.Result{Verbs: cmp.Or(r.Verbs, h.last.Verbs), Hosts: r.Hosts, Config: r.Config, Pairs: r.Pairs}
	return own
}

// mapEntryBytes is the approximate overhead of a map entry.
const mapEntryBytes = 64

// memorySize returns the approximate size of r in memory, in bytes.
func memorySize(r *record.Result) int {
	n := int(unsafe.Sizeof(*r)) + 8*(len(r.Seconds)+len(r.RankP50)+len(r.RankNodes)) + len(r.Pairs)*int(unsafe.Sizeof(record.Pair{}))
	for _, s := range [...]string{r.Run, r.Verb, r.Op, r.Algorithm, r.Engine, r.Scope, r.Link, r.Memory, r.Dtype, r.Redop,
		r.Mode, r.Layout, r.GPUWait, r.Average, r.Start, r.Source, r.Error, r.ErrorKind, r.ErrorCause.What, r.ErrorCause.Remedy,
		r.ResumedOn, r.CopyOf} {
		n += len(s)
	}
	n += 8*(len(r.RankP99)+len(r.RankMean)+len(r.WrongNodes)+len(r.BusyNodes)) + len(r.Network.Link)
	for _, slot := range r.NICSlots {
		n += int(unsafe.Sizeof(slot)) + len(slot.NIC)
	}
	for _, block := range r.Blocks {
		n += int(unsafe.Sizeof(block)) + 8*len(block)
	}
	for _, item := range r.Inventory {
		n += int(unsafe.Sizeof(item)) + len(item.Name)
		for _, v := range item.Values {
			n += int(unsafe.Sizeof(v)) + len(v.Value) + stringsSize(v.Nodes)
		}
	}
	for _, d := range r.Defaults {
		n += int(unsafe.Sizeof(d)) + len(d.Name) + len(d.Value) + len(d.From) + 8*len(d.Nodes)
	}
	if r.Split != nil {
		n += int(unsafe.Sizeof(*r.Split)) + len(r.Split.Rule) + stringsSize(r.Split.Names) + 8*len(r.Split.Ranks)
	}
	if r.Logged != nil {
		n += int(unsafe.Sizeof(*r.Logged))
	}
	for _, d := range r.Devices {
		n += int(unsafe.Sizeof(d)) + len(d.Name) + len(d.PCI)
	}
	for _, f := range r.GPUProcesses {
		n += int(unsafe.Sizeof(f)) + len(f.Node) + len(f.Subject) + len(f.Got) + len(f.Want) + len(f.Remedy)
	}
	for _, f := range r.PortFaults {
		n += int(unsafe.Sizeof(f)) + len(f.Error)
	}
	n += stringsSize(r.Notes) + stringsSize(r.Hosts)
	for _, m := range [...]map[string]string{r.Config, r.Effective, r.HostNames} {
		for k, v := range m {
			n += mapEntryBytes + len(k) + len(v)
		}
	}
	for gap, text := range r.Gaps {
		n += mapEntryBytes + len(gap) + len(text)
	}
	for _, c := range r.Counters {
		n += int(unsafe.Sizeof(c)) + len(c.Name) + len(c.Most)
	}
	for _, x := range r.Readings {
		n += int(unsafe.Sizeof(x)) + len(x.Node) + len(x.Name) + len(x.Unit)
	}
	if r.Limit != nil {
		n += len(r.Limit.Name) + len(r.Limit.How) + len(r.Limit.Line.NarrowedBy)
	}
	if r.Verbs != nil {
		n += stringsSize(r.Verbs.Rails) + stringsSize(r.Verbs.Attributes)
	}
	if r.PairPorts != nil {
		n += int(unsafe.Sizeof(*r.PairPorts)) + stringsSize(r.PairPorts.Fewer) + stringsSize(r.PairPorts.Lacking)
	}
	if r.RunnerUp != nil {
		n += int(unsafe.Sizeof(*r.RunnerUp)) + len(r.RunnerUp.Algorithm)
	}
	if m := r.Model; m != nil {
		n += int(unsafe.Sizeof(*m)+unsafe.Sizeof(*m.Step)+unsafe.Sizeof(*m.Ratio)) + len(m.Measured)*int(unsafe.Sizeof(m.Measured[0]))
		n += len(m.Engine) + len(m.Algorithm) + len(m.Bottleneck) + len(m.Note) + stringsSize(m.Extrapolated)
		for _, f := range m.Basis {
			n += int(unsafe.Sizeof(f)) + len(f.Label) + len(f.Text)
		}
	}
	if r.Stated != nil {
		n += int(unsafe.Sizeof(*r.Stated)) + len(r.Stated.Time) + len(r.Stated.Failure) + len(r.Stated.Crash)
	}
	if i := r.Incident; i != nil {
		n += int(unsafe.Sizeof(*i)) + len(i.Kind) + stringsSize(i.Nodes) + len(i.Verdict) + len(i.Remedy)
	}
	if p := r.Profile; p != nil {
		n += int(unsafe.Sizeof(*p)) + len(p.Flag) + len(p.YAML) + len(p.Network)
	}
	if r.PairLimits != nil {
		n += int(unsafe.Sizeof(*r.PairLimits)) + len(r.PairLimits.Profile) + len(r.PairLimits.ProfileFlag)
		for node, leaf := range r.PairLimits.Leaves {
			n += stringsSize([]string{node, leaf})
		}
	}
	if ref := r.Reference; ref != nil {
		n += int(unsafe.Sizeof(*ref)) + len(ref.Link) + len(ref.Why)
	}
	if r.Behind != nil {
		n += int(unsafe.Sizeof(*r.Behind)) + len(r.Behind.Text)
	}
	if r.NVLink != nil {
		n += len(r.NVLink.Where)
	}
	return n
}

func stringsSize(texts []string) int {
	n := len(texts) * int(unsafe.Sizeof(""))
	for _, s := range texts {
		n += len(s)
	}
	return n
}
