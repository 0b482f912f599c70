//go:build linux && cgo

package rdma

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"busbw/collectives/reduce"
	"busbw/collectives/transport"
	"busbw/reports/base/sliceutil"
)

// A Bundle holds a rank's links, one per port. Port i connects to the peer's port i, so traffic does not cross
// rails. It is set up like a Link.
type Bundle struct {
	links    []*Link
	expected []expectedBytes // by peer rank; nil with one port
}

// NewBundle opens a link on each device. The links share cfg.Ring equally.
func NewBundle(devices []*Device, cfg LinkConfig) (*Bundle, error) {
	if len(devices) < 1 || len(devices) > MaxBundle {
		return nil, fmt.Errorf("rank %d: %d ports; expected 1 to %d", cfg.Rank, len(devices), MaxBundle)
	}
	if err := cfg.normalize(); err != nil {
		return nil, err
	}
	cfg.Ring = max(minRing, cfg.Ring/len(devices))
	b := &Bundle{}
	for _, d := range devices {
		l, err := NewLink(d, cfg)
		if err != nil {
			return nil, errors.Join(err, b.Close())
		}
		for _, o := range b.links {
			l.siblings, o.siblings = append(l.siblings, o), append(o.siblings, l)
		}
		b.links = append(b.links, l)
	}
	if len(b.links) > 1 {
		b.expected = make([]expectedBytes, len(b.links[0].byRank))
	}
	return b, nil
}

// Link returns the link that stripes data over all ports, or the only link if there is one port.
func (b *Bundle) Link() transport.Link {
	if len(b.links) == 1 {
		return b.links[0]
	}
	return stripedLink{b}
}

// each calls f for every link and stops at the first error.
func (b *Bundle) each(f func(i int, l *Link) error) error {
	for i, l := range b.links {
		if err := f(i, l); err != nil {
			return err
		}
	}
	return nil
}

// Hello returns the connection data for a peer: the concatenated Hellos of all links, which have equal lengths.
func (b *Bundle) Hello(rank int) (all []byte, err error) {
	err = b.each(func(_ int, l *Link) error {
		h, err := l.Hello(rank)
		all = append(all, h...)
		return err
	})
	return all, err
}

// Connect connects to a peer, given the result of its Hello.
func (b *Bundle) Connect(rank int, hello []byte) error {
	n := len(b.links)
	return b.each(func(i int, l *Link) error { return l.Connect(rank, hello[i*len(hello)/n:(i+1)*len(hello)/n]) })
}

// Register registers host memory with all devices, or with none if one fails. The memory's owner closes the
// registration before it unmaps the memory.
func (b *Bundle) Register(mem []byte) (io.Closer, error) {
	return b.register(func(d *Device) (*Region, error) { return d.Register(mem) })
}

// RegisterGPU is like Register for GPU memory, and returns the method; see Device.RegisterGPU.
func (b *Bundle) RegisterGPU(m GPUMemory) (how string, err error) {
	regions, err := b.register(func(d *Device) (*Region, error) { return d.RegisterGPU(m) })
	if err != nil {
		return "", err
	}
	methods := sliceutil.Map(regions, func(r *Region) string { return r.How })
	return strings.Join(slices.Compact(methods), "/"), nil
}

func (b *Bundle) register(with func(*Device) (*Region, error)) (regions regionSet, err error) {
	for _, l := range b.links {
		r, err := l.use(with(l.q.dev))
		if err != nil {
			return nil, errors.Join(err, regions.Close())
		}
		regions = append(regions, r)
	}
	return regions, nil
}

// regionSet is regions that are closed together.
type regionSet []*Region

func (s regionSet) Close() (err error) {
	for _, r := range s {
		err = errors.Join(err, r.Close())
	}
	return err
}

// Attributes queries the queue pairs to a peer and returns their attributes per port.
func (b *Bundle) Attributes(rank int) (all [][]Attributes, err error) {
	err = b.each(func(_ int, l *Link) error {
		as, err := l.Attributes(rank)
		all = append(all, as)
		return err
	})
	return all, err
}

// Drain calls Link.Drain on every link.
func (b *Bundle) Drain() error { return b.each(func(_ int, l *Link) error { return l.Drain() }) }

// Close drains all links before it frees any, because a waiting link also polls its siblings.
func (b *Bundle) Close() error {
	err := b.Drain()
	for _, l := range b.links {
		err = errors.Join(err, l.free())
	}
	return err
}

