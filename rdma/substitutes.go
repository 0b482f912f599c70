package rdma

import (
	"slices"
	"strings"

	"busbw/rdma/naming"
)

// Substitutes returns, for each rank, the inactive port in whose place it uses its rail, or "". used holds the one rail
// of each rank. A substitute is another rank's port, or is farther from the rank's GPU, so its bandwidth says nothing
// about either port.
func Substitutes(hcas []HCA, s Settings, used []Rail, at []Place) []string {
	out := make([]string, len(used))
	all, down := expectedRails(hcas, s, used)
	if len(down) == 0 || len(used) > len(all) { // with more ranks than ports, sharing is normal
		return out
	}
	own := AssignRails(all, at)
	isShared := func(rank int) bool {
		for other := range used {
			if other != rank && out[other] == "" && used[other].Equal(used[rank]) {
				return true
			}
		}
		return false
	}
	for _, port := range down {
		var ranks []int
		for rank, p := range at {
			gain := Affinity(port, p) - Affinity(used[rank], p)
			isNearer, isAsNear := gain > 0 && sharesRootPort(port, p), gain >= 0 && isShared(rank)
			if out[rank] == "" && (isNearer || isAsNear) {
				ranks = append(ranks, rank)
			}
		}
		if len(ranks) == 0 {
			continue
		}
		i := slices.IndexFunc(ranks, func(rank int) bool { return own[rank].Equal(port) })
		if i < 0 {
			i = len(ranks) - 1 // ports are assigned in order, so the last rank got the used one
		}
		out[ranks[i]] = port.String()
	}
	return out
}

// expectedRails returns the ports that the ranks would use if none had failed, and the inactive ones among them. A port
// is not expected if it is disabled, of another type than those in use, or the second port of a card in use.
func expectedRails(hcas []HCA, s Settings, used []Rail) (all, down []Rail) {
	for _, h := range hcas {
		for _, p := range h.Ports {
			r := Rail{h, p}
			if slices.ContainsFunc(used, r.Equal) {
				all = append(all, r)
				continue
			}
			isSelected := s.HCA.Match(h.Name, p.Num) && !h.Switches && h.Hidden == ""
			hasFailed := p.State != PortActive && !(p.Phys == physDisabled && p.LinkLayer == naming.InfiniBand)
			if isSelected && hasFailed && slices.ContainsFunc(used, r.isLike) && !slices.ContainsFunc(used, r.sharesCard) {
				all, down = append(all, r), append(down, r)
			}
		}
	}
	return all, down
}

func (r Rail) isLike(other Rail) bool {
	return r.HCA.Type == other.HCA.Type && r.Port.LinkLayer == other.Port.LinkLayer
}

func (r Rail) sharesCard(other Rail) bool {
	card, _, _ := strings.Cut(r.HCA.PCI, ".")
	return r.HCA.Name == other.HCA.Name || card != "" && strings.HasPrefix(other.HCA.PCI, card+".")
}
