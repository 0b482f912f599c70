package selftest

import (
	"encoding/json"
	"os"
	"strings"

	"busbw/reports/lazyregexp"
	"busbw/reports/record"
)

// redact removes the cluster's secret, the values of secret variables and the credentials in URLs.
func (r *Report) redact(text string) string {
	return record.RedactText(r.Secret.Redact(text), os.Environ())
}

// jsonString matches a string in JSON, after its key if that is the name of a variable.
var jsonString = lazyregexp.New(`(?:"([A-Za-z][A-Za-z0-9_]*)": ?)?("(?:[^"\\]|\\.)*")`)

// redactJSON redacts each string by itself, so that escapes hide no secret and the JSON stays valid.
func (r *Report) redactJSON(data []byte) (out []byte) {
	for m := jsonString.FindSubmatchIndex(data); m != nil; m = jsonString.FindSubmatchIndex(data) {
		var text string
		_ = json.Unmarshal(data[m[4]:m[5]], &text) // a broken string becomes empty
		if text = r.redact(text); m[2] >= 0 && record.IsSecret(string(data[m[2]:m[3]])) {
			text = record.Redacted
		}
		quoted, _ := json.Marshal(text) // a string always encodes
		out, data = append(append(out, data[:m[4]]...), quoted...), data[m[5]:]
	}
	return append(out, data...)
}

func (r *Report) redactFile(path string, data []byte) string {
	if strings.HasSuffix(path, ".json") || strings.HasSuffix(path, ".jsonl") {
		return record.RedactHomes(string(r.redactJSON(data)))
	}
	return record.RedactHomes(r.redact(string(data)))
}

// redacted returns a redacted copy of a value. Text that is wrapped or cut no longer shows where a secret ends.
func redacted[T any](r *Report, value T) (clean T) {
	data, _ := json.Marshal(value) // what does not encode is left out
	_ = json.Unmarshal(r.redactJSON(data), &clean)
	return clean
}
