package rdma

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"busbw/collectives/ncclenv"
	"busbw/reports/hardware"
	"busbw/reports/hardware/naming"
)

// This file decides which ports of a node carry the data of collectives. Checks, tests and limits all use this list.
// A port that is down stays in it, so that no other port takes its place.
//
//   - busbw groups the NICs by model, and takes the group with the highest total rate. It prefers NICs that share a PCIe switch
//     with a GPU. On a DGX H100, these are the eight NICs beside the GPUs, whether its storage ports are up, down or uncabled.
//   - busbw expects the same number of data NICs for each GPU, and takes further NICs to serve storage. For example, if most PCIe
//     switches have two GPUs and two NICs, and one has a third NIC, only two NICs of that switch carry data.
//   - If no NIC shares a PCIe switch with a GPU, the rates decide. For example, a GB200 tray has four GPUs, four NICs of 400 Gb/s
//     and two of 200 Gb/s. The four fast ones are enough to give each GPU one, so the other two are left out. Of two groups with
//     close totals, one with a card for each GPU goes first: a Vera Rubin tray has 8 × 200 Gb/s for data, and 2 × 2 × 400 in front.
//   - A NIC is expected to have as many links as the other data NICs. If the second port is cabled on no NIC, it is unused. If it
//     is up on seven NICs and down on the eighth, that one fails.
//   - Ports that manage NVSwitches are left out, and so are the virtual functions of a NIC whose physical function is visible
//     too. In switchdev mode, one virtual function stands for the NIC (switchdev.go).

// NodePorts sorts the ports that a process was given.
type NodePorts struct {
	Data     []Rail   // up or down
	StandIns []Rail   // those of Data that may serve storage, if a data port is down
	Named    []Rail   // those of Data that NCCL_IB_HCA names in full
	Other    []Rail   // storage, management and unused ports
	Guessed  []Rail   // those of Other that are left out only for their rate or their address
	Rivals   []Rail   // those of Other that NCCL may use all the same
	Down     []Rail   // those of Other that NCCL_IB_HCA selects, and whose own cable has no link
	Missing  []string // devices and ports that NCCL_IB_HCA names in full, but the node lacks

	Representors []HCA // devices whose representors NCCL would take for ports
}

// Has reports whether a port is a data port.
func (n NodePorts) Has(r Rail) bool { return slices.ContainsFunc(n.Data, r.Equal) }

// Restrict returns a device with only its data ports.
func (n NodePorts) Restrict(h HCA) HCA {
	h.Ports = keep(h.Ports, func(p Port) bool { return n.Has(Rail{h, p}) })
	return h
}

// DataPorts returns the data ports of a machine with these GPUs. list is NCCL_IB_HCA: it filters the machine's own
// choice, and adds the ports that it names in full. If it leaves none of that choice, the choice is made among the rest.
func DataPorts(hcas []HCA, gpus []Place, list ncclenv.HCAList) (n NodePorts) {
	var all []Rail
	for h, p := range AllPorts(hcas) {
		all = append(all, Rail{h, p})
	}
	slices.SortStableFunc(all, func(a, b Rail) int { return comparePCI(a.HCA.PCI, b.HCA.PCI) })
	isSelected := func(r Rail) bool { return !r.HCA.Withheld && !r.HCA.Switches && list.Match(r.HCA.Name, r.Port.Num) }
	own, more, guessed := choosePorts(keep(all, func(r Rail) bool { return !r.HCA.Switches }), gpus)
	if !slices.ContainsFunc(own, isSelected) {
		own, more, guessed = choosePorts(keep(all, isSelected), gpus)
	}
	hasDeadPort := slices.ContainsFunc(own, func(r Rail) bool { return r.Port.State != PortActive })
	for _, r := range all {
		switch {
		case r.HCA.Withheld:
		case isSelected(r) && slices.ContainsFunc(own, r.Equal):
			n.Data = append(n.Data, r)
		case isSelected(r) && (slices.ContainsFunc(more, r.Equal) || isNamed(r, list, own)):
			n.Data = append(n.Data, r)
			if hasDeadPort {
				n.StandIns = append(n.StandIns, r)
			}
		default:
			n.Other = append(n.Other, r)
		}
	}
	n.Named = keep(n.Data, func(r Rail) bool { return isNamed(r, list, own) })
	if len(n.Named) < len(n.Data) {
		n.Guessed = keep(guessed, func(r Rail) bool { return isSelected(r) && !n.Has(r) })
	}
	ofOtherPods := keep(own, func(r Rail) bool { return r.HCA.Withheld }) // they serve the GPUs that this process lacks
	n.Rivals = rivalPorts(slices.Concat(n.Data, ofOtherPods), keep(n.Other, isSelected), gpus)
	n.Down = keep(n.Other, func(r Rail) bool {
		return isSelected(r) && !r.Port.HasLink() && !slices.ContainsFunc(hcas, r.HCA.YieldsTo)
	})
	n.Representors = keep(hcas, func(h HCA) bool { return h.Representors && h.Hidden == "" && list.Match(h.Name, 1) })
	n.Missing = missingPorts(hcas, list)
	return n
}

