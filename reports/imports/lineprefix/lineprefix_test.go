package lineprefix

import (
	"bytes"
	"slices"
	"strings"
	"testing"
)

var samples = []struct {
	text string
	kind Kind
	name string
}{
	{"> ", Quote, ""},
	{"[1,0]<stdout>:", OpenMPI, "0"},
	{"[prterun-gpu-a-2241@1,3]<stderr>: ", OpenMPI, "3"},
	{"[pod/w-0/main] ", Pod, "w-0"},
	{"[0] ", Rank, "0"},
	{"[default0]:", Rank, "default0"},
	{"(run pid=4321, ip=10.0.0.1) ", Ray, "run pid=4321, ip=10.0.0.1"},
	{"Nov 30 10:00:00 gpu-a job[1234]: ", Syslog, "gpu-a"},
	{"2026-11-30T10:00:00+01:00 gpu-a job[1234]: ", Syslog, "gpu-a"},
	{"2026-11-30T10:00:00.123456789Z ", Timestamp, ""},
	{"2026-11-30T10:00:00.123456789Z stdout F ", Timestamp, ""},
	{"[2026-11-30 10:00:00] ", Timestamp, ""},
	{"Nov 30 10:00:00 ", Timestamp, ""},
	{"0: ", Srun, "0"},
	{"  0: ", Srun, "0"},
	{"gpu01: ", Host, "gpu01"},
	{"10.0.0.1: ", Host, "10.0.0.1"},
	{"nccl-1  | ", Host, "nccl-1"},
}

const ibstat = `CA 'mlx5_0'
	CA type: MT4129

	Port 1:
		State: Active
Link layer: InfiniBand`

func prefixLines(prefix, text string) []string {
	return strings.Split(prefix+strings.ReplaceAll(text, "\n", "\n"+prefix), "\n")
}

func texts(lines []Line) (out []string) {
	for _, line := range lines {
		out = append(out, line.Text)
	}
	return out
}

func TestCutKeepsIndentation(t *testing.T) {
	for _, s := range samples {
		if p, rest := Cut(s.text + "\tState: Active"); p.Kind != s.kind || p.Name() != s.name || rest != "\tState: Active" {
			t.Errorf("%q: got %+v and %q", s.text, p, rest)
		}
	}
}

func TestStripAll(t *testing.T) {
	for _, s := range samples {
		got := StripAll(prefixLines(s.text, ibstat), nil)
		if !slices.Equal(texts(got), strings.Split(ibstat, "\n")) || got[0].Name() != s.name {
			t.Errorf("%q: got %+v", s.text, got)
		}
	}
	got := StripAll(prefixLines("> [pod/a/b] 2026-11-30T10:00:00Z [1,2]<stdout>:", ibstat), nil)
	if !slices.Equal(texts(got), strings.Split(ibstat, "\n")) || got[0].Name() != "2" {
		t.Errorf("several layers: got %+v", got)
	}
}

func TestStripAllLeavesContent(t *testing.T) {
	for _, text := range []string{
		ibstat,
		"0000:c1:00.0 3D controller\n0000:c2:00.0 3D controller\n0000:1b:00.0 3D controller",
		"1: lo: <LOOPBACK> mtu 65536\n2: eth0: <UP> mtu 1500",
		"State: Active\nRate: 400",
		"[12.000001] mlx5_core: link up\n[12.000002] mlx5_core: link down",
		"Mar  3 10:04:01 gpu2 kernel: NVRM: Xid 79\nMar  3 10:04:02 gpu3 kernel: NVRM: Xid 79",
	} {
		lines := strings.Split(text, "\n")
		if got := StripAll(lines, nil); !slices.Equal(texts(got), lines) {
			t.Errorf("%q: got %+v", text, got)
		}
	}
}

func isRow(text []byte) bool {
	text = trimIndent(text)
	return len(text) > 0 && isDigit(text[0])
}

func TestStrip(t *testing.T) {
	const row = "1024 256 float sum -1 10.0"
	for _, s := range samples {
		if got := Strip([]byte(s.text+"  "+row), isRow); string(got.Text) != row || got.Inline {
			t.Errorf("%q: got %q, %v", s.text, got.Text, got.Inline)
		}
	}
	for _, line := range []string{
		"[0]   1024 256 float sum -1[0]   10.0",
		"0:   1024 256 float sum -10:   10.0",
		" 0:   1024 256 float sum -1 0: 10.0",
		"[1,0]<stdout>:  1024 256 float sum -1[1,0]<stdout>:  10.0",
	} {
		if got := Strip([]byte(line), isRow); string(bytes.Join(bytes.Fields(got.Text), []byte(" "))) != row || !got.Inline {
			t.Errorf("%q: got %q, %v", line, got.Text, got.Inline)
		}
	}
	if got := Strip([]byte("State: Active"), isRow); got.Label != "" {
		t.Errorf("a key was taken for the host %q", got.Label)
	}
}

func FuzzPrefixes(f *testing.F) {
	for _, s := range samples {
		f.Add(s.text + "1 2 3")
	}
	f.Add("[pod/]")
	f.Fuzz(func(t *testing.T, text string) {
		lines := strings.Split(text, "\n")
		if got := StripAll(lines, nil); len(got) != len(lines) {
			t.Errorf("%d lines became %d", len(lines), len(got))
		}
		if _, rest := Cut(text); !strings.HasSuffix(text, rest) {
			t.Errorf("%q is not the end of the line", rest)
		}
		Strip([]byte(text), isRow)
	})
}
