package store

import (
	"bytes"
	"encoding/json"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textio"
)

// This file handles records that another program has reformatted. jq writes an object on many lines, and with -s it
// writes a list of objects.

// headBytes is enough of a file to detect its format.
const headBytes = 64 << 10

// isPrettyPrinted reports whether head begins with a list of objects, or with an object that spans several lines.
func isPrettyPrinted(head []byte) bool {
	head = bytes.TrimLeft(head, " \t\n")
	if len(head) > 0 && head[0] == '[' {
		return bytes.HasPrefix(bytes.TrimLeft(head, "[ \t\n"), []byte("{"))
	}
	return bytes.HasPrefix(head, []byte("{\n"))
}

// IsRecords reports whether head begins with a busbw result, whatever the order of its keys.
func IsRecords(head []byte) bool {
	d := json.NewDecoder(bytes.NewReader(head))
	t, err := d.Token()
	for t == json.Delim('[') { // jq's group_by makes lists of lists
		t, err = d.Token()
	}
	if err != nil || t != json.Delim('{') {
		return false
	}
	for format, other := false, false; !format || !other; {
		name, err := d.Token()
		if err != nil {
			return false
		}
		switch name {
		case "format":
			format = true
		case "op", "bytes", "algorithm":
			other = true
		}
		var value json.RawMessage
		if d.Decode(&value) != nil {
			return format && other
		}
	}
	return true
}

// eachObject is like eachLine for pretty-printed records.
func eachObject(text *textio.Text, name string, fn func(n int, line []byte, complete bool) error) error {
	var object []byte
	var depth, begun, total int
	var quoted, escaped, long bool
	block := make([]byte, headBytes)
	for n := 1; ; {
		size, err := text.Read(block)
		total += size
		if total > maxFileBytes {
			return tooLargeError(name, n)
		}
		for _, c := range block[:size] {
			switch {
			case c == '\n':
				n++
				continue // whitespace between tokens
			case escaped:
				escaped = false
			case quoted:
				escaped, quoted = c == '\\', c != '"'
			case c == '"':
				quoted = depth > 0
			case c == '{':
				depth++
				if depth == 1 {
					begun = n
				}
			}
			if depth == 0 {
				continue // brackets and commas of a list
			}
			long = long || len(object) == maxLine
			if !long {
				object = append(object, c)
			}
			if quoted || c != '}' {
				continue
			}
			depth--
			if depth == 0 {
				if long {
					object = append(object[:0], longLine...)
				}
				if err := fn(begun, object, true); err != nil {
					return err
				}
				object, long = object[:0], false
			}
		}
		if err != nil {
			if depth > 0 {
				if err := fn(begun, object, false); err != nil {
					return err
				}
			}
			return endOfInputError(err, name, n)
		}
	}
}

var (
	integerAsFloat = lazyregexp.New(`^(-?\d{1,20})\.0+$`)
	looseTimestamp = lazyregexp.New(`^(\d{4})[-/.](\d\d)[-/.](\d\d)[T ](\d\d:\d\d:\d\d(?:\.\d+)?)(Z|[-+]\d\d)?:?(\d\d)?$`)
)

// normalizeJSON undoes what other programs do to a record: integers written as 2.0, and dates with slashes or
// spaces. It returns nil if line is not JSON.
func normalizeJSON(line []byte) []byte {
	d := json.NewDecoder(bytes.NewReader(line))
	d.UseNumber()
	var v any
	if d.Decode(&v) != nil {
		return nil
	}
	out, err := json.Marshal(normalizeValue(v))
	if err != nil {
		return nil
	}
	return out
}

func normalizeValue(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for k := range v {
			v[k] = normalizeValue(v[k])
		}
	case []any:
		for i := range v {
			v[i] = normalizeValue(v[i])
		}
	case json.Number:
		if m := integerAsFloat.FindStringSubmatch(string(v)); m != nil {
			return json.Number(m[1])
		}
	case string:
		m := looseTimestamp.FindStringSubmatch(v)
		if m == nil {
			return v
		}
		zone := m[5]
		if len(zone) == 3 {
			zone += ":" + (m[6] + "00")[:2]
		} else if zone == "" {
			zone = "Z"
		}
		return strings.Join(m[1:4], "-") + "T" + m[4] + zone
	}
	return v
}