// isNamed reports whether the list names a port in full. The name of a device stands for its ports that were chosen or
// have a link, if there are any: its second port may be uncabled.
func isNamed(r Rail, list ncclenv.HCAList, chosen []Rail) bool {
	isInUse := func(p Port) bool { return p.HasLink() || slices.ContainsFunc(chosen, Rail{r.HCA, p}.Equal) }
	isMeant := isInUse(r.Port) || !slices.ContainsFunc(r.HCA.Ports, isInUse)
	return !list.Exclude && slices.ContainsFunc(list.Entries, func(e ncclenv.HCAEntry) bool {
		return e.Name == r.HCA.Name && (e.Port == r.Port.Num || e.Port == 0 && isMeant)
	})
}

// missingPorts returns the entries of the list that select no port. Prefixes such as "mlx5" and "ibp" name none in full.
func missingPorts(hcas []HCA, list ncclenv.HCAList) (missing []string) {
	for _, e := range list.Entries {
		alone := ncclenv.HCAList{Exact: list.Exact, Entries: []ncclenv.HCAEntry{e}}
		isFull := list.Exact || strings.TrimRightFunc(e.Name, unicode.IsDigit) != e.Name && e.Name != "mlx4" && e.Name != "mlx5"
		isSelected := func(h HCA) bool {
			hasPort := slices.ContainsFunc(h.Ports, func(p Port) bool { return alone.Match(h.Name, p.Num) })
			return hasPort || h.Representors && alone.Match(h.Name, e.Port)
		}
		if isFull && !list.Exclude && !slices.ContainsFunc(hcas, isSelected) {
			missing = append(missing, strings.TrimSuffix(fmt.Sprintf("%s:%d", e.Name, e.Port), ":0"))
		}
	}
	return missing
}

// HasLink reports whether a port has a peer, even if no subnet manager has activated it.
func (p Port) HasLink() bool { return p.State == PortActive || p.Phys == PhysUp }

// A cardModel is equal for cards that are interchangeable.
type cardModel struct {
	chip, board, layer string
	bonded             bool
}

// A card is an adapter's ports of one link layer.
type card struct {
	cardModel
	ports    []Rail
	links    int     // ports that have a link
	gbps     float64 // of the fastest of these
	slot     string  // the root port that it shares with a GPU, or ""
	nearness int     // to the nearest GPU
}

// isLike reports whether two cards are of one model, and either both or neither are beside a GPU.
func (c *card) isLike(o *card) bool {
	return c.cardModel == o.cardModel && (c.slot == "") == (o.slot == "")
}

