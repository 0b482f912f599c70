package textio

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"testing/iotest"
	"unicode/utf16"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

func clean(t *testing.T, text string) string {
	t.Helper()
	b, err := ReadAll(strings.NewReader(text), 1<<20)
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return string(b)
}

func TestCleanText(t *testing.T) {
	for in, want := range map[string]string{
		"":                                   "",
		"\ufeffa b":                          "a b",
		"a\r\nb\r\r\nc\r\n":                  "a\nb\nc\n",
		"a\rb\r":                             "a\nb\n",
		"a\r\rb":                             "a\n\nb",
		"10%\r20%\r\n":                       "10%\n20%\n",
		"a  \t\r\n  b \n":                    "a\n  b\n",
		"rate: 40  ":                         "rate: 40",
		"\x1b[32mgpu01\x1b[0m,x":             "gpu01,x",
		"a \x1b[1;31m \x1b[0m\n":             "a\n",
		"\x1b]8;;http://x\x1b\\a\x1b]8;;\ab": "ab",
		"\x1b(Ba":                            "a",
		"a\x1b":                              "a",
		"x\u00a0y\u202fz\u200b\n":            "x y z\n",
		"5 \xb5s and 3 μs":                   "5 \ufffds and 3 µs",
		"M\xfcnchen, Köln\xe2\x80":           "M\ufffdnchen, Köln\ufffd\ufffd",
		"a\x00\x00\n\x00b":                   "a\nb",
		"\x00\x00\x00\x00\x00\x00 a\n":       " a\n",
		"a\n\ufeffb\n":                       "a\nb\n",
		"{\"a\":\"x\u00a0μ\u2028\"} \r\n{}":  "{\"a\":\"x\u00a0μ\u2028\"}\n{}",
		"\ufeff[\r\n {\"a\":\"\u00a0\"}]":    "[\n {\"a\":\"\u00a0\"}]",
		"[1,0]<stdout>:a\u00a0b":             "[1,0]<stdout>:a b",
	} {
		if got := clean(t, in); got != want {
			t.Errorf("%q became %q, want %q", in, got, want)
		}
	}
}

func TestUnfenced(t *testing.T) {
	const doc = "nodes: 4\nname: a\n"
	for in, want := range map[string]string{
		doc:                            doc,
		"note: |\n  ```\n  x\n  ```\n": "note: |\n  ```\n  x\n  ```\n",
		"```yaml\n" + doc + "```\n":    "\n" + doc + "\n",
		"# Ours\n\n```console\n$ ls\n```\n~~~ {.yml}\n" + doc + "~~~\nThat: is it.\n": "\n\n\n\n\n\n" + doc + "\n\n",
		"```\n" + doc:                          "\n" + doc,
		"```yaml\n" + doc + "```\n```\nx\n```": "\n" + doc + "\n\n\n",
		"```console\n$ ls\n```\n":              "\n\n\n",
	} {
		if got, err := ExtractCodeBlock([]byte(in), "yaml", "yml"); err != nil || string(got) != want {
			t.Errorf("%q became %q, %v, want %q", in, got, err, want)
		}
	}
	if _, err := ExtractCodeBlock([]byte("```yaml\na: 1\n```\n```yaml\na: 2\n```\n"), "yaml"); !errors.Is(err, ErrFences) {
		t.Error(err)
	}
}

// encodings converts a text to each supported encoding and compression.
var encodings = map[string]func(string) []byte{
	"UTF-16":            func(s string) []byte { return wideText(s, binary.LittleEndian, "\xff\xfe") },
	"UTF-16, big":       func(s string) []byte { return wideText(s, binary.BigEndian, "\xfe\xff") },
	"UTF-8 with a mark": func(s string) []byte { return []byte("\ufeff" + s) },
	"gzip": func(s string) []byte {
		var b bytes.Buffer
		z := gzip.NewWriter(&b)
		z.Write([]byte(s))
		z.Close()
		return b.Bytes()
	},
	"zstd of UTF-16": func(s string) []byte {
		z, _ := zstd.NewWriter(nil)
		return z.EncodeAll(wideText(s, binary.LittleEndian, "\xff\xfe"), nil)
	},
}

func wideText(s string, order binary.AppendByteOrder, mark string) []byte {
	b := []byte(mark)
	for _, u := range utf16.Encode([]rune(s)) {
		b = order.AppendUint16(b, u)
	}
	return b
}

