package store

import (
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// Every slice, map and string of a record must count. Otherwise a small file could demand any amount of memory.
func TestBudgetCountsEveryField(t *testing.T) {
	const much = 10000
	long := strings.Repeat("x", much)
	v := reflect.ValueOf(&record.Result{}).Elem()
	for i := range v.NumField() {
		if !v.Type().Field(i).IsExported() { // no file sets it
			continue
		}
		r := &record.Result{}
		if what := inflate(reflect.ValueOf(r).Elem().Field(i), long, much); what && memorySize(r) < memorySize((&record.Result{}))+much {
			t.Errorf("%s: %d bytes held, with %d in it", v.Type().Field(i).Name, memorySize(r), much)
		}
	}
}

// inflate fills v with n bytes or entries, and reports whether v can hold them.
func inflate(v reflect.Value, long string, n int) bool {
	switch v.Kind() {
	case reflect.String:
		v.SetString(long)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), n, n))
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf(long).Convert(v.Type().Key()), reflect.ValueOf(""))
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		if v.Elem().Kind() != reflect.Struct {
			return false
		}
		for i := range v.Elem().NumField() {
			if inflate(v.Elem().Field(i), long, n) {
				return true // only the first such field
			}
		}
		return false
	default:
		return false
	}
	return true
}

func TestBudgetIsBounded(t *testing.T) {
	var h MemoryBudget
	small := recordtest.Sample("cross", "ring", 2, 8, 1e-6)
	for range maxRecords {
		if err := h.Add(&small); err != nil {
			t.Fatalf("%d records of %d bytes: %v", h.records, memorySize(&small), err)
		}
	}
	if err := h.Add(&small); err == nil {
		t.Error("no bound on records")
	}
	h = MemoryBudget{}
	large := record.Result{Notes: make([]string, 1<<20)}
	for range MaxMemoryBytes/memorySize(&large) + 1 {
		if err := h.Add(&large); err != nil {
			return
		}
	}
	t.Error("no bound on what records hold")
}

// A findings document that would decode to many times its size is rejected.
func TestFindingsAreBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("reads 300 MiB")
	}
	for _, text := range []string{
		`{"findings":[` + strings.Repeat(`{},`, maxFindings) + `{}]}`,
		`{"findings":[],"odd":[` + strings.Repeat(`"",`, maxValues+1) + `""]}`,
	} {
		if _, err := ReadAttachments(strings.NewReader(text), "F"); err == nil || !strings.Contains(err.Error(), "split the file") {
			t.Errorf("%.30s…: %v", text, err)
		}
	}
	if _, err := ReadAttachments(io.MultiReader(strings.NewReader(strings.Repeat("[", maxAttachmentBytes)), strings.NewReader("[")), "F"); err == nil ||
		!strings.Contains(err.Error(), fmt.Sprint(maxAttachmentBytes>>20, " MiB")) {
		t.Errorf("too long: %v", err)
	}
}

// A record that would become many times its text is skipped before it does.
func TestRecordsAreBounded(t *testing.T) {
	for _, more := range []string{
		`"counters":[` + strings.Repeat(`{},`, maxObjects) + `{}]`,
		`"notes":[` + strings.Repeat(`"",`, maxStrings) + `""]`,
	} {
		got, warnings, err := Read(strings.NewReader(strings.Replace(good, "{", "{"+more+",", 1)+good), "F")
		if err != nil || len(got) != 1 || len(warnings) != 1 || !strings.Contains(warnings[0], "not a result") {
			t.Errorf("%.20s…: %d records, %q, %v", more, len(got), warnings, err)
		}
	}
}

// The longest record that a run can produce fits the line limit.
func TestLongestRecord(t *testing.T) {
	r := recordtest.Random(rand.New(rand.NewPCG(1, 1)))
	r.Seconds = slices.Repeat([]float64{1.2310000000000001e-06}, 1_000_000) // worker.maxIterations
	line, err := Encode(r)
	if err != nil || len(line) > maxLine {
		t.Errorf("%d bytes, %v", len(line), err)
	}
}
