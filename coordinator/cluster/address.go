package cluster

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// An Interface describes a network interface as a plain value, so that tests can describe any machine in text.
type Interface struct {
	Name    string
	Up      bool
	Running bool   // up, and with a carrier
	Kind    string // "loopback", "physical", "bridge", "tunnel", "bond", "vlan" or "virtual"
	Ports   []string
	Default bool // has a default route
	Addrs   []netip.Prefix
}

// A DataAddr is an address to which peers can send data, and its interface.
type DataAddr struct {
	Iface string     `json:"i,omitempty"`
	Addr  netip.Addr `json:"a"`
}

func (d DataAddr) String() string {
	if d.Iface == "" {
		return d.Addr.String()
	}
	return d.Iface + " " + d.Addr.String()
}

// Skipped is an address, or an interface without one, that was rejected.
type Skipped struct {
	Iface  string `json:"iface"`
	Addr   string `json:"addr,omitempty"`
	Reason string `json:"reason"`
}

func (p Skipped) String() string {
	return strings.TrimSpace(p.Iface+" "+p.Addr) + ": " + p.Reason
}

// A Choice is the data address of a node with the reason for it, the other usable addresses, and the rejected ones.
type Choice struct {
	DataAddr
	Why    string     `json:"why"`
	Others []DataAddr `json:"others,omitempty"`
	// Rails is set if the user named several interfaces. It holds one address of each, in the kernel's order, for
	// the ranks to use round-robin.
	Rails   []DataAddr `json:"rails,omitempty"`
	Skipped []Skipped  `json:"passed,omitempty"`
}

// has reports whether addr is one of the usable addresses.
func (c Choice) has(addr netip.Addr) bool {
	return c.Addr == addr || slices.ContainsFunc(c.Others, func(d DataAddr) bool { return d.Addr == addr })
}

// AddrPreference holds the constraints on the choice of an address.
type AddrPreference struct {
	Names     string     // NCCL_SOCKET_IFNAME: prefixes, "=" exact, "^" exclude
	Family    string     // NCCL_SOCKET_FAMILY: "", "AF_INET" or "AF_INET6"
	Advertise netip.Addr // exactly this address
	Toward    netip.Addr // source address of the route to another member
	Reached   netip.Addr // address at which another machine reached this one; unlike Advertise, not the user's choice
}

// leavesOpen reports whether c is a guess: neither the user nor another machine has shown which network is meant.
func (w AddrPreference) leavesOpen(c Choice, isOwnSeed bool) bool {
	_, named := parseIfname(w.Names)
	isChosen := w.Advertise.IsValid() || named && len(c.Others) == 0
	isShown := w.Toward.IsValid() && !isOwnSeed || c.Addr == w.Reached.Unmap()
	return !isChosen && !isShown && !c.Addr.IsLoopback()
}

// Pick chooses the address at which other nodes reach this one. It goes by the type and addresses of an interface,
// never by its name alone: a container's only uplink may be called veth0.
func Pick(ifs []Interface, w AddrPreference) (Choice, error) {
	if w.Advertise.IsValid() {
		return advertisedChoice(ifs, w.Advertise), nil
	}
	match, named := parseIfname(w.Names)
	var c Choice
	var usable []candidate
	for _, i := range ifs {
		if !match(i.Name) {
			c.Skipped = append(c.Skipped, Skipped{i.Name, "", fmt.Sprintf("not in NCCL_SOCKET_IFNAME=%s", w.Names)})
			continue
		}
		if len(i.Addrs) == 0 || !i.Up {
			c.Skipped = append(c.Skipped, Skipped{i.Name, "", whyNoAddress(i)})
			continue
		}
		for _, p := range i.Addrs {
			a := p.Addr().Unmap()
			if why := whyUnsuitable(ifs, i, a, w, named); why != "" {
				c.Skipped = append(c.Skipped, Skipped{i.Name, a.String(), why})
				continue
			}
			usable = append(usable, scoreAddr(i, a, w))
		}
	}
	if len(usable) == 0 {
		return fallBackToLoopback(ifs, c, w)
	}
	inOrder := slices.Clone(usable)
	slices.SortStableFunc(usable, func(a, b candidate) int { return b.score - a.score })
	c.DataAddr, c.Why = usable[0].DataAddr, usable[0].why
	if named {
		c.Why = fmt.Sprintf("NCCL_SOCKET_IFNAME=%s", w.Names)
		c.Rails = railAddrs(inOrder, c.Addr)
	}
	for _, u := range usable[1:] {
		c.Others = append(c.Others, u.DataAddr)
	}
	return c, nil
}

// maxRails is NCCL's limit on interfaces (MAX_IFS in net_socket).
const maxRails = 16

// railAddrs returns one address per interface, in the family of the chosen address. It returns nil for a single
// interface.
func railAddrs(usable []candidate, chosen netip.Addr) (out []DataAddr) {
	for _, u := range usable {
		seen := slices.ContainsFunc(out, func(d DataAddr) bool { return d.Iface == u.Iface })
		if !seen && u.Addr.Is4() == chosen.Is4() && len(out) < maxRails {
			out = append(out, u.DataAddr)
		}
	}
	if len(out) < 2 {
		return nil
	}
	return out
}

