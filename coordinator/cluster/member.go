package cluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"busbw/reports/base/textfmt"
	"busbw/reports/record/nodename"
)

// Roles of members.
const (
	RoleWorker = "worker" // runs ranks
	RoleRun    = "run"    // a coordinator
)

// States of members.
const (
	StateAlive = "alive"
	StateDead  = "dead" // stopped answering
	StateLeft  = "left" // announced its departure
)

// A Member is one process of the cluster, as described by gossip.
type Member struct {
	ID          string         // generated at start; never the host name
	Host        string         // for display; not unique
	HostName    string         `json:"-"` // of a listed worker: see nodename.Node
	Role        string         // RoleWorker or RoleRun
	API         netip.AddrPort // HTTPS
	Fingerprint Fingerprint    // of the certificate served at API
	Ranks       int            // ranks that the worker offers
	Version     string
	Protocol    int      // 0 for older releases
	Machine     string   // equal for members that share a kernel and a network namespace
	Data        DataAddr // address for data connections
	Why         string   // why that address was chosen
	Others      []DataAddr
	Follows     bool `json:"-"` // Data and API move to the network through which the others join
	State       string
	Problem     string // why the member cannot be used; empty if it can
	Blocked     bool   `json:"-"` // a firewall blocks API, so requests fail at once; set only in what Probe returns

	gossipAddr netip.AddrPort
	started    int64 // Unix time in ms; 0 for older releases
	seedTags   []seedTag
}

// IsUsableWorker reports whether gossip lists m as able to run ranks.
func (m Member) IsUsableWorker() bool {
	return m.Role == RoleWorker && m.State == StateAlive && m.Problem == ""
}

// String returns the member's name for messages.
func (m Member) String() string { return fmt.Sprintf("%s (%.8s)", m.Host, m.ID) }

// Node returns the member's names.
func (m Member) Node() nodename.Node { return nodename.Node{Name: m.Host, HostName: m.HostName} }

// Limits on a member's metadata.
const (
	maxMeta    = 512 // bytes; memberlist's MetaMaxSize
	MaxHost    = 64  // bytes, like Linux's limit on host names
	MaxVersion = 40
	MaxWhy     = 60
	MaxRanks   = 1024
)

// meta is the wire form of a Member.
type meta struct {
	Format      int            `json:"v"`
	Host        string         `json:"h"`
	Role        string         `json:"r"`
	API         netip.AddrPort `json:"p"`
	Fingerprint string         `json:"f"`
	Ranks       int            `json:"n,omitempty"`
	Version     string         `json:"x"`
	Protocol    int            `json:"q,omitempty"`
	Machine     string         `json:"m"`
	Data        DataAddr       `json:"d"`
	Why         string         `json:"w,omitempty"`
	Others      []DataAddr     `json:"o,omitempty"`
	Follows     bool           `json:"g,omitempty"`
	Left        bool           `json:"l,omitempty"`
	Started     int64          `json:"s,omitempty"`
	Seeds       []seedTag      `json:"j,omitempty"`
}

const metaFormat = 1

// encode returns the member's gossip metadata. If it is too long, other addresses are dropped first, from the last.
func (m Member) encode() ([]byte, error) {
	t := meta{
		Format: metaFormat, Host: textfmt.Clean(m.Host, MaxHost), Role: m.Role, API: m.API,
		Fingerprint: m.Fingerprint.String(), Ranks: m.Ranks,
		Version: textfmt.Clean(m.Version, MaxVersion), Protocol: m.Protocol, Machine: m.Machine, Data: m.Data,
		Why: textfmt.Clean(m.Why, MaxWhy), Others: m.Others, Follows: m.Follows,
		Left: m.State == StateLeft, Started: m.started, Seeds: m.seedTags,
	}
	for {
		b, err := json.Marshal(t)
		if err != nil {
			return nil, fmt.Errorf("gossip meta: %w", err)
		}
		if len(b) <= maxMeta {
			return b, nil
		}
		switch {
		case len(t.Others) > 0:
			t.Others = t.Others[:len(t.Others)-1]
		case t.Why != "":
			t.Why = ""
		case len(t.Host) > 16: // JSON escapes some characters as six bytes
			t.Host = textfmt.Clean(t.Host, 16)
		default:
			return nil, fmt.Errorf("gossip meta has %d bytes, more than the %d allowed", len(b), maxMeta)
		}
	}
}

