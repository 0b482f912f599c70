package textio

import (
	"bytes"
	"compress/gzip"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestIsBinary(t *testing.T) {
	random := rand.NewChaCha8([32]byte{1})
	noise := make([]byte, 2*blockBytes)
	_, _ = random.Read(noise)
	weights := slices.Clone(noise) // bfloat16 near 0.01, whose high byte is printable
	for i := 1; i < len(weights); i += 2 {
		weights[i] = 0x3c
	}
	log := []byte(strings.Repeat("  1048576  262144  float  sum  -1  41.2  25.45  44.54  0\r\n", 2000))
	damaged := slices.Clone(log)
	for range 2000 {
		damaged[random.Uint64()%blockBytes] = byte(random.Uint64())
	}
	hole := make([]byte, 3*blockBytes+1)
	wide := []byte("\xff\xfe")
	for _, c := range log {
		wide = append(wide, c, 0)
	}
	for name, c := range map[string]struct {
		data   []byte
		binary bool
	}{
		"noise": {noise, true}, "weights": {weights, true}, "zeros": {make([]byte, 1000), true},
		"a header before noise": {slices.Concat(log[:4096], noise), true},
		"a log":                 {log, false}, "damaged": {damaged, false}, "UTF-16": {wide, false},
		"a hole before a log":      {slices.Concat(make([]byte, 4096), log), false},
		"holes around a short log": {slices.Concat(hole, log[:200], hole, log[:200], hole), false},
		"a long hole before a log": {slices.Concat(make([]byte, maxSampledBytes+1), log), false},
		"a hole before noise":      {slices.Concat(hole, noise), true}, "many zeros": {hole, true},
		"small numbers": {bytes.Repeat([]byte("A\x00\x00\x00B\x00\x00\x00"), 1000), true},
		"Chinese":       {[]byte(strings.Repeat("测试结果\n", 100)), false},
		"short":         {[]byte("ok"), false}, "empty": {nil, false},
	} {
		var packed bytes.Buffer
		z := gzip.NewWriter(&packed)
		if _, err := z.Write(c.data); err != nil || z.Close() != nil {
			t.Fatal(err)
		}
		for form, data := range map[string][]byte{"plain": c.data, "gzip": packed.Bytes()} {
			path := filepath.Join(t.TempDir(), "file")
			if err := os.WriteFile(path, data, 0o644); err != nil {
				t.Fatal(err)
			}
			if got := IsBinary(path); got != c.binary {
				t.Errorf("%s, %s: binary is %t", name, form, got)
			}
		}
	}
}

// The files are sparse. Reading one to its end would take many minutes.
func TestIsBinaryBeyondAHugeHole(t *testing.T) {
	const size = 1 << 40
	log, noise := strings.Repeat("  1048576  262144  float  sum\n", 4), strings.Repeat("\x01\x80", 500)
	for name, c := range map[string]struct {
		first, last string
		binary      bool
	}{
		"zeros": {"", "", true}, "a log after it": {"", log, false}, "a log before it": {log, "", false},
		"an image with a label": {log, noise, true},
	} {
		f, err := os.Create(filepath.Join(t.TempDir(), "file"))
		if err != nil {
			t.Fatal(err)
		}
		_, err1 := f.WriteString(c.first)
		_, err2 := f.WriteAt([]byte(c.last+"\x00"), size)
		if err := errors.Join(err1, err2, f.Close()); err != nil {
			t.Fatal(err)
		}
		if got := IsBinary(f.Name()); got != c.binary {
			t.Errorf("%s: binary is %t", name, got)
		}
	}
}

// The length of a hole does not decide whether a file is binary.
func FuzzIsBinary(f *testing.F) {
	f.Add([]byte("  1048576  262144  float  sum\n"), uint32(3*blockBytes))
	f.Add([]byte("\x01\x80\x00A\x00\x00B"), uint32(blockBytes-1))
	f.Add([]byte("\xff\xfeo\x00k\x00"), uint32(0))
	path := filepath.Join(f.TempDir(), "file")
	f.Fuzz(func(t *testing.T, data []byte, hole uint32) {
		isBinary := func(parts ...[]byte) bool {
			if err := os.WriteFile(path, slices.Concat(parts...), 0o644); err != nil {
				t.Fatal(err)
			}
			return IsBinary(path)
		}
		isBinary(data) // in any format and encoding
		// This head selects no format or encoding. It is half text, so the data decides.
		head := bytes.Repeat([]byte("a line of a log\n"+strings.Repeat("\x01", 16)), headBytes/32)
		long := make([]byte, 1+hole%(4*blockBytes))
		if short, got := isBinary(head, data, long[:1], data), isBinary(head, data, long, data); got != short {
			t.Errorf("binary is %t with one NUL, and %t with %d", short, got, len(long))
		}
	})
}
