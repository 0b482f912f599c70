package launch

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"busbw/coordinator/cluster"
)

// A SharedPart identifies data that all nodes of a launch get: the Nodes of a Spec, or the Body of a Command. Its
// size grows with the number of nodes, so sending it to each would be quadratic. Only some nodes get it inline; the
// others fetch it from a node that has it. If that fails, the coordinator sends it after all.
type SharedPart struct {
	Sum  []byte `json:"sum"` // SHA-256
	Size int    `json:"size"`
	// From and Fingerprint are the HTTPS address and certificate of a worker that has the data. They are absent if
	// the data is inline.
	From        netip.AddrPort `json:"from,omitzero"`
	Fingerprint string         `json:"fingerprint,omitempty"`
}

const (
	minPartBytes = 16 << 10 // shorter data implies too few nodes for relaying to matter
	// fetchTimeout applies to a worker that has just replied. It leaves time to fall back to the coordinator before
	// the fetching node is considered silent.
	fetchTimeout = 2 * time.Second
)

// newPart returns nil if text is too short to be relayed.
func newPart(text []byte) *SharedPart {
	if len(text) < minPartBytes {
		return nil
	}
	sum := sha256.Sum256(text)
	return &SharedPart{Sum: sum[:], Size: len(text)}
}

// servedBy returns a copy of p that refers to m.
func (p SharedPart) servedBy(m cluster.Member) *SharedPart {
	p.From, p.Fingerprint = m.API, m.Fingerprint.String()
	return &p
}

// isRelayFailure reports whether a node could not fetch a part.
func isRelayFailure(err error) bool {
	var no *refusalError
	return errors.As(err, &no) && no.status == http.StatusFailedDependency
}

// A PartCache holds the last part that a worker received, and serves it to other workers.
type PartCache struct {
	ID   func() *cluster.Identity // proves to other workers that this one has the secret
	last atomic.Pointer[cachedPart]

	mu              sync.Mutex
	from            *remote // source of the last part, which usually serves the next too
	fromFingerprint cluster.Fingerprint
	fromID          *cluster.Identity // with which from connects
}

type cachedPart struct {
	sum  [sha256.Size]byte
	text []byte
}

// Resolve returns the data of a part: the inline data, or that fetched from another worker.
func (p *PartCache) Resolve(ctx context.Context, part *SharedPart, with json.RawMessage) (json.RawMessage, error) {
	if part == nil {
		return with, nil
	}
	if part.Size < 0 || part.Size > MaxBody {
		return nil, fmt.Errorf("shared part of %d bytes exceeds the limit of %d", part.Size, MaxBody)
	}
	if part.From.IsValid() {
		f, err := cluster.ParseFingerprint(part.Fingerprint)
		if err != nil {
			return nil, err
		}
		if with, err = p.fetch(ctx, part, f); err != nil {
			return nil, err
		}
	}
	sum := sha256.Sum256(with)
	if !bytes.Equal(sum[:], part.Sum) {
		return nil, errors.New("checksum mismatch in the shared part of the message")
	}
	p.last.Store(&cachedPart{sum, with})
	return with, nil
}

func (p *PartCache) fetch(ctx context.Context, part *SharedPart, of cluster.Fingerprint) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	p.mu.Lock()
	if id := p.ID(); p.from == nil || p.fromFingerprint != of || p.fromID != id {
		if p.from != nil {
			p.from.close()
		}
		p.from = newRemote(id, "another worker", cluster.Member{API: part.From, Fingerprint: of})
		p.fromFingerprint, p.fromID = of, id
	}
	r := p.from
	p.mu.Unlock()
	resp, err := r.send(ctx, http.MethodGet, fmt.Sprintf("%s/%x", PathPart, part.Sum), nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return io.ReadAll(io.LimitReader(resp.Body, int64(part.Size)))
}

// ServeHTTP serves the cached part if the request names its checksum.
func (p *PartCache) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	had := p.last.Load()
	if had == nil || fmt.Sprintf("%x", had.sum) != r.PathValue("sum") {
		http.Error(w, "no such part here", http.StatusNotFound)
		return
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(fetchTimeout)) // without a deadline, the client times out
	_, _ = w.Write(had.text)                                                         // the client may be gone
}
