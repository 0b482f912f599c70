package verdict

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// PeerSweepFlags make a sweep try peer access at any distance. By default, NCCL avoids it across some CPUs (src/graph/paths.cc).
const PeerSweepFlags = " --engine nccl --env " + record.P2PLevelName + "=SYS --op all_reduce --scope intra -b 1M -e 256M"

// usesNCCL includes RCCL, which writes the same log.
func usesNCCL(r *record.Result) bool { return r.OnNCCL() || r.Engine == record.RCCLEngine }

// addNCCL adds what NCCL's log shows: the path, and what may have slowed it. Call it after all limits have been checked.
func addNCCL(c *conclusion.Conclusion, results []record.Result, ends imports.Ends) {
	onNCCL := sliceutil.Filter(sliceutil.Pointers(results), usesNCCL)
	if len(onNCCL) == 0 {
		c.Path = ncclpath.Describe(ends.Paths()...)
		return
	}
	last := onNCCL[len(onNCCL)-1]
	if !last.IsImported() { // as in the findings line
		onNCCL = sliceutil.Filter(onNCCL, func(r *record.Result) bool { return r.Run == last.Run })
	}
	c.Path = describePaths(onNCCL)
	hasError := !c.OK() && !c.Found
	if ends.HasLogs() || hasError {
		return
	}
	var finding string
	if f := storedCause(onNCCL, c.Found); f != nil {
		finding = textfmt.SanitizeText(f.Subject + ": " + f.Got)
		c.Propose(conclusion.StepSlowPath, f.Remedy)
	} else if slices.ContainsFunc(onNCCL, leavesPeerAccessUnused) && !triedPeerAccess(results, last) {
		finding = "NCCL used host memory, although the driver offers peer access between all GPUs"
		c.Propose(conclusion.StepPeerAccess, "busbw sweep"+PeerSweepFlags)
	} else {
		return
	}
	if c.Slow { // a straggler is named already
		finding += "; " + c.Behind
	}
	c.Behind = finding
}

// describePaths names the path of results. If their files differ in it, it names these too.
func describePaths(results []*record.Result) string {
	const maxPaths = 3
	fileOf := func(r *record.Result) string {
		file, _, _ := strings.Cut(r.Run, "#")
		return file
	}
	var texts []string
	files := map[string][]string{} // by text
	for _, own := range sliceutil.GroupBy(results, fileOf) {
		text := ncclpath.Describe(sliceutil.Map(own, ncclpath.Presumed)...)
		texts, files[text] = textfmt.AppendUnique(texts, text), append(files[text], textfmt.SanitizeCell(fileOf(own[0])))
	}
	if len(files) == 1 {
		return texts[0]
	}
	var parts []string
	for _, text := range texts {
		if text != "" {
			parts = append(parts, fmt.Sprintf("%s (%s)", text, textfmt.Some(files[text])))
		}
	}
	return textfmt.List(parts, maxPaths)
}

// storedCause returns what may have slowed results, or nil. Unless a limit is missed, it leaves out what the user chose, and what
// is normal for the machine.
func storedCause(results []*record.Result, missed bool) *record.Finding {
	log := nccllog.Restore(results)
	if differing := log.HostFindings(); differing != nil {
		return &differing[0]
	}
	singleNode := sliceutil.All(results, func(r *record.Result) bool { return r.NodesPerGroup() == 1 })
	mayHavePorts := slices.ContainsFunc(results, func(r *record.Result) bool { return r.Network.Ports > 0 || r.IsImported() })
	return nccllog.SlowCause(sliceutil.Filter(log.Findings("NCCL's log", singleNode), func(f record.Finding) bool {
		switch f.ID {
		case findingid.NCCLEnv:
			return missed
		case findingid.NCCLNetwork:
			return mayHavePorts && !log.AsksForSockets()
		case findingid.NCCLGDR:
			return missed || !hardware.GPUOf(log.GPU).MayBeCard()
		case findingid.NCCLPath:
			return !slices.ContainsFunc(results, choosesPeerAccess)
		}
		return true
	}))
}

// choosesPeerAccess reports whether a setting has decided where NCCL uses peer access.
func choosesPeerAccess(r *record.Result) bool {
	return nccllog.ForbidsP2P(r.Setting) || r.Setting(record.P2PLevelName) != ""
}

// triedPeerAccess reports whether any result on the hosts of r has such a setting.
func triedPeerAccess(results []record.Result, r *record.Result) bool {
	return slices.ContainsFunc(sliceutil.Pointers(results), func(o *record.Result) bool {
		return slices.Equal(o.Hosts, r.Hosts) && choosesPeerAccess(o)
	})
}

func leavesPeerAccessUnused(r *record.Result) bool {
	return r.Effective[record.UnusedPeerAccess] != "" && !choosesPeerAccess(r)
}