// cardsOf groups ports by card. It leaves out the virtual functions that yield to another of the ports.
func cardsOf(ports []Rail, gpus []Place) (cards []*card) {
	byName := map[string]*card{}
	for _, r := range ports {
		h, p := r.HCA, r.Port
		if slices.ContainsFunc(ports, func(o Rail) bool { return h.YieldsTo(o.HCA) }) {
			continue
		}
		name := cmp.Or(adapterOf(cmp.Or(h.Physical, h.PCI)), h.Name) + " " + p.LinkLayer
		c := byName[name]
		if c == nil {
			c = &card{cardModel: cardModel{h.Type, h.Board, p.LinkLayer, len(p.Bond.Members) > 0}}
			for _, g := range gpus {
				if c.nearness = max(c.nearness, Affinity(r, g)); sharesRootPort(r, g) {
					c.slot = rootPort(g.Path)
				}
			}
			byName[name], cards = c, append(cards, c)
		}
		c.ports = append(c.ports, r)
		if p.HasLink() {
			c.links, c.gbps = c.links+1, max(c.gbps, p.LineGbps())
		}
	}
	return cards
}

// rootPort returns the host bridge and root port of a PCI path.
func rootPort(path string) string {
	parts := strings.Split(path, "/")
	return strings.Join(parts[:min(2, len(parts))], "/")
}

// choosePorts returns the ports that are certain to be the node's data ports, further ones that seem to be, and
// those that lost to a like card only by their rate or their address.
func choosePorts(ports []Rail, gpus []Place) (own, more, guessed []Rail) {
	cards := cardsOf(ports, gpus)
	if len(cards) == 0 {
		return nil, nil, nil
	}
	chosen := leadingCards(cards)
	if isBesideGPU := func(c *card) bool { return c.slot != "" }; !slices.ContainsFunc(cards, isBesideGPU) {
		chosen = preferCardPerGPU(chosen, cards, len(gpus))
	}
	lead, gbps := chosen[0], fastest(chosen)
	rest := keep(cards, func(c *card) bool { return c.layer == lead.layer && !c.isLike(lead) })
	var further []*card
	if lead.slot != "" {
		chosen, further = fillSlots(chosen, rest, gpus)
	} else { // the tree does not tell which card is whose
		chosen = withoutSlowSurplus(chosen, len(gpus))
		further = keep(rest, func(c *card) bool {
			isNeeded := len(gpus) == 0 || len(chosen) < len(gpus) && c.chip == lead.chip
			return c.cardModel == lead.cardModel || isNeeded && c.links > 0 && c.gbps >= gbps
		})
	}
	losers := keep(cards, func(c *card) bool {
		isRival := func(o *card) bool {
			return o.isLike(c) && o.slot == c.slot && (c.slot == "" || o.nearness == c.nearness)
		}
		return !slices.Contains(chosen, c) && slices.ContainsFunc(chosen, isRival)
	})
	return portsInUse(chosen, chosen), portsInUse(further, chosen), portsInUse(losers, chosen)
}

// closeTotals is the share of the highest total rate from which a group counts as about as fast. It is busbw's own.
const closeTotals = 2.0 / 3

// preferCardPerGPU returns, in place of too few leading cards, a group that has a card for each GPU and about their total rate. One
// NIC that the GPUs share keeps its place against slower ports, and its InfiniBand against Ethernet, which also serves management.
func preferCardPerGPU(lead, cards []*card, gpus int) []*card {
	other := leadingCards(keep(cards, func(c *card) bool { return len(keep(cards, c.isLike)) >= gpus }))
	if len(lead) >= gpus || totalGbps(other) < closeTotals*totalGbps(lead) || totalGbps(lead) == 0 {
		return lead
	}
	isOnlyInfiniBand := lead[0].layer == naming.InfiniBand && other[0].layer != naming.InfiniBand
	if len(lead) == 1 && (fastest(lead) > fastest(other) || isOnlyInfiniBand) {
		return lead
	}
	return other
}

// totalGbps returns the rate of like cards if each were as fast as the fastest, and had the usual number of links.
func totalGbps(like []*card) float64 { return float64(len(like)*usualLinks(like)) * fastest(like) }