// leaving returns the member as it announces its departure.
func (m Member) leaving() Member {
	m.State = StateLeft
	return m
}

// decodeMember parses a member's metadata. It always returns a Member; if the metadata is invalid, Problem is set.
func decodeMember(id string, raw []byte) Member {
	m := Member{ID: textfmt.Clean(id, 64), Host: "?", State: StateAlive}
	var t meta
	if len(raw) > maxMeta || !utf8.Valid(raw) {
		m.Problem = fmt.Sprintf("its description (%d bytes) is too long or not text", len(raw))
		return m
	}
	if err := json.Unmarshal(raw, &t); err != nil {
		m.Problem = "its description cannot be read: " + textfmt.Clean(err.Error(), 120)
		return m
	}
	m.Host, m.Role, m.API, m.Ranks = textfmt.Clean(t.Host, MaxHost), textfmt.Clean(t.Role, 16), t.API, t.Ranks
	m.Protocol, m.started, m.seedTags = t.Protocol, t.Started, t.Seeds
	m.Version = textfmt.Clean(t.Version, MaxVersion)
	m.Machine = textfmt.Clean(t.Machine, 16)
	m.Why = textfmt.Clean(t.Why, MaxWhy)
	m.Data, m.Others, m.Follows = t.Data, t.Others, t.Follows
	if t.Left {
		m.State = StateLeft
	}
	m.Data.Iface = textfmt.Clean(m.Data.Iface, 16)
	for i := range m.Others {
		m.Others[i].Iface = textfmt.Clean(m.Others[i].Iface, 16)
	}
	m.Host = cmp.Or(m.Host, "?")
	f, err := ParseFingerprint(t.Fingerprint)
	m.Fingerprint = f
	switch {
	case t.Format != metaFormat:
		m.Problem = fmt.Sprintf("it uses gossip format %d, and this busbw uses %d: install one version everywhere", t.Format, metaFormat)
	case err != nil:
		m.Problem = err.Error()
	case m.Role != RoleWorker && m.Role != RoleRun:
		m.Problem = fmt.Sprintf("unknown role %q", m.Role)
	case m.Ranks < 0 || m.Ranks > MaxRanks:
		m.Problem = fmt.Sprintf("offers %d ranks; expected 0 to %d", m.Ranks, MaxRanks)
	case m.Role == RoleWorker && (!m.API.IsValid() || m.API.Port() == 0 || !m.Data.Addr.IsValid()):
		m.Problem = "advertises no address"
	}
	return m
}

// sortMembers sorts members into the default node order, which determines the rank numbers: workers first, then by host name in
// natural order (gpu2 before gpu10), then by address.
func sortMembers(ms []Member) {
	slices.SortFunc(ms, func(a, b Member) int {
		return cmp.Or(
			-cmp.Compare(a.Role, b.Role), // "worker" before "run"
			textfmt.CompareNatural(a.Host, b.Host),
			a.Data.Addr.Compare(b.Data.Addr),
			a.API.Compare(b.API),
			strings.Compare(a.ID, b.ID),
		)
	})
}

// CheckAddresses returns an error if members cannot reach each other. With several machines, no data address may be
// loopback or link-local, and no two machines may have the same one.
func CheckAddresses(members []Member, self Member) error {
	several := slices.ContainsFunc(members, func(m Member) bool { return m.Machine != self.Machine })
	if !several {
		return nil
	}
	const advice = "start that worker with --advertise ADDRESS, or with NCCL_SOCKET_IFNAME naming the right interface"
	owner := map[netip.Addr]Member{}
	for _, m := range members {
		a := m.Data.Addr
		if a.IsLoopback() || a.IsLinkLocalUnicast() {
			return fmt.Errorf("node %s advertises %s, which other machines cannot reach (%s): %s", m, m.Data, m.Why, advice)
		}
		if o, ok := owner[a]; ok && o.Machine != m.Machine {
			return fmt.Errorf("nodes %s and %s are different machines but both advertise %s: %s", o, m, m.Data, advice)
		}
		owner[a] = m
	}
	return nil
}
