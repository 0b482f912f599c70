// Package pci checks PCIe links, transfer sizes and ACS in saved output of lspci and in saved sysfs files.
package pci

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	deviceHeader     = lazyregexp.New(`^\s*((?:[0-9a-fA-F]{4,8}:)?[0-9a-fA-F]{2}:[0-9a-fA-F]{2}\.[0-7])\s+(\S.*)$`)
	linkField        = lazyregexp.New(`Lnk(Cap|Sta)[:=]`)
	anyAddress       = lazyregexp.New(`\b(?:[0-9a-fA-F]{4,8}:)?[0-9a-fA-F]{2}:[0-9a-fA-F]{2}\.[0-7]\b`)
	speedField       = lazyregexp.New(`Speed (\d+(?:\.\d+)?) ?GT/s( ?\(downgraded\)| ?\(strange\))?`)
	widthField       = lazyregexp.New(`Width x(\d{1,2})( ?\(downgraded\)| ?\(strange\))?`)
	busField         = lazyregexp.New(`secondary=([0-9a-fA-F]{2}), ?subordinate=([0-9a-fA-F]{2})`)
	acsField         = lazyregexp.New(`ACSCtl:\s*(\S.*)$`)
	rootPortField    = lazyregexp.New(`Express \(v\d\) Root Port`)
	payloadField     = lazyregexp.New(`MaxPayload (\d+) bytes`)
	readRequestField = lazyregexp.New(`MaxReadReq (\d+) bytes`)
	sysfsLink        = lazyregexp.New(`/?sys/(?:bus/pci/devices` +
		`|devices/pci\S*)/([0-9a-fA-F]{4}:[0-9a-fA-F]{2}:[0-9a-fA-F]{2}\.[0-7])/(current_link_speed|max_link_speed` +
		`|current_link_width|max_link_width)[:=\s]\s*(\S.*)$`)
	nicName = lazyregexp.New(`(?i)mellanox|connectx|bluefield|infiniband|BCM57[45678]|E810|pensando` +
		`|elastic fabric|omni-path|cornelis|thor|\b(?:mlx\d_|bnxt_re|ionic_)\d`)
	gpuName = lazyregexp.New(`(?i)(3D controller|VGA compatible controller|Display controller|Processing accelerators).*(nvidia|amd` +
		`|advanced micro|instinct|intel.*(?:max|flex|ponte))`)
	dataDirectName = lazyregexp.New(`\b2100\b|Data Direct`)
	displayAdapter = lazyregexp.New(`(?i)aspeed|matrox|virtio|cirrus|qxl|vmware`)
)

// busRange is the range of bus numbers below a bridge.
type busRange struct{ secondary, subordinate int64 }

// tree collects PCI devices from lspci and sysfs.
type tree struct {
	node       string
	list       []*judge.PCI
	buses      map[*judge.PCI]busRange // the buses below each bridge
	downgraded map[*judge.PCI]bool     // lspci marked the link as "(downgraded)"
}

func (t *tree) add(addr, name string, from judge.Origin) *judge.PCI {
	d := &judge.PCI{Origin: from, Node: t.node, Addr: strings.ToLower(addr), Name: name}
	switch {
	case strings.Contains(name, "PCI bridge"), strings.Contains(name, "PCIe Switch"):
		d.Kind = judge.Bridge
	case displayAdapter.MatchString(name):
	case gpuName.MatchString(name):
		d.Kind = judge.GPU
	case nicName.MatchString(name):
		d.Kind, d.DataDirect = judge.NIC, strings.HasPrefix(name, "DMA controller") && dataDirectName.MatchString(name)
	}
	if len(t.list) < 4096 {
		t.list = append(t.list, d)
	}
	return d
}

func (t *tree) device(addr string, from judge.Origin) *judge.PCI {
	for _, d := range t.list {
		if d.Addr == strings.ToLower(addr) {
			return d
		}
	}
	return t.add(addr, "", from)
}

// CheckPCI checks the output of lspci -vvv and the link files of /sys/bus/pci/devices.
func CheckPCI(s section.Section) []record.Finding {
	t, acs := parse(s)
	return append(t.judge(acs), t.judgeUnidentified()...)
}

