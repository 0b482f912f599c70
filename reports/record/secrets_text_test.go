package record

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestRedactText(t *testing.T) {
	env := []string{`HF_TOKEN=a "long" one`, "RETRY_KEY=12", "PATH=/usr/local/bin"}
	for text, want := range map[string]string{
		`it printed a "long" one.`:                       "it printed (redacted).",
		`{"note":"a \"long\" one"}`:                      `{"note":"(redacted)"}`,
		`{"FI_AUTH_KEY": "abc", "NCCL_IB_PKEY": "1"}`:    `{"FI_AUTH_KEY": "(redacted)", "NCCL_IB_PKEY": "1"}`,
		"INFO NCCL_X_TOKEN set by environment to abc\n":  "INFO NCCL_X_TOKEN set by environment to (redacted)\n",
		"NCCL_A=1,UCX_PASSWORD='abc' NCCL_NET=IB":        "NCCL_A=1,UCX_PASSWORD='(redacted)' NCCL_NET=IB",
		"12 ranks in /usr/local/bin, P_Key row 0, KEY= ": "12 ranks in /usr/local/bin, P_Key row 0, KEY= ",
	} {
		if got := RedactText(text, env); got != want {
			t.Errorf("%q became %q, expected %q", text, got, want)
		}
	}
}

// A secret variable's value is gone from JSON, which stays valid.
func FuzzRedactText(f *testing.F) {
	f.Add("MY_TOKEN=", `se\cr"et<`)
	f.Add("X=\n", "\x01 two words")
	f.Fuzz(func(t *testing.T, before, value string) {
		value = "hidden-" + value + "-hidden"
		text, _ := json.Marshal(map[string]string{"A_KEY": value, "note": before + value})
		got := RedactText(string(text), []string{"A_KEY=" + value})
		if !json.Valid([]byte(got)) || strings.Contains(got, "hidden") && !strings.Contains(before, "hidden") {
			t.Errorf("%s became %s", text, got)
		}
	})
}
