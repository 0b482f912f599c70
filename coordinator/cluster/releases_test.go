package cluster

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Nodes with different schedules deadlock or compute wrong data, so such releases need different protocol numbers.
func TestProtocol(t *testing.T) {
	files, err := filepath.Glob("../../collectives/schedule/testdata/*.golden")
	if err != nil || len(files) < 9 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	sum := sha256.New()
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		sum.Write(text)
	}
	const of, want = 15, "0ef7fcf9529f5f97"
	if got := fmt.Sprintf("%.8x", sum.Sum(nil)); got != want || Protocol != of {
		t.Errorf("schedules %s under protocol %d; those of protocol %d are %s: raise Protocol where schedules of a release have changed, then write both here", got, Protocol, of, want)
	}
}

func TestTogether(t *testing.T) {
	at := func(host, version string, protocol int) Member {
		return Member{Host: host, Version: version, Protocol: protocol}
	}
	for _, c := range []struct {
		self  Member
		nodes []Member
		want  string // "" if they are compatible
	}{
		{at("s", "3", 2), []Member{at("a", "1", 2), at("b", "2", 2)}, ""},
		{at("s", "1", 2), []Member{at("a", "1", 2), at("b", "2", 3)}, "node b runs busbw 2 and node a runs 1"},
		{at("s", "3", 3), []Member{at("a", "1", 2), at("b", "2", 2)}, "this is busbw 3 and node a runs 1"},
		{at("s", "1", 2), []Member{at("a", "1", 2), at("b", "0", 0)}, "node b runs busbw 0"}, // an older release
		{at("s", "1", 2), []Member{at("a", "0", 0), at("b", "0", 0)}, "this is busbw 1 and node a runs 0"},
		{at("s", "0", 0), []Member{at("a", "1", 2)}, "this is busbw 0 and node a runs 1"},
		{at("s", "dev", 2), []Member{at("a", "dev", 0)}, "busbw dev (protocol 2) and node a runs dev (protocol 0)"},
		{at("s", "1", 2), nil, ""},
	} {
		err := CheckReleases(c.self, c.nodes)
		if got := fmt.Sprint(err); (err == nil) != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%v: %s, want %q", c.nodes, got, c.want)
		}
	}
}
