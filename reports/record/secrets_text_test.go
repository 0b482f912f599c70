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
		"a.py --hf-token hf_a --steps 3":                    "a.py --hf-token (redacted) --steps 3",
		"a.py --password 'a b' -token\tc":                   "a.py --password (redacted) -token\t(redacted)",
		`['a.py', '--api-key', 'a b', '-v']`:                `['a.py', '--api-key', (redacted), '-v']`,
		"TOKEN: correct horse\nnext":                        "TOKEN: (redacted)\nnext",
		`{\"hf_token\": \"a\"}`:                             `{\"hf_token\": (redacted)`,
		"('HF_TOKEN', 'a'), ('B', 'c')":                     "('HF_TOKEN', (redacted)), ('B', 'c')",
		"{name: HF_TOKEN, value: a}":                        "{name: HF_TOKEN, value: (redacted)",
		"['--use-auth', '--hf-token', 'a']":                 "['--use-auth', '--hf-token', (redacted)]",
		"password: hunter":                                  "password: (redacted)",
		"X-Api-Key:  a1 b":                                  "X-Api-Key:  (redacted)",
		"Authorization: Bearer sk-a":                        "Authorization: (redacted)",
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
		"a.py --use-auth-token --secret-file /etc/key --tokenizer gpt2 a-token b",
		"reading the secret: open /etc/busbw/key: no such file, auth: Invalid credential, P_Key: 0x7fff",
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

func TestATokenInThePathOfAURLIsRedacted(t *testing.T) {
	for host, path := range map[string]string{
		"https://hooks.slack.com/":      "services/T000/B000/XXXXXXXXXXXXXXXXXXXXXXXX",
		"https://discord.com/":          "api/webhooks/123456789012345678/aB-c_d",
		"https://a.webhook.office.com/": "webhookb2/0a1b2c3d-0a1b-0a1b-0a1b-0a1b2c3d4e5f/IncomingWebhook",
		"https://api.telegram.org/":     "bot123:abc/sendMessage",
		"http://[::1]:8080/":            "ping/qZxWvKpLmn",
		"tgram://bot/":                  "a1b2c3d4",
	} {
		url, want := host+path, host+Redacted
		if got := RedactValue("FI_HOOK", url); got != want || !HoldsSecret("FI_HOOK", url) {
			t.Errorf("the value %s became %s", url, got)
		}
		for _, form := range []string{"curl '%s' failed", `{"hook":"%s","n":1}`, "file:///a,%s\nnext", "%s?(redacted)"} {
			text, want := strings.Replace(form, "%s", url, 1), strings.Replace(form, "%s", want, 1)
			if got := RedactText(text, nil); got != want || RedactText(got, nil) != want {
				t.Errorf("%q became %q, expected %q", text, got, want)
			}
		}
	}
	for _, url := range []string{
		"file:///scratch/job12345678/store", "file://nfs/job12345678", "unix:///run/0a1b2c3d4e.sock", "http://collector:4318/v1/metrics",
		"https://docs.nvidia.com/deeplearning/nccl/user-guide/docs/troubleshooting.html", "https://github.com/NVIDIA/nccl/issues/1676",
		"https://docs.aws.amazon.com/AWSEC2/latest/UserGuide/efa-start.html", "https://example.org/blob/main/CHANGELOG.md:",
		"docker://nvcr.io/nvidia/pytorch:24.01-py3",
	} {
		if HoldsSecret("FI_URL", url) || RedactText(url, nil) != url {
			t.Errorf("%s became %s", url, RedactText(url, nil))
		}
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
			"A_KEY: " + line, "a --hf-token '" + strings.ReplaceAll(value, "'", `'\''`) + "' b",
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
