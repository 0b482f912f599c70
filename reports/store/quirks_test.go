package store

import (
	"maps"
	"testing"
)

func TestHostNamesOfAnEarlierAcceptance(t *testing.T) {
	node := func(name, host string) string {
		return `{"node":"` + name + `","verdict":"pass","findings":[{"id":"host-name","verdict":"pass","subject":"host name ` + host + `"}]}`
	}
	text := `{"verdict":"pass","nodes":[` + node("a", "gpu1") + "," + node("b", "clone") + "," + node("c", "clone") + "]}"
	got, err := ParseAttachments([]byte(text), "report.json")
	if err != nil {
		t.Fatal(err)
	}
	if names := got.Accepted[0].Details.HostNames; !maps.Equal(names, map[string]string{"a": "gpu1"}) {
		t.Errorf("host names: %v", names)
	}
}