// Devices returns the GPUs, NICs and bridges whose addresses and links a section shows, each once.
func Devices(s section.Section) (devices []judge.PCI) {
	t, _ := parse(s)
	seen := map[string]bool{"": true}
	for _, d := range t.list {
		if d.Kind != judge.Other && d.MaxSpeed > 0 && !seen[d.Addr] {
			devices, seen[d.Addr] = append(devices, *d), true
		}
	}
	return devices
}

// parse returns all devices of a section, and those with an ACS register.
func parse(s section.Section) (t *tree, acs []*judge.PCI) {
	t = &tree{node: s.Node, buses: map[*judge.PCI]busRange{}, downgraded: map[*judge.PCI]bool{}}
	var cur *judge.PCI
	selected := false // an lspci -s command has just selected the device
	for i, l := range s.Lines {
		if m := sysfsLink.FindStringSubmatch(l); m != nil {
			d := t.device(m[1], judge.Origin("/sys/bus/pci/devices/"+m[1]))
			v := strings.Fields(m[3])[0]
			f := section.Float(v)
			switch {
			case strings.HasSuffix(m[2], "width") && f > 32:
			case m[2] == "current_link_speed":
				d.Speed = f
			case m[2] == "max_link_speed":
				d.MaxSpeed = f
			case m[2] == "current_link_width":
				d.Width = int(f)
			default:
				d.MaxWidth = int(f)
			}
			continue
		}
		if m := lspciCommand.FindStringSubmatch(l); m != nil {
			cur, selected = t.selectDevice(m[1]), true
		}
		label, links := cutLinks(l)
		if addr := anyAddress.FindString(label); addr != "" {
			cur, selected = t.labelledDevice(addr, label), true
		} else if m := deviceHeader.FindStringSubmatch(l); m != nil {
			cur = t.add(m[1], m[2], "lspci")
			if a := acsField.FindStringSubmatch(m[2]); a != nil { // grep output with the address on the same line
				cur.Kind, cur.Name = judge.Bridge, ""
			}
		}
		for k, link := range links {
			if cur == nil || k == 0 && cur.Speed > 0 && (!link.capability || cur.MaxSpeed > 0) && !selected {
				cur = t.add("", "", bySlot) // grep dropped the device's header
			}
			selected = selected && link.capability
			t.setLink(cur, link)
		}
		if m := acsField.FindStringSubmatch(l); m != nil {
			d := cur
			if d == nil || d.ACS != nil { // ACS lines without their devices
				d = t.add("", "", judge.Origin(fmt.Sprintf("lspci line %d", i+1)))
				d.Kind = judge.Bridge
			}
			v := parseACS(m[1])
			d.ACS = &v
			if d.Origin == bySlot {
				d.Kind = judge.Bridge
			}
			acs = append(acs, d)
		}
		if cur != nil {
			t.setField(cur, l)
			cur.Root = cur.Root || rootPortField.MatchString(l)
		}
	}
	t.findPaths()
	return t, acs
}

// linkText is the value of LnkCap or LnkSta.
type linkText struct {
	capability bool
	text       string
}

// cutLinks returns the link fields of a line and the text before them. lspci prints one field per line; scripts join
// both, and put the device in front.
func cutLinks(line string) (label string, links []linkText) {
	if !linkField.MatchString(line) {
		return "", nil
	}
	at := linkField.FindIndex([]byte(line))
	label = line[:at[0]]
	for at != nil && len(links) < 2 {
		link := linkText{capability: strings.HasPrefix(line[at[0]:], "LnkCap"), text: line[at[1]:]}
		line = link.text
		at = linkField.FindIndex([]byte(line))
		if at != nil {
			link.text = line[:at[0]]
		}
		links = append(links, link)
	}
	return label, links
}

// labelledDevice returns the device whose address precedes a link field. Unless the label or an earlier line has its
// class, it is judged as a device of unknown type.
func (t *tree) labelledDevice(addr, label string) *judge.PCI {
	if d := t.find(addr); d != nil {
		return d
	}
	d := t.add(addr, label, "lspci")
	if d.Kind == judge.Other && !strings.Contains(label, " controller") {
		d.Origin = bySlot
	}
	return d
}