// stripedLink stripes each span over all links of a bundle. The split depends only on the span's length, so both
// ends agree on it. The stripes are equal, so the slowest port sets the rate. They stay large if NCCL_BUFFSIZE is multiplied by
// the number of ports.
type stripedLink struct{ *Bundle }

const (
	// stripeRound is the number of bytes of a span that are striped at a time.
	stripeRound = 4 << 20
	// minStripe is the smallest stripe worth another port: 0.3 µs at 400 Gb/s, about the cost of one post.
	minStripe   = 16 << 10
	roundsAhead = 4 // announced rounds per span; links keep only a few announcements
)

// stripe returns link i's part of the round that begins at p.
func (s stripedLink) stripe(p []byte, i int) []byte {
	from, to := s.stripeRange(min(len(p), stripeRound), i)
	return p[from:to]
}

// stripeRange returns the part of size bytes that link i carries.
func (b *Bundle) stripeRange(size, i int) (from, to int) {
	n := len(b.links)
	each := max(minStripe, ((size+n-1)/n+127)&^127) // aligned, so that no element is split
	return min(size, i*each), min(size, (i+1)*each)
}

// Send queues one span on every link, even an empty one, so that all links count spans alike.
func (s stripedLink) Send(rank int, p []byte) error {
	for ; ; p = p[stripeRound:] {
		more := len(p) > stripeRound
		for i, l := range s.links {
			if err := l.send(rank, outSpan{p: s.stripe(p, i), more: more}); err != nil {
				return err
			}
		}
		if !more {
			return nil
		}
	}
}

// WaitSent implements transport.Link.
func (s stripedLink) WaitSent(rank int, n uint64) error {
	return s.each(func(_ int, l *Link) error { return l.WaitSent(rank, n) })
}

// expectedBytes counts the bytes of a peer's stream that are expected but not yet received, in total and per link.
type expectedBytes struct {
	total   uint64
	perLink [MaxBundle]uint64
}

// Expect implements transport.Expecter. It does nothing if spans of unknown length precede p, because p's offset
// on each link is then unknown.
func (s stripedLink) Expect(rank int, skip uint64, p []byte) error {
	if _, err := s.links[0].connectedPeer(rank); err != nil || skip != s.expected[rank].total {
		return err
	}
	return s.announce(rank, &s.expected[rank], p)
}

// announce announces the first rounds of p, which follows the bytes counted in a.
func (s stripedLink) announce(rank int, a *expectedBytes, p []byte) error {
	for at := 0; at < min(len(p), roundsAhead*stripeRound); at += stripeRound {
		for i, l := range s.links {
			part := s.stripe(p[at:], i)
			if err := l.Expect(rank, a.perLink[i], part); err != nil {
				return err
			}
			a.perLink[i] += uint64(len(part))
			a.total += uint64(len(part))
		}
	}
	return nil
}

// Recv implements transport.Link.
func (s stripedLink) Recv(rank int, p []byte) error {
	return s.forEachStripe(rank, len(p), func(at, i int, l *Link) error {
		if i == 0 && len(p) > minStripe { // let the other links receive while waiting for the first
			if err := s.announce(rank, &expectedBytes{}, p[at:]); err != nil {
				return err
			}
		}
		return l.Recv(rank, s.stripe(p[at:], i))
	})
}

// Reduce implements transport.Link.
func (s stripedLink) Reduce(rank int, dst, a []byte, k *reduce.Kernels) error {
	return s.forEachStripe(rank, len(dst), func(at, i int, l *Link) error {
		return l.Reduce(rank, s.stripe(dst[at:], i), s.stripe(a[at:len(dst)], i), k)
	})
}

// forEachStripe calls from for each round of a span, and within it for each link.
func (s stripedLink) forEachStripe(rank, size int, from func(at, i int, l *Link) error) error {
	if _, err := s.links[0].connectedPeer(rank); err != nil {
		return err
	}
	s.expected[rank] = expectedBytes{}
	for at := 0; at < size; at += stripeRound {
		if err := s.each(func(i int, l *Link) error { return from(at, i, l) }); err != nil {
			return err
		}
	}
	return nil
}

// Poll implements transport.Link.
func (s stripedLink) Poll() error { return s.each(func(_ int, l *Link) error { return l.Poll() }) }