// advertisedChoice returns the Choice for an address that the user gave.
func advertisedChoice(ifs []Interface, a netip.Addr) Choice {
	a = a.Unmap()
	for _, i := range ifs {
		for _, p := range i.Addrs {
			if p.Addr().Unmap() == a {
				return Choice{DataAddr: DataAddr{i.Name, a}, Why: "given with --advertise"}
			}
		}
	}
	return Choice{DataAddr: DataAddr{"", a}, Why: "given with --advertise; no interface of this machine has it"}
}

func whyNoAddress(i Interface) string {
	if !i.Up {
		return "interface is down"
	}
	return "no address"
}

// whyUnsuitable returns why other nodes should not send to an address, or "". If the user named the interface, only
// addresses that cannot carry traffic are rejected. A virtual network is accepted if the route to the cluster uses
// it.
func whyUnsuitable(ifs []Interface, i Interface, a netip.Addr, w AddrPreference, named bool) string {
	switch {
	case w.Family == "AF_INET" && !a.Is4():
		return "not IPv4 (NCCL_SOCKET_FAMILY=AF_INET)"
	case w.Family == "AF_INET6" && a.Is4():
		return "not IPv6 (NCCL_SOCKET_FAMILY=AF_INET6)"
	case a.IsUnspecified() || a.IsMulticast():
		return "not the address of a host"
	case a.IsLinkLocalUnicast():
		return "link-local address: not routable"
	case named:
		return ""
	case i.Kind == "loopback" || a.IsLoopback():
		return "loopback: only this machine reaches it"
	case a == w.Toward.Unmap(), a == w.Reached.Unmap():
		return ""
	case i.Kind == "tunnel":
		return "tunnel or overlay: not the network to measure"
	case i.Kind == "bridge" && !hasUplink(ifs, i):
		return "bridge without a physical port: private to this machine, and other machines may have the same address"
	}
	return ""
}

// hasUplink reports whether a bridge has a port that leaves the machine.
func hasUplink(ifs []Interface, bridge Interface) bool {
	return slices.ContainsFunc(ifs, func(p Interface) bool {
		return slices.Contains(bridge.Ports, p.Name) && (p.Kind == "physical" || p.Kind == "bond" || p.Kind == "vlan")
	})
}

type candidate struct {
	DataAddr
	score int
	why   string
}

// scoreAddr ranks a usable address. The criteria are, in order: being reached at it, the route to another member, the
// default route, real hardware, and IPv4. Ties keep the kernel's order.
func scoreAddr(i Interface, a netip.Addr, w AddrPreference) candidate {
	s := candidate{DataAddr: DataAddr{i.Name, a}, why: "first usable address"}
	if i.Kind == "physical" || i.Kind == "bond" || i.Kind == "vlan" {
		s.score, s.why = s.score+2, "first usable address of a physical interface"
	}
	if i.Default {
		s.score, s.why = s.score+4, "its interface has the default route"
	}
	if w.Toward.IsValid() && a == w.Toward.Unmap() {
		s.score, s.why = s.score+8, "source address of the route to the cluster"
	}
	if a == w.Reached.Unmap() && !a.IsLoopback() {
		s.score, s.why = s.score+16, "the address at which it was reached"
	}
	if a.Is4() {
		s.score++
	}
	return s
}

// fallBackToLoopback chooses loopback, which suits a cluster on one machine, unless the user named interfaces.
// Otherwise it returns an error that lists the rejected addresses.
func fallBackToLoopback(ifs []Interface, c Choice, w AddrPreference) (Choice, error) {
	if w.Names == "" {
		for _, i := range ifs {
			for _, p := range i.Addrs {
				a := p.Addr().Unmap()
				if i.Up && a.IsLoopback() && (w.Family == "" || a.Is4() == (w.Family == "AF_INET")) {
					c.DataAddr, c.Why = DataAddr{i.Name, a}, "no other usable address: only this machine reaches it"
					c.Skipped = slices.DeleteFunc(c.Skipped, func(p Skipped) bool { return p.Addr == a.String() })
					return c, nil
				}
			}
		}
	}
	var seen, others []string
	match, _ := parseIfname(w.Names)
	for _, p := range c.Skipped {
		if match(p.Iface) {
			seen = append(seen, p.String())
		} else {
			others = append(others, p.Iface)
		}
	}
	if len(others) > 0 {
		seen = append(seen, fmt.Sprintf("NCCL_SOCKET_IFNAME=%s excludes %s", w.Names, strings.Join(others, ", ")))
	}
	return c, fmt.Errorf("no address that other nodes can reach (%s); choose an interface with --iface or NCCL_SOCKET_IFNAME",
		strings.Join(seen, "; "))
}

// parseIfname parses NCCL_SOCKET_IFNAME: a list of prefixes, of exact names after "=", or of exclusions after "^".
// named reports whether the list selects interfaces rather than excludes them.
func parseIfname(s string) (match func(name string) bool, named bool) {
	s = strings.TrimSpace(s)
	list, not := strings.CutPrefix(s, "^")
	list, exact := strings.CutPrefix(list, "=")
	var names []string
	for n := range strings.SplitSeq(list, ",") {
		n, _, _ = strings.Cut(strings.TrimSpace(n), ":") // NCCL allows a port after the name
		if n != "" {
			names = append(names, n)
		}
	}
	if len(names) == 0 {
		return func(string) bool { return true }, false
	}
	return func(name string) bool {
		hit := slices.ContainsFunc(names, func(n string) bool {
			return name == n || !exact && strings.HasPrefix(name, n)
		})
		return hit != not
	}, !not
}
