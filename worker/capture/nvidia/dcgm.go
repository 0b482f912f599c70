package nvidia

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	dcgmGPU          = lazyregexp.New(`^\s*(?:gpuId|GPU)\s+(\d{1,3}):(?:\s*$|((?: [UDX_]){2,36}))`)
	dcgmOtherHeader  = lazyregexp.New(`^\s*(?:physicalId\s+\d+|NvSwitches|CPUs):`)
	dcgmHealth       = lazyregexp.New(`^\s*\|.*Overall Health\s*[|:]\s*(Healthy|Warning|Failure)\s*\|`)
	dcgmErrorsHeader = lazyregexp.New(`^\s*\|\s*(GPU|Link)(?: ID:)? (\d{1,3})\s*\|`)
	dcgmErrorCount   = lazyregexp.New(`(?:-> |\| +)([A-Z][A-Za-z ]{1,40}?)\s*(?:\||=>)\s*(\d[\d.e+-]*)\s`)
	dcgmLinks        = lazyregexp.New(`^\s*[UDX_](?: [UDX_]){1,35}\s*$`)
)

// CheckDCGMLinks checks the output of dcgmi nvlink -s, which has one letter per link: U is up, D down, X disabled
// and _ absent.
func CheckDCGMLinks(s section.Section) []record.Finding {
	var gpus []record.GPU
	up, down, lacking := false, false, false
	at := -1 // index of the GPU whose links follow
	for _, l := range s.Lines {
		switch m := dcgmGPU.FindStringSubmatch(l); {
		case m != nil && len(gpus) < 256:
			gpus = append(gpus, record.GPU{Index: section.Int(m[1]), Vendor: record.NVIDIA})
			at, l = len(gpus)-1, m[2] // the links may be on the same line
		case dcgmOtherHeader.MatchString(l):
			at = -1
		}
		if at >= 0 && dcgmLinks.MatchString(l) {
			up, down = up || strings.Contains(l, "U"), down || strings.Contains(l, "D")
			lacking = lacking || strings.ContainsAny(l, "DX")
			for i, c := range strings.Fields(l) {
				if c != "_" {
					gpus[at].NVLinks = append(gpus[at].NVLinks, record.NVLink{Link: i, Up: new(c == "U")})
				}
			}
			at = -1
		}
	}
	if gpus == nil {
		return nil
	}
	if none := "No NvSwitches found"; down && !up && s.Mentions(none) {
		return []record.Finding{warnNoNVLink(s.Node, "every NVLink is down and there is no NVSwitch",
			record.Evidence{From: "dcgmi nvlink -s", Value: none})}
	}
	found := judge.NVLinks(gpus, "dcgmi nvlink -s", s.Node, nil)
	if !up { // one failed switch cannot take all links down
		return found
	}
	return addSwitchFindings(s, found, lacking)
}

// CheckDCGMErrors checks the error counters of dcgmi nvlink -e. From Blackwell on, they are sums over a GPU's links.
func CheckDCGMErrors(s section.Section) []record.Finding {
	counters, gpu, link, inTable := nvlinkCounters{}, unnamedGPU, judge.AllLinks, false
	for _, l := range s.Lines {
		switch m := dcgmErrorsHeader.FindStringSubmatch(l); {
		case m != nil && m[1] == "GPU":
			gpu, link, inTable = section.Int(m[2]), judge.AllLinks, true
		case m != nil:
			link = section.Int(m[2])
		case strings.TrimSpace(l) != "" && !strings.ContainsAny(l, "|+"):
			inTable = false
		}
		if m := dcgmErrorCount.FindStringSubmatch(l); m != nil && inTable {
			counters.add(gpu, link, m[1], m[2])
		}
	}
	if len(counters) == 0 {
		f := s.Truncated("NVLinks", "no counter of dcgmi nvlink -e was understood")
		f.Remedy = "save its table, or the output of nvidia-smi nvlink -e"
		return []record.Finding{f}
	}
	return counters.judge(s.Node, "dcgmi nvlink -e")
}