func TestEveryEncodingGivesTheSameText(t *testing.T) {
	const text = "size time (µs)\n   8 3.14 – 𝛼\n"
	for name, save := range encodings {
		got, err := ReadAll(iotest.OneByteReader(bytes.NewReader(save(text))), 1<<10)
		if err != nil || string(got) != text {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

// The clean text does not depend on how the input is split into reads, and cleaning it again changes nothing.
func TestPiecesDoNotMatter(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	parts := []string{"a", "42", " ", "\t", "\n", "\r", "\r\n", "\x00", "\x1b[1m", "\x1b[", "\x1b]0;t\a",
		"\x1b", "µ", "\u00a0", "\xb5", "\x81", "\x94", "\xe2\x80", "\ufeff", "\u2028", "{", "long word "}
	for range 2000 {
		var b strings.Builder
		for range rnd.IntN(30) {
			b.WriteString(parts[rnd.IntN(len(parts))])
		}
		whole := clean(t, b.String())
		got, err := io.ReadAll(mustNew(t, &randomReader{strings.NewReader(b.String()), rnd}))
		if err != nil || string(got) != whole {
			t.Fatalf("%q in pieces is %q, else %q (%v)", b.String(), got, whole, err)
		}
		if strings.ContainsAny(whole, "\r\x00\x1b") || strings.Contains(whole, " \n") || strings.HasSuffix(whole, " ") {
			t.Fatalf("%q became %q", b.String(), whole)
		}
		if again := clean(t, whole); again != whole {
			t.Fatalf("%q became %q and then %q", b.String(), whole, again)
		}
	}
}

type randomReader struct {
	in  io.Reader
	rnd *rand.Rand
}

func (r *randomReader) Read(p []byte) (int, error) {
	return r.in.Read(p[:min(len(p), 1+r.rnd.IntN(5))])
}

func mustNew(t *testing.T, r io.Reader) *Text {
	t.Helper()
	text, err := New(r, "test")
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestLines(t *testing.T) {
	text := mustNew(t, iotest.HalfReader(strings.NewReader("\n\none\r\n  \n"+strings.Repeat("x", 100)+"\ntwo\nend")))
	type line struct {
		text        string
		n           int
		cut, broken bool
	}
	want := []line{{"one", 3, false, false}, {"xxxxxxxxxx", 5, true, false}, {"two", 6, false, false}, {"end", 7, false, true}}
	for _, w := range want {
		got, err := text.Next(10)
		if g := (line{string(got), text.Line, text.Truncated, text.Unterminated}); err != nil || g != w {
			t.Errorf("got %v %v, want %v", g, err, w)
		}
	}
	if _, err := text.Next(10); !errors.Is(err, io.EOF) {
		t.Errorf("after the last line: %v", err)
	}
}

// endless repeats its text forever.
type endless string

func (e endless) Read(p []byte) (int, error) { return copy(p, e), nil }

func endlessly(c string) endless { return endless(strings.Repeat(c, blockBytes)) }

func TestBounds(t *testing.T) {
	if dir, err := os.Open(t.TempDir()); err != nil {
		t.Error(err)
	} else {
		if _, err := ReadAll(dir, 1<<20); !errors.Is(err, errIsDir) {
			t.Errorf("a directory: %v", err)
		}
		dir.Close()
	}
	if _, err := ReadAll(endlessly("a"), 1<<20); !errors.Is(err, ErrTooLong) || !strings.Contains(err.Error(), "1 MiB") {
		t.Errorf("an endless text: %v", err)
	}
	half := encodings["gzip"](strings.Repeat("line\n", 100))
	text := mustNew(t, bytes.NewReader(half[:len(half)-9]))
	if _, err := io.Copy(io.Discard, text); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("a packed file that is cut off: %v", err)
	}
}

func TestBinaryFiles(t *testing.T) {
	for magic, want := range map[string]string{
		"PK\x03\x04[Content_Types].xml" + strings.Repeat("x", 2000) + "xl/workbook.xml": "a workbook, not a text: save it as CSV",
		"PK\x03\x04mimetypeapplication/vnd.oasis.opendocument.spreadsheet":              "a workbook, not a text: save it as CSV",
		"PK\x03\x04logs/gpu01.txt": "a zip archive, not a text: unpack it",
		"\xfd7zXZ\x00 ":            "xz -d",
		string(encodings["gzip"](strings.Repeat("x", 257) + "ustar")): "tar archive",
	} {
		if _, err := New(strings.NewReader(magic), "file"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.10q: %v, want %q", magic, err, want)
		}
	}
}

func TestRoot(t *testing.T) {
	config := "\x86\x80\x00\x01" + strings.Repeat("\x00", 60)
	files := CleanFS(fstest.MapFS{
		"sys/speed":  {Data: []byte("32.0 GT/s PCIe\n" + strings.Repeat("\x00", 4081))},
		"sys/config": {Data: []byte(config)},
		"etc/hosts":  {Data: wideText("127.0.1.1 gpu1\n", binary.LittleEndian, "\xff\xfe")},
		"etc/conf":   {Data: []byte("\ufeffA=1\rB=2\r")},
	})
	for name, want := range map[string]string{"etc/hosts": "127.0.1.1 gpu1\n", "etc/conf": "A=1\nB=2\n"} {
		if b, err := fs.ReadFile(files, name); err != nil || string(b) != want {
			t.Errorf("%s: %q, %v", name, b, err)
		}
	}
	if b, err := fs.ReadFile(files, "sys/speed"); err != nil || string(b) != "32.0 GT/s PCIe\n" {
		t.Errorf("%q, %v", b, err)
	}
	if b, err := fs.ReadFile(files, "sys/config"); err != nil || string(b) != config {
		t.Errorf("a binary file became %q, %v", b, err)
	}
	if list, err := fs.ReadDir(files, "sys"); err != nil || len(list) != 2 {
		t.Errorf("%v, %v", list, err)
	}
}

func TestTruncatedLineEndsInBlanksAndACarriageReturn(t *testing.T) {
	const limit = 16
	for blanks := range limit {
		want := strings.Repeat("x", limit-blanks) + strings.Repeat(" ", blanks)
		text, err := New(strings.NewReader(want+"rest\r"), "log")
		if err != nil {
			t.Fatal(err)
		}
		if line, err := text.Next(limit); string(line) != want || err != nil || !text.Truncated {
			t.Errorf("%d blanks: %q, %v", blanks, line, err)
		}
	}
}

func FuzzText(f *testing.F) {
	for _, save := range encodings {
		f.Add(save("size,time\n8,3"))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		text, err := New(bytes.NewReader(b), "fuzz")
		if err != nil {
			return
		}
		defer text.Close()
		for n := 0; ; {
			line, err := text.Next(64)
			if err != nil {
				return
			}
			if len(line) == 0 || len(line) > 64 || text.Line <= n || bytes.ContainsAny(line, "\r\n\x00\x1b") {
				t.Fatalf("line %d: %q", text.Line, line)
			}
			n = text.Line
		}
	})
}

// BenchmarkText reads typical logs line by line.
func BenchmarkText(b *testing.B) {
	var rows strings.Builder
	for i := range 200_000 {
		fmt.Fprintf(&rows, "%12d %13d     float     sum      -1   395.13   84.92  127.38       0   396.00   84.73  127.10       "+
			"0\n", i*4, i)
	}
	for _, t := range []struct{ name, text string }{
		{"rows", rows.String()},
		{"rows with CR LF", strings.ReplaceAll(rows.String(), "\n", "\r\n")},
		{"rows with colours", strings.ReplaceAll(rows.String(), "float", "\x1b[1mfloat\x1b[0m")},
		{"blank lines", strings.Repeat("\n", 20<<20)},
		{"blanks", strings.Repeat(" \n", 10<<20)},
	} {
		b.Run(t.name, func(b *testing.B) {
			b.SetBytes(int64(len(t.text)))
			b.ReportAllocs()
			for b.Loop() {
				text, err := New(strings.NewReader(t.text), "bench")
				if err != nil {
					b.Fatal(err)
				}
				for err == nil {
					_, err = text.Next(64 << 10)
				}
			}
		})
	}
}

func TestHugeInput(t *testing.T) {
	if testing.Short() {
		t.Skip("reads more than a GiB")
	}
	if _, err := ReadAll(endlessly("\x00"), 1<<20); !errors.Is(err, errOnlyNULs) {
		t.Errorf("endless NUL bytes: %v", err)
	}
	var packed bytes.Buffer
	z, _ := zstd.NewWriter(&packed)
	io.Copy(z, io.LimitReader(endlessly("\n"), 2*freeUnpacked))
	z.Close()
	if _, err := mustNew(t, &packed).Next(100); !errors.Is(err, ErrBomb) {
		t.Errorf("a decompression bomb: %v", err)
	}
}
