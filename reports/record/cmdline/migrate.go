package cmdline

import (
	"bytes"
	"encoding/json"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

var (
	jsonString = lazyregexp.New(`"(?:[^"\\]|\\.)*"`)
	// quotedSSHCommand matches the flag with a value that textfmt.ShellQuote has quoted. Any other is one word, a program.
	quotedSSHCommand = lazyregexp.New(`--` + SSHCommandFlag + ` (\$?'[^']*(?:'\\''[^']*)*'?)`)
)

// RedactStored applies Value to the commands in a JSON report. Releases up to 0.13 stored them with their secrets.
func RedactStored(report []byte) []byte {
	flag := []byte("--" + SSHCommandFlag + " ")
	if !bytes.Contains(report, flag) {
		return report
	}
	var out []byte
	for {
		at := jsonString.FindIndex(report)
		if at == nil {
			return append(out, report...)
		}
		quoted, text := report[at[0]:at[1]], ""
		if bytes.Contains(quoted, flag) && json.Unmarshal(quoted, &text) == nil {
			quoted, _ = json.Marshal(redactText(text)) // a string always encodes
		}
		out, report = append(append(out, report[:at[0]]...), quoted...), report[at[1]:]
	}
}

// redactText applies Value to the commands in a text.
func redactText(text string) string {
	for _, m := range quotedSSHCommand.FindAllStringSubmatch(text, -1) {
		value := textfmt.ShellUnquote(m[1])
		if strings.HasPrefix(m[1], "$") { // the escapes of $'…' can hide the tabs between words
			value = record.Redacted
		}
		text = strings.Replace(text, m[0], Flag(SSHCommandFlag, value), 1)
	}
	return text
}
