package record

import (
	"strings"
	"testing"
)

func TestRedactText(t *testing.T) {
	env := []string{`HF_TOKEN=a "long" one`, "RETRY_KEY=12", "PATH=/usr/local/bin"}
	for text, want := range map[string]string{
		`it printed a "long" one.`:                          "it printed (redacted).",
		`{"note":"a \"long\" one"}`:                         `{"note":"(redacted)"}`,
		`{"FI_AUTH_KEY": "a \" c", "NCCL_IB_PKEY": "1"}`:    `{"FI_AUTH_KEY": (redacted), "NCCL_IB_PKEY": "1"}`,
		"INFO NCCL_X_TOKEN set by environment to a b\nnext": "INFO NCCL_X_TOKEN set by environment to (redacted)\nnext",
		`NCCL_A=1,UCX_PASSWORD='a b'\''c' NCCL_NET=IB`:      "NCCL_A=1,UCX_PASSWORD=(redacted) NCCL_NET=IB",
		"A_KEY=\"two\nlines\" B=1":                          "A_KEY=(redacted) B=1",
		"A_KEY = two words\nB=1":                            "A_KEY = (redacted)\nB=1",
		"A_KEY='never closed\nB=1":                          "A_KEY=(redacted)\nB=1",
		"run --api_token=a b\nNCCL_my_Password=c":           "run --api_token=(redacted)\nNCCL_my_Password=(redacted)",
		"A_KEY='a'b c":                                      "A_KEY=(redacted)",
		"A_KEY=(redacted) B=1":                              "A_KEY=(redacted) B=1",
		"FI_PROXY=http://me:p@s/s#1@host:80/x B=1":          "FI_PROXY=http://(redacted)@host:80/x B=1",
		"get https://t0ken@host/x?sig=abc&a=1 failed":       "get https://(redacted)@host/x?(redacted) failed",
		"https_proxy=me:pass@host:3128":                     "https_proxy=(redacted)@host:3128",
	} {
		if got := RedactText(text, env); got != want || RedactText(got, env) != want {
			t.Errorf("%q became %q, expected %q", text, got, want)
		}
	}
	for _, text := range []string{
		"12 ranks in /usr/local/bin, P_Key=0x7fff, KEY= ",
		"see https://example.org/a, root@gpu-01:22, golang.org/x/sys@v0.1.0/unix/a.go:12 on 0000:19:00.0",
	} {
		if got := RedactText(text, env); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
	if got := RedactSetting("FI_PROXY=http://me:pass@host"); got != "FI_PROXY=http://(redacted)@host" {
		t.Errorf("the setting became %q", got)
	}
}

// No part of a secret value is left, although only the text shows where it ends.
func FuzzRedactText(f *testing.F) {
	f.Add(`se\cr"et<`)
	f.Add("\x01 two 'words'")
	f.Fuzz(func(t *testing.T, value string) {
		value = "hidden" + value + "hidden"
		line, word := strings.ReplaceAll(value, "\n", " "), strings.Join(strings.Fields(value), "")
		for _, text := range []string{
			"A_KEY=" + line, "A_KEY='" + strings.ReplaceAll(value, "'", `'\''`) + "' B=1", "to http://me:" + word + "@host",
		} {
			if got := RedactText(text, nil); strings.Contains(got, "hidden") && !strings.Contains(word, "=") {
				t.Errorf("%q became %q", text, got)
			}
		}
	})
}

func TestIsSecret(t *testing.T) {
	for _, name := range []string{"HF_TOKEN", "api_key", "MYTOKEN", "NCCL_AUTHTOKEN", "PGPASSWORD", "S3_SECRETKEY_2", "clientSecret",
		"FI_ACCESSKEY", "MYAPIKEY"} {
		if got := RedactText(name+"=hunter2", nil); !IsSecret(name) || got != name+"="+Redacted {
			t.Errorf("%s is kept: %q", name, got)
		}
	}
	for _, name := range []string{"NCCL_IB_PKEY", "NCCL_IB_PKEY_VALUE", "UCX_RKEY", "TOKENIZERS_PARALLELISM", "NCCL_ALGO"} {
		if IsSecret(name) {
			t.Errorf("%s is redacted", name)
		}
	}
}
