package selftest

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// No part of a secret is in any file, however that escapes, wraps or cuts it.
func TestArchiveHasNoSecret(t *testing.T) {
	t.Setenv("HOME", "/global/homes/h/hidden")
	long := strings.Repeat("hidden ", 40)
	for _, text := range []string{
		"NCCL_PLUGIN_TOKEN=" + long,
		`NCCL_PLUGIN_TOKEN="hidden \"<hidden>\" hidden"`,
		"NCCL_PLUGIN_TOKEN='hidden\nhidden'",
		"NCCL_PLUGIN_TOKEN set by environment to " + long,
		"FI_PROXY=http://me:" + strings.Repeat("hidden", 40) + "@proxy:3128",
		"FI_PROXY=https://proxy/?a=1&sig=hidden",
		"NCCL_IB_TC=106 # the switch takes hidden",
		"NCCL_IB_HCA set by environment to mlx5\t#hidden",
		"/global/homes/h/hidden/venv/libnccl.so.2 or /home/hidden/libnccl.so.2",
	} {
		result := recordtest.Sample("global", "ring", 4, 1<<20, 1)
		result.Notes, result.Effective = []string{text}, map[string]string{"FI_AUTH_KEY": long, "NCCL_NET": text, "NCCL_IB_TC": "1 # hidden"}
		r := &Report{
			Nodes: []*Node{{Host: "a", Versions: map[string]string{"kernel": text}}},
			Outcomes: []Outcome{
				{Layer: Driver, Nodes: []string{"a"}, Status: Error, Text: text},
				{Layer: Kernels, Nodes: []string{"a"}, Status: Fail, Text: text},
				{Layer: NCCL, Nodes: []string{"a"}, Status: Fail, Text: text},
			},
			Findings: []record.Finding{{ID: "nccl", Node: "a", Verdict: record.Fail, Subject: "kept", Got: text}},
			Results:  []record.Result{result},
			Logs:     []Log{{Host: "a", Name: "NCCL", Text: text + "\n"}},
			Missing:  []string{text},
		}
		var archive bytes.Buffer
		if err := r.WriteArchive(&archive); err != nil {
			t.Fatal(err)
		}
		z, err := zstd.NewReader(&archive)
		if err != nil {
			t.Fatal(err)
		}
		all, err := io.ReadAll(z)
		z.Close()
		if err != nil || bytes.Contains(all, []byte("hidden")) || !bytes.Contains(all, []byte(`"subject": "kept"`)) {
			t.Errorf("%v: %q is in:\n%s", err, text, bytes.ReplaceAll(all, []byte{0}, nil))
		}
	}
}

// A secret variable's value is gone from JSON, which stays valid.
func FuzzRedactJSON(f *testing.F) {
	f.Add("MY_TOKEN=", `se\cr"et<`)
	f.Add("http://a?", "\x01 two words")
	f.Fuzz(func(t *testing.T, note, value string) {
		data, _ := json.Marshal(map[string]string{"A_KEY": value, "note": note, "z": "kept"})
		var got map[string]string
		if err := json.Unmarshal(new(Report).redactJSON(data), &got); err != nil || got["A_KEY"] != record.Redacted || got["z"] != "kept" {
			t.Errorf("%s became %q: %v", data, got, err)
		}
	})
}
