package store

import (
	"bytes"
	"encoding/json"
	"io"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/testkit/recordtest"
)

var (
	numberAlone = lazyregexp.New(`(":-?\d+)([,}])`)
	dateAlone   = lazyregexp.New(`"(\d{4})-(\d\d)-(\d\d)T`)
)

// Random records are unchanged after another program has reformatted them.
func TestReformattedRecords(t *testing.T) {
	rnd := rand.New(rand.NewPCG(5, 6))
	for range 30 {
		var lines bytes.Buffer
		var objects []json.RawMessage
		var sorted []any
		for range 1 + rnd.IntN(3) {
			r := recordtest.Random(rnd)
			r.RunnerUp = nil // a random one is seldom valid
			r.Notes = append(r.Notes, "a } and a \\\" in \"quotes\" { [")
			line, err := Encode(r)
			if err != nil {
				t.Fatal(err)
			}
			var any any
			d := json.NewDecoder(bytes.NewReader(line))
			d.UseNumber()
			if err := d.Decode(&any); err != nil {
				t.Fatal(err)
			}
			lines.Write(append(line, '\n'))
			objects, sorted = append(objects, line), append(sorted, any)
		}
		want, _, err := Read(&lines, "F")
		if err != nil {
			t.Fatal(err)
		}
		var each, list, one, sortedLines bytes.Buffer
		for i, o := range objects {
			json.Indent(&each, o, "", "  ")
			each.WriteString("\n")
			json.NewEncoder(&sortedLines).Encode(sorted[i])
		}
		whole, _ := json.Marshal(objects)
		one.Write(whole)
		json.Indent(&list, whole, "", "    ")
		for name, text := range map[string]string{"jq .": each.String(), "jq -s .": list.String(), "jq -sc .": one.String(), "jq -S -c .": sortedLines.String(),
			"2.0": numberAlone.ReplaceAllString(sortedLines.String(), "$1.0$2"), "slashes": dateAlone.ReplaceAllString(sortedLines.String(), `"$1/$2/$3 `)} {
			if !IsRecords([]byte(text)) {
				t.Errorf("%s: not taken for records", name)
			}
			got, warnings, err := Read(iotest.HalfReader(strings.NewReader(text)), "F")
			if err != nil || len(warnings) > 0 || !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: %d records, want %d; %v, %v", name, len(got), len(want), warnings, err)
			}
		}
	}
	for _, other := range []string{`{"a":1}`, `{"format":1}`, `[1]`, "", "gpu01 gpu02 3"} {
		if IsRecords([]byte(other)) {
			t.Errorf("%q is taken for records", other)
		}
	}
}

// A truncated list yields its complete records and a warning.
func TestListCutOff(t *testing.T) {
	text := "[\n" + strings.TrimSpace(good) + ",\n{\"format\": 1,\n\"op\""
	got, warnings, err := Read(io.MultiReader(strings.NewReader(text)), "F")
	if err != nil || len(got) != 1 || len(warnings) != 1 || !strings.Contains(warnings[0], "F:3: the last record is cut off") {
		t.Errorf("%d records, %q, %v", len(got), warnings, err)
	}
}

func TestListsOfLists(t *testing.T) {
	if text := []byte("[\n [\n" + `{"format":1,"op":"all_reduce"}]]`); !isPrettyPrinted(text) || !IsRecords(text) {
		t.Error("the output of jq's group_by is not taken for records")
	}
}
