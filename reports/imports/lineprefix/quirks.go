package lineprefix

import "bytes"

// Each function in this file serves one odd kind of input. Do not add more: refuse such input clearly instead.

// unwrapPythonBytes undoes print(line) in a Python script that read the output as bytes: b'text\n'.
func unwrapPythonBytes(line []byte) []byte {
	if len(line) > 3 && line[0] == 'b' && (line[1] == '\'' || line[1] == '"') && line[len(line)-1] == line[1] {
		return bytes.TrimSuffix(line[2:len(line)-1], []byte(`\n`))
	}
	return line
}

// unwrapListItem returns the text of an item of a Markdown list (* text) or of Ansible's stdout_lines ("text",).
func unwrapListItem(t []byte) (item []byte, ok bool) {
	if t[0] != '"' {
		return bytes.CutPrefix(t, []byte("* "))
	}
	item, ok = bytes.CutSuffix(bytes.TrimSuffix(t[1:], []byte(",")), []byte(`"`))
	if !ok || bytes.IndexByte(item, '"') >= 0 {
		return nil, false
	}
	return bytes.TrimRight(item, " \t"), true
}