// CheckDCGMHealth checks the output of dcgmi health -c. The rows below the overall result name GPUs and causes.
func CheckDCGMHealth(s section.Section) (out []record.Finding) {
	for i, l := range s.Lines {
		m := dcgmHealth.FindStringSubmatch(l)
		if m == nil || len(out) == section.MaxItems {
			continue
		}
		f := record.Finding{ID: findingid.GPUDiag, Node: s.Node, Subject: "GPUs", Verdict: record.Pass,
			Got:      "dcgmi health reports " + m[1],
			Evidence: []record.Evidence{{From: "dcgmi health", Value: m[1]}}}
		if m[1] != "Healthy" {
			why := tableText(s.Lines[i+1 : min(i+64, len(s.Lines))])
			f.Verdict, f.Want, f.Remedy = record.Warn, "Healthy", diagRemedy(why)
			f.Got = strings.TrimSuffix(f.Got+": "+section.Shorten(why), ": ")
		}
		if m[1] == "Failure" {
			f.Verdict = record.Fail
		}
		out = append(out, f)
	}
	return out
}

// tableText joins the text of all cells up to the end of a table.
func tableText(rows []string) string {
	var words []string
	for _, l := range rows {
		l = strings.TrimSpace(l)
		if strings.HasPrefix(l, "|") {
			words = append(words, strings.Fields(strings.NewReplacer("|", " ", "->", " ").Replace(l))...)
		} else if !strings.HasPrefix(l, "+") {
			break
		}
	}
	return strings.Join(words, " ")
}

var (
	dcgmSwitch  = lazyregexp.New(`^\s*physicalId\s+(\d{1,10}):(.*)$`)
	switchLinks = lazyregexp.New(`^\s*[UDX_](?: [UDX_])+\s*$`)
)

// nvSwitch is an NVSwitch with one letter per link; see CheckDCGMLinks.
type nvSwitch struct{ id, links string }

func (w nvSwitch) hasLinkUp() bool { return strings.Contains(w.links, "U") }

func parseNVSwitches(s section.Section) (all []nvSwitch) {
	below := false // the links may continue on the next line
	for _, l := range s.Lines {
		if m := dcgmSwitch.FindStringSubmatch(l); m != nil && len(all) < section.MaxItems {
			all, below = append(all, nvSwitch{m[1], m[2]}), true
		} else if below && switchLinks.MatchString(l) && len(all[len(all)-1].links) < section.MaxLine {
			all[len(all)-1].links += " " + strings.TrimSpace(l)
		} else {
			below = false
		}
	}
	return all
}

// addSwitchFindings adds findings about the NVSwitches in dcgmi nvlink -s to those about the GPUs. lacking reports
// whether any GPU has inactive links. A single inactive switch link means nothing, because boards leave some
// unwired.
func addSwitchFindings(s section.Section, found []record.Finding, lacking bool) []record.Finding {
	var out []record.Finding
	report := func(v record.Verdict, subject, got, seen string) {
		out = append(out, record.Finding{ID: findingid.GPUNVLink, Node: s.Node, Subject: subject, Verdict: v, Got: got,
			Want:     "links up on every NVSwitch",
			Evidence: []record.Evidence{{From: "dcgmi nvlink -s", Value: section.Shorten(seen)}},
			Remedy: "read the fabric manager's log and the kernel log (SXid), then power-cycle the node; " +
				"if it persists, the baseboard is faulty"})
	}
	all := parseNVSwitches(s)
	for _, w := range all {
		switch name, down := "NVSwitch "+w.id, strings.Count(w.links, "D"); {
		case w.hasLinkUp():
		case down > 0 && lacking:
			report(record.Fail, name, fmt.Sprintf("no link is up, %d are down, and GPUs lack links", down), w.links)
		case down > 0:
			report(record.Warn, name, "no link is up, although no listed GPU lacks a link", w.links)
		case lacking && strings.Contains(w.links, "X") && slices.ContainsFunc(all, nvSwitch.hasLinkUp):
			report(record.Warn, name, "all its links are disabled, and GPUs lack links", w.links)
		}
	}
	if n := len(all); out == nil && lacking && (n == 3 || n == 5) && s.Mentions("Key: Up") { // the legend proves that the list is complete
		report(record.Warn, "NVSwitches",
			fmt.Sprintf("%d are listed but the board should have %d, and GPUs lack links", n, n+1), fmt.Sprint(n, " NVSwitches"))
	}
	if section.HasVerdict(out, record.Fail) { // this explains why all GPUs lack the same number of links
		found = section.WithoutUnknown(found)
	}
	return append(out, found...)
}
