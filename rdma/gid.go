package rdma

import (
	"fmt"
	"net/netip"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/naming"
)

// PickGID selects the entry of a port's GID table that its queue pairs use.
//
// InfiniBand ports route by LID, and NCCL ignores NCCL_IB_GID_INDEX there. It uses index 0, or index 1 if that has
// an FLID for routing between subnets (ncclIbGetGidIndex in src/transport/net_ib/connect.cc of NCCL 2.30).
//
// On RoCE, an index set by the user is used as is. Otherwise PickGID prefers the requested RoCE version, then a
// routable address over a link-local one, then the requested address family.
func PickGID(device string, p Port, s ncclenv.IB) (GID, error) {
	where := fmt.Sprintf("%s port %d", device, p.Num)
	if p.LinkLayer == naming.InfiniBand && len(p.GIDs) > 0 {
		for _, g := range p.GIDs {
			if g.Index == 1 && flid(g.Raw) != 0 {
				return g, nil
			}
		}
		return p.GIDs[0], nil
	}
	if s.GIDIndex >= 0 {
		for _, g := range p.GIDs {
			if g.Index == s.GIDIndex {
				return g, nil
			}
		}
		return GID{}, fmt.Errorf("%w: %s has no GID at index %d (NCCL_IB_GID_INDEX); its GIDs are %s", ErrSetting, where,
			s.GIDIndex, formatGIDs(p.GIDs))
	}
	best, bestScore := GID{}, -1
	for _, g := range p.GIDs {
		if s.Range.IsValid() && !s.Range.Contains(g.Addr) {
			continue
		}
		score := 0
		if g.Version() == s.RoCEVersion {
			score = 4
		}
		if g.Addr.Is4() == (s.Family == 4) {
			score++
		}
		if !g.Addr.IsLinkLocalUnicast() {
			score += 2
		}
		// If the kernel does not report versions, entries come in pairs with version 1 first.
		if score > bestScore || score == bestScore && g.Version() == 0 {
			best, bestScore = g, score
		}
	}
	if bestScore < 0 {
		if s.Range.IsValid() {
			return GID{}, fmt.Errorf("%w: %s has no GID in %s (NCCL_IB_ADDR_RANGE); its GIDs are %s", ErrSetting, where,
				s.Range, formatGIDs(p.GIDs))
		}
		return GID{}, fmt.Errorf("%s has no GID: its network interface has no address", where)
	}
	return best, nil
}

// NCCLGIDIndex returns the index that NCCL selects on a RoCE port without NCCL_IB_GID_INDEX (ncclUpdateGidIndex in
// src/transport/net_ib/connect.cc of NCCL 2.30). Unlike PickGID, it stays at index 0 if no entry has the requested
// address family.
func NCCLGIDIndex(gids []GID, s ncclenv.IB) int {
	hasFamily := func(a netip.Addr) bool { return a.Unmap().Is4() == (s.Family == 4) }
	routable := func(g GID) bool { return g.Addr.IsValid() && !(g.Addr.Unmap().Is6() && g.Addr.IsLinkLocalUnicast()) }
	limited := s.Range.IsValid() && hasFamily(s.Range.Addr()) // NCCL ignores a range of the other family
	var chosen GID
	for _, g := range gids {
		switch {
		case g.Index == 0:
			chosen = g
		case !hasFamily(g.Addr), limited && !s.Range.Contains(g.Addr.Unmap()):
		case !hasFamily(chosen.Addr):
			chosen = g
		case routable(g) && g.Version() == s.RoCEVersion && (chosen.Version() != s.RoCEVersion || !routable(chosen)):
			chosen = g
		}
	}
	return chosen.Index
}

// flid returns the LID by which routers between InfiniBand subnets address a port, or 0. It is in bytes 4 and 5 of
// the GID; bytes 6 and 7 identify the subnet.
func flid(gid [16]byte) uint16 { return uint16(gid[4])<<8 | uint16(gid[5]) }

func subnet(gid [16]byte) uint16 { return uint16(gid[6])<<8 | uint16(gid[7]) }

// Version returns the RoCE version of a GID, or 0 if it is unknown.
func (g GID) Version() int {
	switch {
	case g.Type == "RoCE v2":
		return 2
	case strings.HasSuffix(g.Type, "v1"):
		return 1
	}
	return 0
}

func (g GID) String() string {
	s := fmt.Sprintf("%d: %s", g.Index, g.Addr)
	if v := g.Version(); v > 0 {
		s += fmt.Sprintf(" v%d", v)
	}
	return s
}

func formatGIDs(gs []GID) string {
	if len(gs) == 0 {
		return "all empty"
	}
	return strings.Join(sliceutil.Map(gs, GID.String), ", ")
}
