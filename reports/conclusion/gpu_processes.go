package conclusion

import (
	"fmt"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// GPUProcesses names the processes of some gpu-processes findings, or returns "".
func GPUProcesses(found []record.Finding) string {
	if len(found) == 0 {
		return ""
	}
	describe := func(f record.Finding) string {
		return textfmt.SanitizeText(fmt.Sprintf("%s %s: %s", f.Node, f.Subject, f.Got))
	}
	return "other processes were on the GPUs, and may distort the results (" +
		textfmt.Some(sliceutil.Distinct(sliceutil.Map(found, describe))) + ")"
}

// GPUProcessesIn is GPUProcesses for the findings that results have stored.
func GPUProcessesIn(results []record.Result) string {
	var found []record.Finding
	for i := range results {
		found = append(found, results[i].GPUProcesses...)
	}
	return GPUProcesses(found)
}
