package ncclenv

import (
	"bytes"
	"errors"
	"go/ast"
	goparser "go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/reports/testkit/sourcetest"
)

// fields returns the leaf fields of a Config by name.
func fields(c Config) map[string]any {
	all := map[string]any{}
	for _, v := range []reflect.Value{reflect.ValueOf(c), reflect.ValueOf(c.IB)} {
		for i := range v.NumField() {
			all[v.Type().Field(i).Name] = v.Field(i).Interface()
		}
	}
	delete(all, "IB")
	return all
}

// fieldOf returns the name of the one field that a variable sets.
func fieldOf(t *testing.T, v Variable) string {
	t.Helper()
	defaults := fields(From(nil))
	for _, value := range []string{"0", "1", "2", "1048576", "AF_INET6", "10.0.0.0/8"} {
		var changed []string
		for name, got := range fields(From(map[string]string{v.Name: value})) {
			if !reflect.DeepEqual(got, defaults[name]) {
				changed = append(changed, name)
			}
		}
		if len(changed) > 1 {
			t.Fatalf("%s=%s sets several fields: %v", v.Name, value, changed)
		}
		if len(changed) == 1 {
			return changed[0]
		}
	}
	t.Fatalf("%s sets no field of Config", v.Name)
	return ""
}

// selectedNames returns every name that follows a dot in the non-test code of the packages that import this one.
func selectedNames(t *testing.T) map[string]bool {
	t.Helper()
	sources := map[string][][]byte{} // by directory
	err := sourcetest.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		src, err := os.ReadFile(path)
		sources[filepath.Dir(path)] = append(sources[filepath.Dir(path)], src)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{}
	for dir, files := range sources {
		if !slices.ContainsFunc(files, func(src []byte) bool { return bytes.Contains(src, []byte(`"busbw/collectives/ncclenv"`)) }) {
			continue
		}
		for _, src := range files {
			file, err := goparser.ParseFile(token.NewFileSet(), dir, src, goparser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for node := range ast.Preorder(file) {
				if selector, ok := node.(*ast.SelectorExpr); ok {
					names[selector.Sel.Name] = true
				}
			}
		}
	}
	return names
}

// Each row sets a field of its own, and another package reads that field. Fields are matched by name, not by type.
func TestEveryVariableIsRead(t *testing.T) {
	selected := selectedNames(t)
	unset := fields(Config{})
	for _, v := range All() {
		field := fieldOf(t, v)
		if _, ok := unset[field]; !ok {
			t.Errorf("%s sets %s, the field of another variable", v.Name, field)
		}
		delete(unset, field)
		if !selected[field] && !selected[field+"For"] {
			t.Errorf("%s has no effect: no package reads the field %s", v.Name, field)
		}
	}
	for field := range unset {
		t.Errorf("no variable sets the field %s", field)
	}
}

func TestRowsAreComplete(t *testing.T) {
	for _, v := range All() {
		if err := v.Check(v.Default); err != nil || v.Help == "" {
			t.Errorf("%s: help %q, default %q: %v", v.Name, v.Help, v.Default, err)
		}
		if strings.HasPrefix(v.Name, "NCCL_IB_") != (v.Group == GroupRDMA) {
			t.Errorf("%s is in group %d", v.Name, v.Group)
		}
	}
}

func TestInvalidValueGetsDefault(t *testing.T) {
	c, err := Parse(map[string]string{"NCCL_IB_RETRY_CNT": "13", "NCCL_IB_TC": "0x6a", "NCCL_SHM_DISABLE": "1"})
	if e, ok := errors.AsType[*ValueError](err); !ok || e.Name != "NCCL_IB_RETRY_CNT" {
		t.Errorf("error %v, want a ValueError for NCCL_IB_RETRY_CNT", err)
	}
	if c.IB.Retries != 7 || c.IB.TrafficClass != 106 || !c.SHMDisable {
		t.Errorf("got %+v", c)
	}
}

func TestIgnored(t *testing.T) {
	for _, tc := range []struct {
		env   map[string]string
		layer string
		want  string // the only note, or "" for none
	}{
		{nil, "Ethernet", ""},
		{map[string]string{"NCCL_IB_TC": "106", "NCCL_IB_ADDR_FAMILY": "AF_INET6"}, "Ethernet", ""},
		{map[string]string{"NCCL_IB_ADDR_FAMILY": "AF_INET6"},
			"InfiniBand", "NCCL_IB_ADDR_FAMILY=AF_INET6 has no effect: the ports are InfiniBand"},
		{map[string]string{"NCCL_IB_GID_INDEX": "3"}, "InfiniBand", "NCCL_IB_GID_INDEX=3 has no effect: the ports are InfiniBand"},
		{map[string]string{"NCCL_IB_GID_INDEX": "3", "NCCL_IB_ADDR_RANGE": "10.0.0.0/8"},
			"Ethernet", "NCCL_IB_ADDR_RANGE=10.0.0.0/8 has no effect: NCCL_IB_GID_INDEX selects the GID"},
		{map[string]string{"NCCL_IB_AR_THRESHOLD": "0"},
			"Ethernet", "NCCL_IB_AR_THRESHOLD=0 has no effect: adaptive routing is off (NCCL_IB_ADAPTIVE_ROUTING)"},
		{map[string]string{"NCCL_IB_AR_THRESHOLD": "0"}, "InfiniBand", ""},
		{map[string]string{"NCCL_IB_SPLIT_DATA_ON_QPS": "1"}, "InfiniBand",
			"NCCL_IB_SPLIT_DATA_ON_QPS=1 has no effect: a connection has one queue pair (NCCL_IB_QPS_PER_CONNECTION)"},
	} {
		if _, err := Parse(tc.env); err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(Ignored(tc.env, tc.layer == "InfiniBand"), "; "); got != tc.want {
			t.Errorf("%v on %s: %q, want %q", tc.env, tc.layer, got, tc.want)
		}
	}
}
