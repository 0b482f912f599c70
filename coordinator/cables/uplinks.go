package cables

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Uplinks checks the inter-switch links in the output of ibnetdiscover or iblinkinfo. It finds links that are
// missing or miswired, have one lane left, or run slower than most although both switches have faster links.
func Uplinks(text string) (out []record.Finding) {
	type port struct {
		guid   string
		number int
	}
	type direction struct{ from, to port }
	var between []link
	seen := map[direction]bool{}
	best := map[string]float64{} // the fastest link of each switch
	count := map[string]int{}    // links per rate
	usual := ""
	links := parseLinks(text)
	for _, l := range links {
		a, b, v := l.local, l.remote, parseRate(l.rate)
		best[a.leaf] = max(best[a.leaf], v)
		best[b.leaf] = max(best[b.leaf], v)
		from, to := port{a.GUID, a.Port}, port{b.GUID, b.Port}
		if !a.isSwitch() || !b.isSwitch() || v <= 0 || seen[direction{to, from}] {
			continue
		}
		seen[direction{from, to}] = true
		between = append(between, l)
		count[l.rate]++
		if count[l.rate] > count[usual] || count[l.rate] == count[usual] && v > parseRate(usual) {
			usual = l.rate
		}
	}
	for _, l := range between {
		a, b := l.local, l.remote
		want := usual + ", like the other inter-switch links"
		if parseRate(l.rate) >= min(parseRate(usual), best[a.leaf], best[b.leaf]) {
			if !strings.HasPrefix(strings.ToUpper(l.rate), "1X") {
				continue
			}
			want = "more than one lane"
		}
		where := fmt.Sprintf("%s port %d to %s port %d", a.leaf, a.Port, b.leaf, b.Port)
		out = append(out, record.Finding{ID: findingid.FabricLink, Verdict: record.Fail, Subject: where,
			Got: "runs at " + l.rate, Want: want,
			Evidence: []record.Evidence{{From: "fabric", Value: where + " at " + l.rate}}, Remedy: reseatRemedy})
	}
	switches := wiringOf(links)
	leaves := leafSwitches(switches)
	return slices.Concat(out, missingUplinks(switches, leaves), miswiredUplinks(switches, leaves))
}

// wiring describes the links of one switch.
type wiring struct {
	to     map[string]int // number of links to each other switch
	links  int            // sum of to
	nodes  int            // number of links to NICs
	listed bool           // the output has the switch's own rows
	alike  int            // leaf switches with the same uplinks, including this one
}

func wiringOf(links []link) map[string]*wiring {
	all := map[string]*wiring{}
	seen := map[switchPort]bool{}
	add := func(e, far end, listed bool) {
		if !e.isSwitch() {
			return
		}
		if all[e.leaf] == nil {
			all[e.leaf] = &wiring{to: map[string]int{}}
		}
		w := all[e.leaf]
		w.listed = w.listed || listed
		port := switchPort{e.leaf, strconv.Itoa(e.Port)}
		switch {
		case seen[port]:
		case far.isSwitch():
			w.to[far.leaf]++
			w.links++
		case far.isNIC():
			w.nodes++
		}
		seen[port] = true
	}
	for _, l := range links {
		add(l.local, l.remote, true)
		add(l.remote, l.local, false)
	}
	return all
}

// switchPort identifies a port of a switch.
type switchPort struct{ leaf, port string }

// isSubsetOf reports whether other has all of w's inter-switch links and more.
func (w *wiring) isSubsetOf(other *wiring) bool {
	for name, n := range w.to {
		if n > other.to[name] {
			return false
		}
	}
	return w.links < other.links
}

// leafSwitches returns the sorted names of the switches that have nodes and uplinks, and sets their field alike.
func leafSwitches(all map[string]*wiring) []string {
	leaves := slices.DeleteFunc(slices.SortedFunc(maps.Keys(all), textfmt.CompareNatural), func(name string) bool {
		return !all[name].listed || all[name].nodes == 0 || all[name].links == 0
	})
	count := map[string]int{}
	for _, name := range leaves {
		count[fmt.Sprint(all[name].to)]++
	}
	for _, name := range leaves {
		all[name].alike = count[fmt.Sprint(all[name].to)]
	}
	return leaves
}

