package capture

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/goldentest"
	"busbw/worker/capture/ib"
	"busbw/worker/capture/logs"
	"busbw/worker/capture/section"
)

// TestFixtures reads the captures in testdata. Each file begins with the complete list of expected findings:
// verdict | check | node | subject | found.
func TestFixtures(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) < 15 {
		t.Fatalf("%d fixtures, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			b, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			want, input, ok := strings.Cut(string(b), "-- input --\n")
			if !ok {
				t.Fatal("no \"-- input --\" line")
			}
			var got strings.Builder
			for _, f := range Judge(input, 0) {
				fmt.Fprintf(&got, "%s | %s | %s | %s | %s\n", f.Verdict, f.ID, f.Node, f.Subject, f.Got)
				if (f.Verdict == record.Fail || f.Verdict == record.Warn) && (len(f.Evidence) == 0 || f.Remedy == "") {
					t.Errorf("%s %s: no evidence or no remedy", f.ID, f.Subject)
				}
			}
			if *goldentest.Update {
				if err := os.WriteFile(file, []byte(got.String()+"-- input --\n"+input), 0o644); err != nil {
					t.Fatal(err)
				}
			} else if got.String() != want {
				t.Errorf("found\n%s\nwant\n%s", got.String(), want)
			}
		})
	}
}

// TestEncodedText checks that a long encoded text is rejected at once, and that a long log is not.
func TestEncodedText(t *testing.T) {
	rng := rand.NewChaCha8([32]byte{1})
	noise := make([]byte, 7<<20)
	rng.Read(noise)
	if _, err := Read(strings.NewReader(base64.StdEncoding.EncodeToString(noise)), "", 0); !errors.Is(err, ErrNothing) ||
		!strings.Contains(err.Error(), "encoded") {
		t.Errorf("%v; want it refused as encoded", err)
	}
	log := strings.Repeat("[  812.114500] usb 1-1: new high-speed USB device number 2 using xhci_hcd\n",
		120000) + "[  900.1] NVRM: Xid (PCI:0000:19:00): 79, GPU has fallen off the bus.\n"
	if section.LooksEncoded([]byte(log)) {
		t.Error("a log is taken for encoded text")
	}
}

func TestReadBounds(t *testing.T) {
	if _, err := Read(strings.NewReader("hello\nworld\n"), "", 0); !errors.Is(err, ErrNothing) {
		t.Errorf("nothing known: %v", err)
	}
	if _, err := Read(strings.NewReader(strings.Repeat("x", MaxBytes+2)), "", 0); err == nil || errors.Is(err, ErrNothing) {
		t.Errorf("too long: %v", err)
	}
}

// FuzzJudge checks that parsing terminates and that every finding has an ID, a subject and a verdict.
func FuzzJudge(f *testing.F) {
	files, _ := filepath.Glob("testdata/*.txt")
	for _, file := range files {
		if b, err := os.ReadFile(file); err == nil {
			_, input, _ := strings.Cut(string(b), "-- input --\n")
			f.Add(input)
		}
	}
	f.Add("[pod/] a prefix without a name\n")
	f.Fuzz(func(t *testing.T, text string) {
		if len(text) > 1<<16 {
			t.Skip("long texts only slow the fuzzer down")
		}
		for _, x := range Judge(text, 0) {
			if x.ID == "" || x.Subject == "" || x.Verdict == "" || len(x.Got) > 1<<14 {
				t.Errorf("%+v", x)
			}
		}
	})
}

// BenchmarkJudge reads a long log that is mostly irrelevant.
func BenchmarkJudge(b *testing.B) {
	raw, err := os.ReadFile("testdata/port-counters-what-matters.txt")
	if err != nil {
		b.Fatal(err)
	}
	_, input, _ := strings.Cut(string(raw), "-- input --\n")
	text := strings.Repeat("node-a:1:2 [0] NCCL INFO Channel 00/0 : 0[0] -> 8[0] [send] via NET/IB/0\n", 20000) + input
	b.SetBytes(int64(len(text)))
	for b.Loop() {
		Judge(text, 0)
	}
}

// Judge parses a text and returns its findings. Output of different nodes, marked by headings or line prefixes, is
// judged separately.
func Judge(text string, gbps float64) []record.Finding {
	got, _ := judgeText(text, "", gbps, nil) // a text that cannot be decoded has no findings
	return append(logs.FollowLostPeers(got.Findings, got.Writers), ib.CheckCounters(got.Counters)...)
}
