package pairs

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestTableHasALeafForEachNode(t *testing.T) {
	for leaves, valid := range map[string]bool{"ab": false, "abc": true, "abcd": false} {
		table := tableOf("0-2=1")
		table.Leaf = strings.Split(leaves, "")
		expectByRule(t, leaves, fmt.Sprint(valid), table.Check() == nil)
	}
}

func TestNamesOfDirections(t *testing.T) {
	text, err := json.Marshal(directions())
	expectByRule(t, "JSON", `["one way","both ways"] <nil>`, string(text), err)
	expectByRule(t, "only values without a direction are per pair", "one way both ways per pair",
		OneWay.label(true), Both.label(false), Both.label(true))
}