// withoutSlowSurplus drops the slower cards if the GPUs' equal shares do not need them: two of six cards for four GPUs.
func withoutSlowSurplus(cards []*card, gpus int) []*card {
	fast := keep(cards, func(c *card) bool { return c.links == 0 || c.gbps == fastest(cards) })
	if gpus == 0 || len(fast) < gpus || len(fast)/gpus < len(cards)/gpus {
		return cards
	}
	return fast
}

// leadingCards returns the like cards with the highest total rate. A card that is down counts like the others, and one
// beside a GPU counts twice. Cards that are all down lead only if they outnumber those that work, or are the only InfiniBand.
func leadingCards(cards []*card) (lead []*card) {
	size := func(c *card) float64 {
		if c.slot != "" {
			return 2 * float64(len(keep(cards, c.isLike)))
		}
		return float64(len(keep(cards, c.isLike)))
	}
	working := keep(cards, func(c *card) bool { return c.links > 0 })
	var best []float64
	for _, c := range cards {
		like := keep(cards, c.isLike)
		gbps, links, infiniBand := fastest(like), usualLinks(like), 0.0
		if c.layer == naming.InfiniBand {
			infiniBand = 1
		}
		if links == 0 {
			isRival := func(o *card) bool {
				if o.layer != c.layer && o.slot == "" && c.slot == "" {
					return o.layer == naming.InfiniBand // Ethernet ports also serve management
				}
				return size(o) >= size(c)
			}
			if slices.ContainsFunc(working, isRival) {
				continue
			}
			gbps, links = max(hardware.NICOf(c.chip).MaxGbps, fastest(working)), 1
		}
		if rank := []float64{size(c) * float64(links) * gbps, infiniBand, gbps}; slices.Compare(rank, best) > 0 {
			lead, best = like, rank
		}
	}
	return lead
}

// fillSlots gives each PCIe switch with GPUs as many cards per GPU as most have. It drops a switch's surplus, and takes cards
// from rest only if they are exactly those that the other switches lack. far are the ones that are not beside a GPU.
func fillSlots(lead, rest []*card, gpus []Place) (beside, far []*card) {
	have, gpusAt, gbps := map[string]int{}, map[string]int{}, fastest(lead)
	for _, c := range lead {
		have[c.slot]++
	}
	for _, g := range gpus {
		gpusAt[rootPort(g.Path)]++
	}
	var perGPU []int
	for slot, n := range gpusAt {
		perGPU = append(perGPU, have[slot]/n)
	}
	slices.Sort(perGPU)
	share := max(1, perGPU[(len(perGPU)-1)/2]) // the lower median: up to half of the switches may also have a storage card
	each, vacant := min(usual(slices.Collect(maps.Values(have))), share*gpusAt[lead[0].slot]), 0
	for slot, n := range gpusAt {
		vacant += max(0, each-have[slot])
		beside = append(beside, nearestCards(keep(lead, func(c *card) bool { return c.slot == slot }), max(each, share*n), gbps)...)
	}
	otherModels := keep(rest, func(c *card) bool {
		servesStorage := slices.ContainsFunc(rest, func(o *card) bool { return o.isLike(c) && have[o.slot] >= each })
		isAlike := (c.chip == lead[0].chip || c.gbps >= gbps) && (len(c.ports) == len(lead[0].ports) || lead[0].bonded)
		return c.slot != "" && isAlike && !servesStorage
	})
	if len(otherModels) == vacant {
		return append(beside, otherModels...), nil
	}
	far = keep(rest, func(c *card) bool { return c.cardModel == lead[0].cardModel })
	if len(far) == vacant {
		return beside, far
	}
	return beside, keep(far, func(c *card) bool { // the only cards on the NUMA node of some GPUs
		isOnNode := func(numa *int) bool { return sameNUMA(numa, c.ports[0].HCA.NUMA) }
		return slices.ContainsFunc(gpus, func(g Place) bool { return isOnNode(g.NUMA) }) &&
			!slices.ContainsFunc(lead, func(o *card) bool { return isOnNode(o.ports[0].HCA.NUMA) })
	})
}

