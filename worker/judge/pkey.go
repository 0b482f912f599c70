package judge

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// PKeys is the partition table of a port. Keys maps each index to its P_Key, or to 0 if the entry is empty.
type PKeys struct {
	Origin
	Node, Subject string
	Ethernet      bool // on Ethernet every port has only the default key
	Keys          map[int]uint16
	Chosen        int    // the job's NCCL_IB_PKEY; −1 if unknown
	Value         string // the job's NCCL_IB_PKEY_VALUE, which overrides Chosen; "" if unknown
}

// PKeyTable checks that the key in use grants full membership (bit 15). NCCL and busbw use index 0 by default. Two
// limited members of a partition cannot communicate (InfiniBand specification 10.9). Unless the port fails, the
// finding's State is the partition in use.
func PKeyTable(t PKeys) []record.Finding {
	f := record.Finding{ID: findingid.RDMAPKey, Node: t.Node, Subject: t.Subject, Verdict: record.Pass,
		Want: "a full-member P_Key (0x8000 set) at index 0"}
	if t.Ethernet {
		f.Verdict, f.Got, f.Want = record.NA, "RoCE has no partitions", ""
		return []record.Finding{f}
	}
	full, rows := -1, []string{}
	for _, i := range slices.Sorted(maps.Keys(t.Keys)) {
		k := t.Keys[i]
		rows = append(rows, fmt.Sprintf("%d: %#04x", i, k))
		if k&0x8000 != 0 && k&0x7fff != 0 && full < 0 {
			full = i
		}
		if k != 0 {
			f.Evidence = append(f.Evidence, t.evidence(fmt.Sprintf("pkeys/%d", i), fmt.Sprintf("%#04x", k)))
		}
	}
	value := ncclenv.From(map[string]string{"NCCL_IB_PKEY_VALUE": t.Value}).IB.PKeyValue
	used := max(t.Chosen, 0)
	row, reported := t.Keys[used]
	inUse := int(row)
	if value > 0 {
		inUse = value
	}
	switch {
	case len(f.Evidence) == 0:
		f.Verdict, f.Got = record.Unknown, "the table is empty or not reported"
	case full < 0:
		f.Verdict = record.Fail
		f.Got = "limited member only (" + strings.Join(firstEntries(rows), ", ") + "): limited members cannot communicate with each other"
		f.Remedy = "make the port a full member of its partition in the subnet manager (partitions.conf: GUID=full)"
	case value > 0:
		t.judgeValue(&f, value, t.Keys[full])
	case reported && row&0x8000 != 0 && row&0x7fff != 0:
		f.Got = fmt.Sprintf("full member of partition %#04x (index %d)", row&0x7fff, used)
	case !reported && t.Chosen < 0 && full != 0:
		f.Verdict, f.Got = record.Unknown, fmt.Sprintf("index 0 is not reported; index %d is a full member", full)
	default:
		f.Verdict, f.Got = record.Warn, fmt.Sprintf("index %d is %#04x; the full-member P_Key is at index %d", used, row, full)
		f.Remedy = fmt.Sprintf("set NCCL_IB_PKEY=%d (an index, not a key) and use the same index in all other tests (perftest: "+
			"--pkey_index=%d)", full, full)
	}
	if inUse&0x7fff != 0 && f.Verdict != record.Fail {
		f.State = fmt.Sprintf("%#04x", inUse&0x7fff)
	}
	return []record.Finding{f}
}

// judgeValue judges the first entry of the partition that a job names. full is the key of a full member.
func (t PKeys) judgeValue(f *record.Finding, value int, full uint16) {
	f.Want = fmt.Sprintf("a full member of partition %#04x (NCCL_IB_PKEY_VALUE)", value&0x7fff)
	f.Got = fmt.Sprintf("not a member of partition %#04x", value&0x7fff)
	for _, i := range slices.Sorted(maps.Keys(t.Keys)) {
		if !rdma.SamePartition(t.Keys[i], value) {
			continue
		}
		if t.Keys[i]&0x8000 != 0 {
			f.Got = fmt.Sprintf("full member of partition %#04x (index %d)", value&0x7fff, i)
			return
		}
		f.Got = fmt.Sprintf("limited member of partition %#04x (index %d)", value&0x7fff, i)
		break
	}
	f.Verdict = record.Fail
	f.Remedy = fmt.Sprintf("make the port a full member in the subnet manager, or set NCCL_IB_PKEY_VALUE=%#04x", full)
}

func firstEntries(rows []string) []string {
	if len(rows) > 4 {
		return append(rows[:4:4], "…")
	}
	return rows
}
