package selftest

import (
	"encoding/json"
	"os"
	"path"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/record"
)

// trailingComment matches free text after a setting. NCCL takes it for a part of the value, so it appears wherever that does.
var trailingComment = lazyregexp.New(`(NCCL_\w+(?: ?=| set by environment to )\S*[ \t]+#).+`)

func withoutComments(text string) string {
	return trailingComment.ReplaceAllString(text, "${1} "+record.Redacted)
}

// redact removes the cluster's secret, the values of secret variables, the credentials in URLs and the comments of NCCL's settings.
func (r *Report) redact(text string) string {
	return withoutComments(record.RedactText(r.Secret.Redact(text), os.Environ()))
}

// jsonString matches a string in JSON, after its key if that is the name of a variable.
var jsonString = lazyregexp.New(`(?:"([A-Za-z][A-Za-z0-9_]*)": ?)?("(?:[^"\\]|\\.)*")`)

// redactJSON redacts each string by itself, so that escapes hide no secret and the JSON stays valid.
func (r *Report) redactJSON(data []byte) (out []byte) {
	for m := jsonString.FindSubmatchIndex(data); m != nil; m = jsonString.FindSubmatchIndex(data) {
		var text string
		_ = json.Unmarshal(data[m[4]:m[5]], &text) // a broken string becomes empty
		if text = r.redact(text); m[2] >= 0 {
			text = redactValue(string(data[m[2]:m[3]]), text)
		}
		quoted, _ := json.Marshal(text) // a string always encodes
		out, data = append(append(out, data[:m[4]]...), quoted...), data[m[5]:]
	}
	return append(out, data...)
}

// redactValue removes what only the name of a variable shows to be private.
func redactValue(name, value string) string {
	if record.IsSecret(name) {
		return record.Redacted
	}
	return strings.TrimPrefix(withoutComments(name+"="+value), name+"=")
}

func (r *Report) redactFile(name string, data []byte) string {
	if strings.HasSuffix(name, ".json") || strings.HasSuffix(name, ".jsonl") {
		return withoutUsers(string(r.redactJSON(data)))
	}
	return withoutUsers(r.redact(string(data)))
}

// withoutUsers removes the names of users from home directories. Clusters often have those outside /home.
func withoutUsers(text string) string {
	if home := path.Clean(os.Getenv("HOME")); len(path.Dir(home)) > 1 { // "/root" names nobody
		text = strings.ReplaceAll(text, home+"/", path.Join(path.Dir(home), record.Redacted)+"/")
	}
	return record.RedactHomes(text)
}

// redacted returns a redacted copy of a value. Text that is wrapped or cut no longer shows where a secret ends.
func redacted[T any](r *Report, value T) (clean T) {
	data, _ := json.Marshal(value) // what does not encode is left out
	_ = json.Unmarshal(r.redactJSON(data), &clean)
	return clean
}
