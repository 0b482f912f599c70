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

func TestWrongFieldsHaveTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"# a\nname: a\nnodes: 0x40":                       "line 3: nodes is",
		"ports:\n- gbps: 1\n\n- name: a\n  gbps: fast":    "line 5: ports[1].gbps is",
		"ports: [{gbps: 1},\n  {gbps: 0b1}]":              "line 2: ports[1].gbps is",
		"ports:\n- gbps: 1\n- 7":                          "line 3: ports[1] is",
		"name: a\nprots:\n  a: 1":                         "line 2: unknown field",
		"Our cluster:\n\n```yaml\nname: a\nnodes: x\n```": "line 5: nodes is",
	} {
		var d struct {
			Name  string `yaml:"name"`
			Nodes int    `yaml:"nodes"`
			Ports []struct {
				Name string  `yaml:"name"`
				Gbps float64 `yaml:"gbps"`
			} `yaml:"ports"`
		}
		if err := Decode([]byte(text), &d); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v; expected %s", text, err, want)
		}
	}
}
