package record

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"busbw/reports/lazyregexp"
)

// minSecretBytes is the shortest value that is redacted wherever it stands. Shorter ones would match ordinary numbers.
const minSecretBytes = 8

// assignment matches a variable and its value as shells, JSON and NCCL's log write them.
var assignment = lazyregexp.New(`\b([A-Z][A-Z0-9_]*)(='?|": ?"| set by environment to )([^\s"'\\]+)`)

// RedactText returns text without the values of secret variables: those that it assigns, and those of env
// ("NAME=VALUE" strings) wherever they stand. JSON stays valid.
func RedactText(text string, env []string) string {
	var secrets []string
	for _, kv := range env {
		if name, value, _ := strings.Cut(kv, "="); IsSecret(name) && len(value) >= minSecretBytes {
			quoted, _ := json.Marshal(value) // a string always encodes
			secrets = append(secrets, value, string(quoted[1:len(quoted)-1]))
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may contain another
	for _, s := range secrets {
		text = strings.ReplaceAll(text, s, Redacted)
	}
	var out strings.Builder
	for rest := []byte(text); ; {
		m := assignment.FindSubmatchIndex(rest)
		if m == nil {
			return out.String() + string(rest)
		}
		name, valueFrom, valueTo := string(rest[m[2]:m[3]]), m[6], m[7]
		out.Write(rest[:valueFrom])
		if IsSecret(name) {
			out.WriteString(Redacted)
			valueFrom = valueTo
		}
		rest = rest[valueFrom:] // another assignment may follow within a harmless value
	}
}
