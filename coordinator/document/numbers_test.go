package document

import (
	"fmt"
	"strings"
	"testing"
)

func TestNumbersAreDecimalOrRefused(t *testing.T) {
	for text, want := range map[string]string{"64": "64", "064": "64", "0064": "64", "08": "8", "+64": "64", "-10": "-10", "64.0": "64",
		"010.0": "10", "1e3": "1000", "1_000": "1000", "0_64": "64", "0x40": "", "0o100": "", "0b11": "", "1:04": ""} {
		var whole struct {
			Nodes []int `yaml:"nodes"`
		}
		var fraction struct {
			Nodes []float64 `yaml:"nodes"`
		}
		for _, into := range []any{&whole, &fraction} {
			err := Decode([]byte("nodes:\n- "+text), into)
			if want == "" && (err == nil || !strings.Contains(err.Error(), "nodes[0]")) || want != "" && fmt.Sprint(into) != "&{["+want+"]}" {
				t.Errorf("%s: %v, %v; expected %q", text, into, err, want)
			}
		}
	}
}

func TestTextKeepsItsDigits(t *testing.T) {
	for _, text := range []string{"64", "064", "0x8001", "0o17", "0b11", "1_000", "1.10", "2.0", "+1", "1e3", "1:04", "10000000.5", ".5"} {
		var d struct {
			Name string            `yaml:"name"`
			Env  map[string]string `yaml:"env"`
			List []any             `yaml:"list"`
		}
		err := Decode(fmt.Appendf(nil, "name: %s\nenv: {A: %[1]s}\nlist: [%[1]s]", text), &d)
		if err != nil || d.Name != text || d.Env["A"] != text || fmt.Sprint(d.List[0]) != text {
			t.Errorf("%s: %+v, %v", text, d, err)
		}
	}
}
