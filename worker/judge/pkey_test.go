package judge

import (
	"maps"
	"slices"
	"testing"

	"busbw/reports/record"
)

func TestPartitionInUse(t *testing.T) {
	for _, c := range []struct {
		chosen      int
		value, want string
	}{{-1, "", "0x7fff"}, {1, "", "0x0002"}, {2, "", ""}, {0, "0x8002", "0x0002"}, {1, "0x7fff", "0x7fff"}, {0, "0x8003", ""}} {
		table := PKeys{Keys: map[int]uint16{0: 0xffff, 1: 0x8002, 2: 0}, Chosen: c.chosen, Value: c.value}
		if got := PKeyTable(table)[0].State; got != c.want {
			t.Errorf("index %d, value %q: partition %q, want %q", c.chosen, c.value, got, c.want)
		}
	}
}

func TestMembershipOfThePartitionInUse(t *testing.T) {
	of := func(chosen int, value string, keys ...uint16) []record.Finding {
		return PKeyTable(PKeys{Node: "a", Subject: "port", Chosen: chosen, Value: value, Keys: maps.Collect(slices.All(keys))})
	}
	for _, c := range []struct {
		name            string
		found           []record.Finding
		want, partition string
	}{
		{"the default", of(-1, "", 0xffff, 0x8002), "pass: 0x7fff, index 0", "0x7fff"},
		{"a chosen index", of(1, "", 0x7fff, 0x8001), "pass: 0x0001, index 1", "0x0001"},
		{"the first full member is advised", of(-1, "", 0x7fff, 0, 0x8002, 0x8003), "warn: 0, 0x7fff, 2, PKEY=2, pkey_index=2", "0x7fff"},
		{"also at index 0", of(2, "", 0x8002, 0x8003, 0x0005), "warn: 2, 0x0005, PKEY=0", "0x0005"},
		{"partition 0 is invalid", of(-1, "", 0x8000, 0x8002), "warn: PKEY=1", ""},
		{"an index beyond the table", of(5, "", 0xffff), "warn: 5, PKEY=0", ""},
		{"four limited memberships", of(-1, "", 1, 2, 3, 4), "fail: 0x0001, 0x0004, !…", ""},
		{"five", of(-1, "", 1, 2, 3, 4, 5), "fail: 0x0004, …, !0x0005", ""},
		{"a value overrides the index", of(0, "1", 0x7fff, 0, 0x8001), "pass: 0x0001, index 2, 0x0001", "0x0001"},
		{"its first entry decides", of(0, "0x8003", 0xffff, 0x0003, 0x8003), "fail: limited, 0x0003, index 1, 0x0003, VALUE=0xffff", ""},
		{"it has no entry", of(0, "0x8005", 0x7fff, 0x8002), "fail: not a member, 0x0005, 0x0005, VALUE=0x8002", ""},
	} {
		checkRules(t, "rdma-pkey", []ruleCase{{c.name, c.found, c.want}})
		expectPart(t, c.found, "a", "port", record.Device{})
		if c.found[0].State != c.partition {
			t.Errorf("%s: partition %q, want %q", c.name, c.found[0].State, c.partition)
		}
	}
	expectEvidence(t, of(-1, "", 0xffff, 0, 1), "pkeys/0=0xffff", "pkeys/2=0x0001")
}
