package ib

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	portInfoHeader = lazyregexp.New(`^\s*# (MLNX ext )?Port info: (.{1,120}) port (\d{1,3})`)
	portInfoField  = lazyregexp.New(`^\s*((?:Phys)?Link\w{1,24}):\.+(.*)`)
	portInfoValue  = lazyregexp.New(`([\d.]+)(?:X| Gbps)`)
)

// portInfo is one block of ibportstate or smpquery portinfo.
type portInfo struct {
	address string // "Lid 4"
	port    int
	fields  map[string]string
}

// CheckPortInfo checks the output of ibportstate and smpquery portinfo. If a port is shown before and after a
// change, the later block wins.
func CheckPortInfo(s section.Section) []record.Finding {
	var all []portInfo
	var fields map[string]string
	for _, l := range s.Lines {
		if m := portInfoHeader.FindStringSubmatch(l); m != nil {
			fields = map[string]string{}
			if m[1] == "" && len(all) < section.MaxItems { // the vendor's block reuses the names for other things
				p := portInfo{m[2], section.Int(m[3]), fields}
				all = append(slices.DeleteFunc(all, func(q portInfo) bool { return q.address == p.address && q.port == p.port }), p)
			}
		} else if m := portInfoField.FindStringSubmatch(l); m != nil && fields != nil {
			fields[m[1]] = m[2]
		}
	}
	return sliceutil.Map(all, func(p portInfo) record.Finding { return p.judge(s.Node) })
}

// highest returns the greatest width or speed in the named fields, or 0.
func (p portInfo) highest(names ...string) (n float64) {
	for _, name := range names {
		for _, m := range portInfoValue.FindAllStringSubmatch(p.fields[name], 16) {
			n = max(n, section.Float(m[1]))
		}
	}
	return n
}

// speed returns the speed of a lane in Gb/s. kind is "Active" or "Supported".
func (p portInfo) speed(kind string) float64 {
	return p.highest("LinkSpeed"+kind, "LinkSpeedExt"+kind, "LinkSpeedExt"+kind+"2")
}

// judge warns about a link that runs below what the port supports, because the peer may be slower by design. A link
// with one lane left fails.
func (p portInfo) judge(node string) record.Finding {
	port := judge.Port{Origin: "ibportstate", Node: node, Device: p.address, Num: p.port}
	setPortField(&port, "linklayer", "InfiniBand")
	setPortField(&port, "state", p.fields["LinkState"])
	setPortField(&port, "physstate", p.fields["PhysLinkState"])
	f := judge.PortStates([]judge.Port{port})[0]
	if port.Phys == physDisabled { // the node's other ports are unknown
		f.Verdict, f.Got, f.Want, f.Remedy = record.NA, "disabled: not in use", "", ""
	}
	width, speed := p.highest("LinkWidthActive"), p.speed("Active")
	if f.Verdict != record.Pass || width == 0 || speed == 0 {
		return f
	}
	const link = "%gX at %g Gb/s per lane"
	f.Got += ", " + fmt.Sprintf(link, width, speed)
	fullWidth, fullSpeed := min(cmp.Or(p.highest("LinkWidthSupported"), 4), 4), max(speed, p.speed("Supported"))
	if width < fullWidth || speed < fullSpeed {
		f.Verdict, f.Want = record.Warn, fmt.Sprintf(link, fullWidth, fullSpeed)
		f.Remedy = "compare the widths and speeds enabled at both ends; if both support more, reseat or replace the cable"
	}
	if width == 1 && fullWidth > 1 {
		f.Verdict = record.Fail
	}
	return f
}
