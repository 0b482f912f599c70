package section

import (
	"encoding/json"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// FirstInt returns the first decimal or hexadecimal integer in v, or nil.
func FirstInt(v string) *int {
	n, err := strconv.ParseInt(strings.ToLower(integerPattern.FindString(v)), 0, 32)
	if err != nil {
		return nil
	}
	i := int(n)
	return &i
}

var integerPattern = lazyregexp.New(`0[xX][0-9a-fA-F]+|\d+`)

// Int parses digits that a pattern matched. It returns 0, meaning unknown, if the number is implausibly large.
func Int(s string) int {
	n, err := strconv.ParseInt(s, 10, 48)
	if err != nil {
		return 0
	}
	return int(n)
}

// Float is like Int for a nonnegative decimal number.
func Float(s string) float64 {
	f, err := strconv.ParseFloat(s, 64)
	if err != nil || !(f >= 0 && f < 1e12) {
		return 0
	}
	return f
}

// pciAddress matches the "0000:3b:00" in "PCI:0000:3b:00" and "0000:3b:00.0".
var pciAddress = lazyregexp.New(`([0-9a-fA-F]{4,8}:)?[0-9a-fA-F]{2}:[0-9a-fA-F]{2}`)

// PCIAddress returns the first PCI address in s without its function number, or "".
func PCIAddress(s string) string { return pciAddress.FindString(s) }

// maxJSONAttempts limits how often a text is searched for JSON, because each attempt may read far.
const maxJSONAttempts = 1024

// ReplaceJSON calls convert at each occurrence of open ("{" or "["). If convert decodes a value and returns true,
// its output replaces that value. All other text is unchanged.
func ReplaceJSON(text, open string, take func(d *json.Decoder, out *strings.Builder) bool) string {
	var out strings.Builder
	for range maxJSONAttempts {
		at := strings.Index(text, open)
		if at < 0 {
			break
		}
		out.WriteString(text[:at])
		text = text[at:]
		d := json.NewDecoder(strings.NewReader(text))
		if take(d, &out) {
			text = text[d.InputOffset():]
			continue
		}
		out.WriteString(open)
		text = text[len(open):]
	}
	return out.String() + text
}