// nearestCards returns the n nearest and fastest cards. One that is down counts with gbps. Of two equal cards it may be the
// data NIC, so it neither yields to the other nor displaces it.
func nearestCards(cards []*card, n int, gbps float64) (nearest []*card) {
	for i, c := range cards {
		ahead := 0
		for k, o := range cards {
			order := cmp.Or(cmp.Compare(o.nearness, c.nearness), cmp.Compare(cmp.Or(o.gbps, gbps), cmp.Or(c.gbps, gbps)))
			if order > 0 || order == 0 && k < i && o.links > 0 && c.links > 0 {
				ahead++
			}
		}
		if ahead < n {
			nearest = append(nearest, c)
		}
	}
	return nearest
}

// portsInUse returns as many ports of each card as its peers have links. So a second port that is cabled nowhere is left out.
func portsInUse(cards, peers []*card) (ports []Rail) {
	links, linksAt := usualLinks(peers), map[string]int{}
	for _, c := range peers {
		for _, r := range c.ports {
			if r.Port.HasLink() {
				linksAt[r.position()]++
			}
		}
	}
	for _, c := range cards {
		rank := func(r Rail) int {
			if r.Port.HasLink() && r.Port.LineGbps() >= c.gbps {
				return linksAt[r.position()] + len(peers)
			}
			return linksAt[r.position()]
		}
		own := slices.Clone(c.ports)
		slices.SortStableFunc(own, func(a, b Rail) int { return rank(b) - rank(a) })
		ports = append(ports, own[:min(len(own), cmp.Or(links, len(own)))]...)
	}
	return ports
}

// position returns the PCI function and the number of a port on its card.
func (r Rail) position() string {
	return fmt.Sprint(strings.TrimPrefix(r.HCA.PCI, adapterOf(r.HCA.PCI)), ":", r.Port.Num)
}

// usualLinks returns the usual number of links of the cards that have any, or 0.
func usualLinks(cards []*card) int {
	var counts []int
	for _, c := range cards {
		if c.links > 0 {
			counts = append(counts, c.links)
		}
	}
	return usual(counts)
}

// usual returns the highest count that more than a quarter reach, or 0 if there are none. Faults lower a count more
// often than storage raises it.
func usual(counts []int) int {
	if len(counts) == 0 {
		return 0
	}
	slices.Sort(counts)
	return counts[(3*len(counts)-1)/4]
}

// fastest returns the highest rate of the cards' ports in Gb/s.
func fastest(cards []*card) (gbps float64) {
	for _, c := range cards {
		gbps = max(gbps, c.gbps)
	}
	return gbps
}

// keep returns the elements for which f is true.
func keep[T any](all []T, f func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !f(x) })
}

// maxNamedPorts bounds a list of names. A host may have hundreds of virtual functions.
const maxNamedPorts = 12

// DescribePorts names ports, grouped by their state: "mlx5_8:1, mlx5_9:1 (100 Gb/s Ethernet); mlx5_10:1 (down)".
func DescribePorts(ports []Rail) string {
	var states []string
	names := map[string][]string{}
	for _, r := range ports {
		state := formatRate(r.Port.LineGbps(), r.Port.LinkLayer)
		if r.HCA.Switches {
			state = "NVSwitch management"
		} else if r.Port.State != PortActive {
			state = "down"
		}
		if names[state] == nil {
			states = append(states, state)
		}
		names[state] = append(names[state], r.String())
	}
	for i, state := range states {
		list := names[state]
		if len(list) > maxNamedPorts {
			list = append(list[:maxNamedPorts], fmt.Sprintf("%d more", len(list)-maxNamedPorts))
		}
		states[i] = fmt.Sprintf("%s (%s)", strings.Join(list, ", "), state)
	}
	return strings.Join(states, "; ")
}
