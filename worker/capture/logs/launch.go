package logs

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/findingid"
	"busbw/reports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

// CheckLaunch finds ranks that could not start because there was no GPU for them.
func CheckLaunch(s section.Section) []record.Finding {
	type key struct{ host, what string }
	ranks := map[key][]int{}
	var order []key
	lines := map[key]string{}
	var exit nccllog.Exit
	var out []record.Finding
	for _, l := range s.Lines {
		if failure, ok := nccllog.ParseCUDAFailure(l); ok && !failure.IsOfMemory() {
			host := failure.Host
			if _, err := strconv.Atoi(host); err == nil {
				host = "host " + host
			}
			k := key{host, failure.Error}
			if _, ok := ranks[k]; !ok && len(order) < 1024 {
				order = append(order, k)
				lines[k] = l
				ranks[k] = []int{}
			}
			if r, err := strconv.Atoi(failure.Rank); err == nil {
				ranks[k] = append(ranks[k], r)
			}
		}
		exit.Parse([]byte(l))
		requested, found, isShortage := nccllog.ParseGPUShortage(l)
		if d, known := nccllog.Diagnose(l); isShortage && known {
			out = append(out, record.Finding{ID: findingid.GPUCount, Node: s.Node, Subject: "GPUs", Verdict: record.Fail,
				Got: d.What + ": " + found + " found", Want: requested + " (requested)", Remedy: d.Remedy,
				Evidence: []record.Evidence{{From: "message", Value: section.Shorten(l)}}})
		}
	}
	for _, k := range order {
		f := record.Finding{ID: findingid.GPUCount, Node: s.Node, Subject: cmp.Or(k.host, "a node"), Verdict: record.Fail,
			Want:     "a GPU for every rank on the node",
			Evidence: []record.Evidence{{From: "message", Value: section.Shorten(lines[k])}}}
		f.Got, f.Remedy = k.what, "check nvidia-smi and the kernel log on that node"
		if d, ok := nccllog.Diagnose(lines[k]); ok {
			f.Got, f.Remedy = d.What, d.Remedy
		}
		switch rs := ranks[k]; {
		case len(rs) > 0:
			slices.Sort(rs)
			f.Got += " (ranks " + strings.Trim(fmt.Sprint(rs[:min(len(rs), 16)]), "[]") + ")"
		case exit.Code != "":
			f.Got += " (rank " + exit.Rank + ", exit code " + exit.Code + ")"
		case exit.Rank != "":
			f.Got += " (rank " + exit.Rank + ")"
		}
		out = append(out, f)
	}
	return out
}
