package store

import (
	"fmt"
	"unsafe"

	"busbw/reports/record"
)

// Limits on the records of one file in memory. Without them, a few compressed kilobytes could demand any amount.
const (
	maxRecords     = 1 << 18
	maxMemoryBytes = 512 << 20 // 67 million samples
)

// MemoryBudget tracks the memory that the records of a file occupy.
type MemoryBudget struct{ records, bytes int }

// Add accounts for r. It returns an error if a limit is exceeded.
func (h *MemoryBudget) Add(r *record.Result) error {
	h.records++
	if h.records > maxRecords {
		return fmt.Errorf("more than %d records: split the file", maxRecords)
	}
	h.bytes += memorySize(r)
	if h.bytes > maxMemoryBytes {
		return fmt.Errorf("record %d exceeds the limit of %d MiB in memory: split the file", h.records, maxMemoryBytes>>20)
	}
	return nil
}

// mapEntryBytes is the approximate overhead of a map entry.
const mapEntryBytes = 64

// memorySize returns the approximate size of r in memory, in bytes.
func memorySize(r *record.Result) int {
	n := int(unsafe.Sizeof(*r)) + 8*(cap(r.Seconds)+cap(r.RankP50)+cap(r.RankNodes)) + cap(r.Pairs)*int(unsafe.Sizeof(record.Pair{}))
	for _, s := range [...]string{r.Run, r.Verb, r.Op, r.Algorithm, r.Engine, r.Scope, r.Link, r.Memory, r.Dtype, r.Redop,
		r.Mode, r.Layout, r.GPUWait, r.Average, r.Start, r.Source, r.Error} {
		n += len(s)
	}
	n += 8*(cap(r.RankP99)+cap(r.WrongNodes)) + len(r.Network.Link)
	for _, block := range r.Blocks {
		n += int(unsafe.Sizeof(block)) + 8*cap(block)
	}
	for _, item := range r.Inventory {
		n += int(unsafe.Sizeof(item)) + len(item.Name)
		for _, v := range item.Values {
			n += int(unsafe.Sizeof(v)) + len(v.Value) + stringsSize(v.Nodes)
		}
	}
	for _, d := range r.Defaults {
		n += int(unsafe.Sizeof(d)) + len(d.Name) + len(d.Value) + len(d.From) + 8*cap(d.Nodes)
	}
	if r.Split != nil {
		n += int(unsafe.Sizeof(*r.Split)) + len(r.Split.Rule) + stringsSize(r.Split.Names) + 8*cap(r.Split.Ranks)
	}
	for _, d := range r.Devices {
		n += int(unsafe.Sizeof(d)) + len(d.Name) + len(d.PCI)
	}
	for _, f := range r.PortFaults {
		n += int(unsafe.Sizeof(f)) + len(f.Error)
	}
	n += stringsSize(r.Notes) + stringsSize(r.Hosts)
	for _, m := range [...]map[string]string{r.Config, r.Effective} {
		for k, v := range m {
			n += mapEntryBytes + len(k) + len(v)
		}
	}
	for _, c := range r.Counters {
		n += int(unsafe.Sizeof(c)) + len(c.Name) + len(c.Most)
	}
	for _, x := range r.Readings {
		n += int(unsafe.Sizeof(x)) + len(x.Node) + len(x.Name) + len(x.Unit)
	}
	if r.Limit != nil {
		n += len(r.Limit.Name) + len(r.Limit.How)
	}
	if r.Verbs != nil {
		n += stringsSize(r.Verbs.Rails) + stringsSize(r.Verbs.Attributes)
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
		n += int(unsafe.Sizeof(*r.Stated)) + len(r.Stated.Time) + len(r.Stated.Failure)
	}
	if i := r.Incident; i != nil {
		n += int(unsafe.Sizeof(*i)) + len(i.Kind) + stringsSize(i.Nodes) + len(i.Verdict) + len(i.Remedy)
	}
	if r.PairLimits != nil {
		n += int(unsafe.Sizeof(*r.PairLimits)) + len(r.PairLimits.Profile)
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
	n := cap(texts) * int(unsafe.Sizeof(""))
	for _, s := range texts {
		n += len(s)
	}
	return n
}
