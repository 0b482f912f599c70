package store

import (
	"bytes"
	"errors"
)

// errNullInList is the error for a list of numbers with a null, which jq and pandas write for NaN. Decoded, it would be 0.
var errNullInList = errors.New("null in a list of numbers")

// hasNullInList reports whether valid JSON has a list with a null in it.
func hasNullInList(text []byte) bool {
	if !bytes.Contains(text, []byte("null")) {
		return false
	}
	var last byte // the last one that is neither blank nor in a string
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == 'n' && (last == '[' || last == ','): // the value of a key follows a colon
			return true
		case c == '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
			last = c
		case c > ' ':
			last = c
		}
	}
	return false
}
