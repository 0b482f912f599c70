package ib

import (
	"fmt"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	sysfsPKey     = lazyregexp.New(`/?sys/class/infiniband/([\w.-]+)/ports/(\d{1,3})/pkeys/(\d{1,5})[:=\s]\s*(0x[0-9a-fA-F]{1,4})\b`)
	namedPKey     = lazyregexp.New(`(?i)\bpkey(?:s)?\s+(?:for|of|on)\s+(\S+?):?\s+(0x[0-9a-f]{1,4})\b`)
	indexedPKey   = lazyregexp.New(`(?i)^\s*pkey\[\s*(\d{1,5})\s*\]:?\s*(0x[0-9a-f]{1,4})\b`)
	pkeyIndexFlag = lazyregexp.New(`--pkey_index[= ](\d{1,5})`)
)

// CheckPKeys checks partition key tables and the index that a test used.
func CheckPKeys(s section.Section) []record.Finding {
	var tables []*judge.PKeys
	at := func(subject string, from judge.Origin) *judge.PKeys {
		matches := func(t *judge.PKeys) bool { return t.Subject == subject }
		return findOrAdd(&tables, matches, judge.PKeys{Origin: from, Node: s.Node, Subject: subject, Keys: map[int]uint16{}, Chosen: -1})
	}
	chosen, value := indexSetting(s, "NCCL_IB_PKEY"), s.Setting("NCCL_IB_PKEY_VALUE")
	tested, line := -1, ""
	for _, l := range s.Lines {
		if m := sysfsPKey.FindStringSubmatch(l); m != nil {
			i := section.Int(m[3])
			at(m[1]+" port "+m[2], judge.Origin("/sys/class/infiniband/"+m[1]+"/ports/"+m[2])).Keys[i] = parsePKey(m[4])
		} else if m := namedPKey.FindStringSubmatch(l); m != nil {
			t := at(m[1], "message")
			t.Keys[len(t.Keys)] = parsePKey(m[2])
		} else if m := indexedPKey.FindStringSubmatch(l); m != nil {
			i := section.Int(m[1])
			at("port", "table").Keys[i] = parsePKey(m[2])
		}
		if m := pkeyIndexFlag.FindStringSubmatch(l); m != nil {
			tested = section.Int(m[1])
			line = l
		}
	}
	var out []record.Finding
	for _, t := range tables {
		if naming.IsPlaneDevice(t.Subject) {
			continue
		}
		t.Chosen = chosen
		t.Value = value
		out = append(out, judge.PKeyTable(*t)...)
	}
	if tested > 0 && chosen != tested {
		out = append(out, record.Finding{ID: findingid.RDMAPKeyIndex, Node: s.Node, Subject: "P_Key index", Verdict: record.Warn,
			Got:      fmt.Sprintf("the test used P_Key index %d, but NCCL uses index 0 by default", tested),
			Want:     "the same index in every test",
			Evidence: []record.Evidence{{From: "command", Value: section.Shorten(line)}},
			Remedy: fmt.Sprintf("set NCCL_IB_PKEY=%d (an index, not a key); "+
				"otherwise NCCL times out or hangs although the other test passes", tested)})
	}
	return out
}

func parsePKey(s string) uint16 {
	n, _ := strconv.ParseUint(strings.ToLower(s), 0, 16)
	return uint16(n)
}