func (t *tree) setLink(d *judge.PCI, link linkText) {
	sp, w := speedField.FindStringSubmatch(link.text), widthField.FindStringSubmatch(link.text)
	if sp == nil || w == nil {
		return
	}
	speed := section.Float(sp[1])
	width := section.Int(w[1])
	if link.capability {
		d.MaxSpeed, d.MaxWidth = speed, width
		return
	}
	d.Speed, d.Width = speed, width
	if width == 0 {
		d.Kind = judge.Other // an empty slot
	}
	t.downgraded[d] = sp[2]+w[2] != ""
}

func (t *tree) setField(d *judge.PCI, l string) {
	if m := busField.FindStringSubmatch(l); m != nil {
		a, _ := strconv.ParseInt(m[1], 16, 64)
		b, _ := strconv.ParseInt(m[2], 16, 64)
		t.buses[d] = busRange{a, b}
	}
	if strings.Contains(l, "access denied") {
		d.ACSDenied = true
	}
	if m := payloadField.FindStringSubmatch(l); m != nil {
		n := section.Int(m[1])
		if strings.Contains(l, "DevCap") {
			d.MaxPayload = n
		} else {
			d.Payload = n
		}
	}
	if m := readRequestField.FindStringSubmatch(l); m != nil {
		d.ReadReq = section.Int(m[1])
	}
	if i := strings.Index(l, "RlxdOrd"); i >= 0 && i+7 < len(l) {
		on := l[i+7] == '+'
		d.Relaxed = &on
	}
}

// findPaths sets each device's path of bridges from the bridges' bus ranges.
func (t *tree) findPaths() {
	bus := func(addr string) (domain string, n int64) {
		p := strings.Split(addr, ":")
		if len(p) < 2 {
			return "", -1
		}
		n, _ = strconv.ParseInt(p[len(p)-2], 16, 64)
		return strings.Join(p[:len(p)-2], ":"), n
	}
	var bridges []*judge.PCI
	for _, d := range t.list {
		if _, ok := t.buses[d]; ok && len(bridges) < 1024 {
			bridges = append(bridges, d)
		}
	}
	width := func(b *judge.PCI) int64 { return t.buses[b].subordinate - t.buses[b].secondary }
	slices.SortStableFunc(bridges, func(a, b *judge.PCI) int { return int(width(b) - width(a)) })
	for _, d := range t.list {
		domain, n := bus(d.Addr)
		for _, b := range bridges {
			r := t.buses[b]
			if bd, _ := bus(b.Addr); bd == domain && n >= r.secondary && n <= r.subordinate && b != d {
				d.Path = append(d.Path, b.Addr)
			}
		}
	}
}

func (t *tree) judge(acs []*judge.PCI) []record.Finding {
	var devices, bridges []judge.PCI
	by := map[string]*judge.PCI{}
	above := map[string]bool{}
	denied := false
	for _, d := range t.list {
		if d.Addr == "" || d.Kind == judge.Bridge && d.MaxSpeed == 0 && d.Speed == 0 {
			continue
		}
		devices = append(devices, *d)
		by[d.Subject()] = d
		if d.Kind == judge.NIC || d.Kind == judge.GPU {
			denied = denied || d.ACSDenied
			for _, p := range d.Path {
				above[p] = true
			}
		}
	}
	for _, d := range acs {
		if d.Kind == judge.Bridge && (d.Addr == "" || len(above) == 0 || above[d.Addr]) {
			bridges = append(bridges, *d)
		}
	}
	for _, d := range t.list {
		if d.Kind == judge.Bridge && d.ACS == nil && d.ACSDenied && (len(above) == 0 || above[d.Addr]) {
			bridges = append(bridges, *d)
			denied = false
		}
	}
	setFastestRoot(devices)
	var out []record.Finding
	for _, f := range judge.PCIeLinks(devices) {
		d := by[f.Subject]
		if f.Verdict == record.Unknown && d.MaxSpeed == 0 && t.downgraded[d] && d.Kind == judge.NIC {
			failDowngraded(&f, d)
		}
		if lacksLinkLines(f, devices) {
			continue
		}
		out = append(out, f)
	}
	out = append(out, judge.ACS(bridges, devices, judge.DataPaths(devices, nil))...)
	out = append(out, section.WithoutUnknown(judge.PCIeTransfers(devices))...)
	if denied {
		out = append(out, record.Finding{ID: findingid.PCIeACS, Node: t.node, Subject: "PCI bridges",
			Verdict: record.Unknown, Got: "capabilities: access denied", Remedy: "run lspci -vvv as root",
			Evidence: []record.Evidence{{From: "lspci", Value: "Capabilities: <access denied>"}}})
	}
	return out
}

