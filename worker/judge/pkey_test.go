package judge

import "testing"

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
