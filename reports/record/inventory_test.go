package record

import (
	"slices"
	"strings"
	"testing"
)

func TestInventoryKeepsThePathOfNCCLWhole(t *testing.T) {
	for _, want := range [][]string{
		{"2.23.4"},
		{"2.23.4", "2.27.7"},
		{"2.27.7 (/opt/nccl/2.27.7/libnccl.so.2)"},
		{"2.27.7 (/nccl (new)/libnccl.so.2)", "2.23.4", "2.28.3 (/a/path/that/was/cut"},
	} {
		items := NodeInventories{}.Inventory([]Result{{}, {Effective: map[string]string{NCCLVersion: strings.Join(want, "/")}}})
		var got []string
		for _, v := range items[0].Values {
			got = append(got, v.Value)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
