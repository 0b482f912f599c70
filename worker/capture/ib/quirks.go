package ib

import (
	"busbw/reports/base/lazyregexp"
)

// Each function in this file serves one odd kind of input. Do not add more: refuse such input clearly instead.

var twoColumns = lazyregexp.New(`^(\s*[A-Z][\w ]+ : \S.*?)\s{2,}([A-Z][\w ]+ : .*)$`)

// splitColumns puts each field on a line of its own.
//
// Input: mlxlink output that was edited to show two fields side by side.
func splitColumns(lines []string) (out []string) {
	for _, l := range lines {
		if m := twoColumns.FindStringSubmatch(l); m != nil {
			out = append(out, m[1], m[2])
		} else {
			out = append(out, l)
		}
	}
	return out
}
