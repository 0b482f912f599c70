package launch

import (
	"strings"
	"testing"
)

func TestAnswersWithARecording(t *testing.T) {
	const files = ` 2 {"path": "sys", "kind": "dir"} {"path": "sys/x", "kind": "link", "data": `
	const inside, outside = files + `"eQ=="}`, files + `"Li4vLi4="}` // "y" and "../.."
	for _, c := range []struct {
		answer          string
		hasTree, hasGap bool
	}{
		{`{}` + inside, true, false},
		{`{"why": "no time"}` + inside, true, true},
		{`{"failed": true, "why": "too large"}` + inside, false, true},
		{`{}` + outside, false, true},
		{`{} 200001`, false, true},
		{``, false, true},
	} {
		if tree, err := readRecording(strings.NewReader(c.answer)); (tree != nil) != c.hasTree || (err != nil) != c.hasGap {
			t.Errorf("%s: tree %t, %v", c.answer, tree != nil, err)
		}
	}
}