// missingUplinks finds the spine links that a leaf switch lacks compared with otherwise identical ones. The
// comparison is needed because a dead link looks like an unused port. A leaf switch with fewer nodes may have fewer
// uplinks by design.
func missingUplinks(all map[string]*wiring, leaves []string) (out []record.Finding) {
	for _, name := range leaves {
		w, like := all[name], &wiring{}
		for _, other := range leaves {
			if o := all[other]; o.alike >= w.alike && cmp.Or(o.alike-like.alike, like.nodes-o.nodes) > 0 && w.isSubsetOf(o) {
				like = o
			}
		}
		if 2*w.links <= like.links && w.nodes < like.nodes {
			continue
		}
		for _, spine := range slices.SortedFunc(maps.Keys(like.to), textfmt.CompareNatural) {
			if w.to[spine] == like.to[spine] {
				continue
			}
			f := record.Finding{ID: findingid.FabricLink, Verdict: record.Fail, Subject: name + " to " + spine,
				Got: textfmt.Count(w.to[spine], "active link"), Want: fmt.Sprintf("%d, as on other leaf switches", like.to[spine]),
				Evidence: []record.Evidence{{From: "fabric",
					Value: fmt.Sprintf("%s has %d of %d links to other switches", name, w.links, like.links)}},
				Remedy: "look for ports that are down on both switches (iblinkinfo --down); reseat or replace the cable or module"}
			if like.alike == 1 || w.alike > 1 || w.nodes*like.links <= like.nodes*w.links || !all[spine].listed {
				f.Verdict = record.Warn
			}
			out = append(out, f)
		}
	}
	return out
}

// common returns how many of w's inter-switch links other has too.
func (w *wiring) common(other *wiring) (n int) {
	for name, links := range w.to {
		n += min(links, other.to[name])
	}
	return n
}

// isEven reports whether w has equally many links to each of its spines.
func (w *wiring) isEven() bool {
	for _, n := range w.to {
		if n*len(w.to) != w.links {
			return false
		}
	}
	return true
}

// miswiredUplinks finds leaf switches that have fewer links to one switch and more to another than the leaf switches
// on the same spines, as after two cables were exchanged. Uplinks that do not divide evenly among the spines may
// differ by design, so only an even or a predominant wiring is a reference.
func miswiredUplinks(all map[string]*wiring, leaves []string) (out []record.Finding) {
	for _, name := range leaves {
		w := all[name]
		if 2*w.alike > len(leaves) {
			continue
		}
		like, peers := w, 0
		for _, other := range leaves {
			if o := all[other]; 2*w.common(o) >= max(w.links, o.links) {
				peers++
				if o.alike > like.alike {
					like = o
				}
			}
		}
		if w.common(like) == min(w.links, like.links) || !like.isEven() && 2*like.alike <= peers {
			continue
		}
		switches := maps.Clone(like.to)
		maps.Copy(switches, w.to)
		var got, want []string
		for _, far := range slices.SortedFunc(maps.Keys(switches), textfmt.CompareNatural) {
			if w.to[far] != like.to[far] {
				got = append(got, textfmt.Count(w.to[far], "link")+" to "+far)
				want = append(want, strconv.Itoa(like.to[far]))
			}
		}
		f := record.Finding{ID: findingid.Cabling, Verdict: record.Fail, Subject: name + " uplinks", Got: textfmt.Names(got),
			Want:     fmt.Sprintf("%s, as on %d other leaf switches", textfmt.Names(want), like.alike),
			Evidence: []record.Evidence{{From: "fabric", Value: name + " has " + textfmt.Names(got)}},
			Remedy:   "compare its uplinks with the cabling plan; an exchange of two cables shows on two leaf switches"}
		if w.alike > 1 || !like.isEven() {
			f.Verdict = record.Warn
		}
		out = append(out, f)
	}
	return out
}
