package section

import (
	"bytes"
	"compress/flate"
)

// Each function in this file serves one odd kind of input. Do not add more: refuse such input clearly instead.

// Program output is repetitive. Logs compress to a tenth and prose to a half, whereas base64 and compressed files
// shrink by at most a quarter.
const (
	maxUnchecked        = 8 << 20 // texts up to this size are always parsed
	sampleBytes         = 64 << 10
	incompressibleRatio = 0.65
)

// LooksEncoded reports whether a long text is incompressible in all of eight samples, and so is not program output.
//
// Input: megabytes of base64 or of a compressed file, which would take long to search.
func LooksEncoded(text []byte) bool {
	if len(text) <= maxUnchecked {
		return false
	}
	for k := range 8 {
		var out bytes.Buffer
		w, err := flate.NewWriter(&out, flate.BestSpeed)
		if err != nil {
			return false
		}
		at := k * (len(text) - sampleBytes) / 7
		_, err = w.Write(text[at : at+sampleBytes])
		if err != nil || w.Close() != nil || float64(out.Len()) < incompressibleRatio*sampleBytes {
			return false
		}
	}
	return true
}
