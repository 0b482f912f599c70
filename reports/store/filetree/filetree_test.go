package filetree

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

func link(name, to string) Entry { return Entry{Path: name, Kind: Link, Data: []byte(to)} }

func smallTree(t testing.TB) *Tree {
	tree := &Tree{}
	for _, e := range []Entry{{"sys", Dir, nil}, {"sys/a", Dir, nil}, {"sys/a/b", Dir, nil}, {"sys/f", File, []byte{0, 0xff}},
		link("sys/a/b/up", "../.."), link("sys/a/next", "b/up/f")} {
		if err := tree.Add(e); err != nil {
			t.Fatal(err)
		}
	}
	return tree
}

func TestEntriesThatCouldLeadOutAreRefused(t *testing.T) {
	for _, e := range []Entry{
		{"../x", File, nil}, {"/x", File, nil}, {"sys/../../x", File, nil}, {"", File, nil}, {".", Dir, nil}, {`sys/..\..\x`, File, nil},
		{"sys/x\ny", File, nil}, {"sys/" + strings.Repeat("x", 256), File, nil}, {"sys/x", "fifo", nil}, {"sys/absent/x", File, nil},
		{"sys/a/b/up/x", File, nil}, {"sys/f/x", File, nil}, {"sys/a/b/up", Dir, nil}, {"sys/a/b/UP", Dir, nil}, link("sys/A", "f"),
		link("sys/a", "f"), link("x", "sys"), link("sys/x", ".."), link("sys/x", "/etc"), link("sys/x", ""), link("sys/a/x", "../../etc"),
		link("sys/a/x", "b/up/../.."), // as text, it stays in sys/a
	} {
		if err := smallTree(t).Add(e); err == nil {
			t.Errorf("%s %q %q was added", e.Kind, e.Path, e.Data)
		}
	}
}

// Whatever a tree accepts, the kernel resolves each of its links inside it.
func TestNoChainOfLinksLeadsOut(t *testing.T) {
	resolved := 0
	for seed := range uint64(20) {
		rng, tree := rand.New(rand.NewPCG(seed, 0)), &Tree{}
		randomPath := func(parts ...string) (p string) {
			for range 1 + rng.IntN(4) {
				p += "/" + parts[rng.IntN(len(parts))]
			}
			return p[1:]
		}
		for range 600 {
			e := Entry{Path: randomPath("a", "b", "c"), Kind: Dir}
			if rng.IntN(3) > 0 {
				e = link(e.Path, randomPath("a", "b", "c", "..", ".."))
			}
			_ = tree.Add(e) // most are refused
		}
		top, _ := filepath.EvalSymlinks(t.TempDir())
		for _, e := range tree.Entries() {
			create := func(at string) error { return os.Mkdir(at, 0o755) }
			if e.Kind == Link {
				create = func(at string) error { return os.Symlink(string(e.Data), at) }
			}
			if err := create(filepath.Join(top, e.Path)); err != nil {
				t.Fatal(err)
			}
		}
		for _, e := range tree.Entries() {
			if to, err := filepath.EvalSymlinks(filepath.Join(top, e.Path)); err == nil && e.Kind == Link {
				if resolved++; !strings.HasPrefix(to, top+"/") {
					t.Errorf("seed %d: %s leads to %s", seed, e.Path, to)
				}
			}
		}
	}
	if resolved < 50 {
		t.Errorf("only %d links lead anywhere", resolved)
	}
}

func TestLimits(t *testing.T) {
	tree := &Tree{}
	if err := tree.Add(Entry{"a", File, make([]byte, MaxBytes-1)}); err != nil {
		t.Error(err)
	}
	if err := tree.Add(Entry{"b", Dir, nil}); !errors.Is(err, ErrTooLarge) {
		t.Errorf("one byte more: %v", err)
	}
	if err := tree.Add(Entry{"a", File, nil}); err != nil {
		t.Error(err)
	}
	for i := 2; i <= MaxEntries+1; i++ {
		if err := tree.Add(Entry{fmt.Sprint(i), File, nil}); errors.Is(err, ErrTooLarge) != (i > MaxEntries) {
			t.Fatalf("entry %d: %v", i, err)
		}
	}
}

func encode(t testing.TB, tree *Tree) []byte {
	var b bytes.Buffer
	if err := tree.Encode(json.NewEncoder(&b)); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestOnlyAWholeTreeIsDecoded(t *testing.T) {
	tree := smallTree(t)
	data := bytes.TrimSpace(encode(t, tree))
	for n := range len(data) + 1 {
		got, err := Decode(json.NewDecoder(bytes.NewReader(data[:n])))
		if isWhole := n == len(data); (err == nil) != isWhole || isWhole && !reflect.DeepEqual(got, tree) {
			t.Errorf("%d of %d bytes: %v", n, len(data), err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(encode(f, smallTree(f)))
	f.Fuzz(func(t *testing.T, data []byte) {
		tree, err := Decode(json.NewDecoder(bytes.NewReader(data)))
		if err != nil {
			return
		}
		for _, e := range tree.Entries() {
			if !filepath.IsLocal(e.Path) || e.Kind == Link && !filepath.IsLocal(filepath.Dir(e.Path)+"/"+string(e.Data)) {
				t.Errorf("%q %q", e.Path, e.Data)
			}
		}
	})
}
