package render

import (
	"fmt"

	"busbw/reports/record"
)

// memoryLine returns the line of nccl-tests' -M 1 (src/util.cu, writeMemInfo), or "" if it is not asked for or not measured.
func (t NCCLTest) memoryLine() string {
	var most record.Cost
	for _, m := range t.measurements {
		most = most.Max(m.Cost)
	}
	use := most.Memory
	if !t.options.Memory || use == nil {
		return ""
	}
	return fmt.Sprintf("# GPU memory usage     : Initialization %s | User-Allocated %s | Collective %s | Total  %s\n",
		memoryAmount(use.Init), memoryAmount(use.Buffers), memoryAmount(use.Collective), memoryAmount(use.Init+use.Buffers+use.Collective))
}

// memoryAmount has three digits, and nccl-tests' names for the powers of 1024.
func memoryAmount(bytes int64) string {
	amount, units := float64(bytes), []string{"B", "KB", "MB", "GB"}
	for amount >= 1024 && len(units) > 1 {
		amount, units = amount/1024, units[1:]
	}
	decimals := 0
	switch {
	case amount < 10:
		decimals = 2
	case amount < 100:
		decimals = 1
	}
	return fmt.Sprintf("%.*f %s", decimals, amount, units[0])
}
