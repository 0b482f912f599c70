package logs

import (
	"fmt"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

var (
	nhcFail         = lazyregexp.New(`nhc:\s+Health check failed:\s+(\w+):\s*(.*?)(?:\s*FaultCode:.*)?$`)
	nhcPass         = lazyregexp.New(`nhc:\s+Health check passed:\s+(\w+):\s*(.*?)(?:\s*FaultCode:.*)?$`)
	nhcExpected     = lazyregexp.New(`expected >=? ?([\d.]+) GB/s, but measured ([\d.]+) GB/s`)
	nhcLessThan     = lazyregexp.New(`Bandwidth ([\d.]+) is less than ([\d.]+)`)
	nhcIBBandwidth  = lazyregexp.New(`IB=(\S+?),?\s+(?:IB )?BW=([\d.]+) ?Gbps`)
	nhcInactiveGPU  = lazyregexp.New(`GPU (\d+) has nvlinks inactive`)
	nhcInactiveLink = lazyregexp.New(`(?i)Link (\d+): inactive`)
	sudoUnresolved  = lazyregexp.New(`sudo: unable to resolve host (\S+)`)
)

// CheckNHC checks the log of Node Health Check. Its failures are judged again, because a threshold meant for
// another product is not a fault of the node.
func CheckNHC(s section.Section) []record.Finding {
	var out []record.Finding
	topo := s.Setting("NCCL_TOPO_FILE")
	for i, l := range s.Lines {
		if m := sudoUnresolved.FindStringSubmatch(l); m != nil {
			out = append(out, record.Finding{ID: findingid.HealthCheck, Node: s.Node, Subject: "host name", Verdict: record.NA,
				Got:      m[1] + " does not resolve inside the container: this is harmless",
				Evidence: []record.Evidence{{From: "message", Value: section.Shorten(l)}}})
		}
		if m := nhcPass.FindStringSubmatch(l); m != nil {
			f := record.Finding{ID: findingid.HealthCheck, Node: s.Node, Subject: m[1], Verdict: record.Pass,
				Got: section.Shorten(m[2]), Evidence: []record.Evidence{{From: "nhc", Value: section.Shorten(l)}}}
			if b := nhcIBBandwidth.FindStringSubmatch(m[2]); b != nil {
				f.Subject, f.Got = m[1]+" "+b[1], b[2]+" Gb/s"
			}
			out = append(out, f)
		}
		m := nhcFail.FindStringSubmatch(l)
		if m == nil {
			continue
		}
		f := record.Finding{ID: findingid.HealthCheck, Node: s.Node, Subject: m[1], Verdict: record.Fail, Got: section.Shorten(m[2]),
			Evidence: []record.Evidence{{From: "nhc", Value: section.Shorten(l)}}, Remedy: "inspect the component that the check names"}
		switch {
		case nhcExpected.MatchString(m[2]):
			b := nhcExpected.FindStringSubmatch(m[2])
			want := section.Float(b[1])
			got := section.Float(b[2])
			f.Got, f.Want = b[2]+" GB/s", b[1]+" GB/s"
			if got > 0 && want/got > 5 {
				f.Verdict = record.Unknown
				f.Got += fmt.Sprintf(": %.0f times too slow, which suggests that NVLink was not used; "+
					"a broken link costs at most half", want/got)
				f.Remedy = "the test may be misconfigured: run it again without NCCL_TOPO_FILE, NCCL_P2P_DISABLE and NCCL_P2P_LEVEL"
				if topo != "" {
					f.Evidence = append(f.Evidence, record.Evidence{From: "NCCL_TOPO_FILE", Value: topo})
					f.Remedy = "the test may be misconfigured: run it again without NCCL_TOPO_FILE (" + topo +
						" is made for another machine)"
				}
			}
		case nhcLessThan.MatchString(m[2]):
			b := nhcLessThan.FindStringSubmatch(m[2])
			want := section.Float(b[2])
			got := section.Float(b[1])
			f.Got, f.Want = b[1]+" GB/s", b[2]+" GB/s"
			if got > want/2 {
				f.Verdict = record.Unknown
				f.Got += ": the GPU model is unknown, and the threshold may be for another model (boards with 12 of 18 " +
					"links reach two thirds)"
				f.Remedy = "compare with the threshold for the exact GPU model (nvidia-smi -L)"
			}
		case nhcInactiveGPU.MatchString(m[2]):
			off := nhcInactiveLink.FindAllStringSubmatch(m[2], 32)
			for _, n := range s.Lines[i+1 : min(i+33, len(s.Lines))] {
				if !nhcInactiveLink.MatchString(n) {
					break
				}
				off = append(off, nhcInactiveLink.FindAllStringSubmatch(n, 32)...)
			}
			names := sliceutil.Map(off, func(link []string) string { return link[1] })
			f.Subject = "GPU " + nhcInactiveGPU.FindStringSubmatch(m[2])[1] + " NVLink"
			f.Got = "links inactive: " + strings.Join(names, ", ")
			f.Verdict = record.Unknown
			f.Got += ": the GPU model is unknown; PCIe and NVL boards have 6 of 18 links inactive by design"
			f.Remedy = "check the output of nvidia-smi nvlink -s instead of this log, because it names the GPU model"
		}
		out = append(out, f)
	}
	return out
}
