package nccltests

import (
	"strconv"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/record"
)

const memoryAmount = `\s+(-?\d{1,4}(?:\.\d{1,2})?)\s+([KMG]?)B\s+\|\s+`

// memoryPattern matches the line of -M 1 (src/util.cu, writeMemInfo).
var memoryPattern = lazyregexp.New(`GPU memory usage\s*:\s*Initialization` + memoryAmount +
	`User-Allocated` + memoryAmount + `Collective` + memoryAmount + `Total`)

// parseMemory handles the line of -M 1. It ignores one that may belong to any of several interleaved runs.
func (s *Reader) parseMemory(t []byte) bool {
	if !contains(t, "GPU memory usage") {
		return false
	}
	m := memoryPattern.FindStringSubmatch(string(t))
	if m == nil || s.block == nil || s.block.runs() > 1 {
		return m != nil
	}
	init, buffers, collective := memoryBytes(m[1], m[2]), memoryBytes(m[3], m[4]), memoryBytes(m[5], m[6])
	s.block.memory = record.NewMemoryUse(init, collective, buffers)
	return true
}

// memoryBytes converts an amount. The units of nccl-tests are powers of 1024.
func memoryBytes(number, prefix string) int64 {
	value, _ := strconv.ParseFloat(number, 64) // memoryAmount has matched it
	return int64(value * map[string]float64{"": 1, "K": 1 << 10, "M": 1 << 20, "G": 1 << 30}[prefix])
}
