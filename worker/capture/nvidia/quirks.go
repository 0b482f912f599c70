package nvidia

import (
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

// Each function in this file serves one odd kind of input. Do not add more: refuse such input clearly instead.

var smiBlock = lazyregexp.New(`^\s*(Remapped Rows|ECC Errors|Retired Pages|Clocks (?:Event|Throttle) Reasons)\s*$`)

// CheckExcerpts checks blocks of nvidia-smi -q that lack the line that names their GPU.
//
// Input: nvidia-smi -q | grep -A4 "Remapped Rows".
func CheckExcerpts(s section.Section) []record.Finding {
	var named, seen []string
	for _, l := range s.Lines {
		if smiGPU.MatchString(l) {
			break
		}
		if m := smiBlock.FindStringSubmatch(l); m != nil {
			if named == nil || slices.Contains(seen, m[1]) {
				named, seen = append(named, "GPU 00000000:00:00.0"), nil
			}
			seen = append(seen, m[1])
		}
		if named != nil {
			named = append(named, " "+l)
		}
	}
	gpus := ParseQuery(named)
	for i := range gpus {
		gpus[i].Index++
	}
	var out []record.Finding
	for _, f := range slices.Concat(judge.GPUFaults(gpus, "nvidia-smi", s.Node), judge.GPUMemory(gpus, "nvidia-smi", s.Node),
		judge.SavedGPUClocks(gpus, "nvidia-smi", s.Node)) {
		if f.Verdict != record.Unknown && f.Verdict != record.NA {
			f.Subject = strings.Replace(f.Subject, "GPU ", "GPU of block ", 1)
			out = append(out, f)
		}
	}
	return out
}