// lacksLinkLines reports whether a link's verdict is unknown only because the output omits LnkSta or LnkCap.
func lacksLinkLines(f record.Finding, devices []judge.PCI) bool {
	if f.Verdict != record.Unknown {
		return false
	}
	return f.Slot == nil || slices.ContainsFunc(devices, func(d judge.PCI) bool {
		return d.MaxSpeed == 0 && d.MaxWidth == 0 && d.Speed == f.Slot.GTs && d.Width == f.Slot.Lanes && d.Subject() == f.Subject
	})
}

// lspciCommand matches "lspci -s 3b:00.0 -vvv | grep Lnk", in which grep drops the line that names the device.
var lspciCommand = lazyregexp.New(`lspci [^|]*-[a-zA-Z]*s ?((?:[0-9a-fA-F]{4,8}:)?[0-9a-fA-F]{2}:[0-9a-fA-F]{2}\.[0-7])`)

// bySlot is the origin of a device that is identified only by a command, or not at all.
const bySlot judge.Origin = "lspci -s"

// selectDevice returns the device that lspci -s selects.
func (t *tree) selectDevice(addr string) *judge.PCI {
	if d := t.find(addr); d != nil {
		return d
	}
	return t.add(addr, "", bySlot)
}

// find returns the device with an address, whose domain may be omitted, or nil.
func (t *tree) find(addr string) *judge.PCI {
	for _, d := range t.list {
		if strings.EqualFold(strings.TrimPrefix(d.Addr, "0000:"), strings.TrimPrefix(addr, "0000:")) {
			return d
		}
	}
	return nil
}

// judgeUnidentified judges the links of devices of unknown type. It never fails one, because it may be an idle GPU
// or a port above a slower card.
func (t *tree) judgeUnidentified() (out []record.Finding) {
	for _, d := range t.list {
		if d.Origin != bySlot || d.Speed == 0 || d.Width == 0 || d.MaxSpeed == 0 && !t.downgraded[d] {
			continue
		}
		card := *d
		card.Kind = judge.NIC
		for _, f := range judge.PCIeLinks([]judge.PCI{card}) {
			if d.MaxSpeed == 0 {
				failDowngraded(&f, d)
			}
			f.Subject = d.Subject()
			if f.Verdict == record.Fail {
				f.Verdict, f.Remedy = record.Warn, "unless it is a bridge or an idle GPU that saves power: "+f.Remedy
			}
			out = append(out, f)
		}
	}
	return out
}

// failDowngraded fails a link that lspci marked as downgraded, although its LnkCap line is missing.
func failDowngraded(f *record.Finding, d *judge.PCI) {
	f.Verdict, f.Want = record.Fail, "the card's maximum (its LnkCap line is missing)"
	f.Got = fmt.Sprintf("%g GT/s x%d (downgraded)", d.Speed, d.Width)
	f.Remedy = "reseat the card and its riser, and check the slot in the BIOS; the cable and the fabric are not at fault"
}

// parseACS converts "SrcValid+ TransBlk- …" to the bits of the ACS control register.
func parseACS(s string) uint16 {
	v := uint16(0)
	for i, n := range []string{"SrcValid", "TransBlk", "ReqRedir", "CmpltRedir", "UpstreamFwd", "EgressCtrl", "DirectTrans"} {
		if strings.Contains(s, n+"+") {
			v |= 1 << i
		}
	}
	return v
}

// setFastestRoot tells each device the speed of the fastest root port. A listing of only NICs, GPUs and bridges may omit that.
func setFastestRoot(devices []judge.PCI) {
	if !slices.ContainsFunc(devices, func(d judge.PCI) bool { return d.Kind == judge.Other }) {
		return
	}
	fastest := 0.0
	for _, d := range devices {
		if d.Root {
			fastest = max(fastest, d.MaxSpeed)
		}
	}
	for i := range devices {
		devices[i].FastestRoot = fastest
	}
}
