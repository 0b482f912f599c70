package launch

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"busbw/coordinator/cluster"
)

// A fakeWorker serves the worker API with a runner that does nothing, so that a real coordinator can drive
// thousands of nodes.
type fakeWorker struct {
	answers    chan Event
	got        *atomic.Int64 // total bytes of request bodies
	parts      PartCache
	dropsParts bool // it does not serve parts
}

func (n *fakeWorker) handler() http.Handler {
	m := http.NewServeMux()
	m.HandleFunc("/", n.answer)
	if !n.dropsParts {
		m.Handle("GET "+PathPart+"/{sum}", &n.parts)
	}
	return m
}

// take resolves the part of a request. If that fails, it writes the response and returns false.
func (n *fakeWorker) take(w http.ResponseWriter, r *http.Request, part *SharedPart, with json.RawMessage) bool {
	text, err := n.parts.Resolve(r.Context(), part, with)
	if err == nil && len(text) > len("null") {
		return true
	}
	status := http.StatusFailedDependency
	if err == nil {
		status = http.StatusBadRequest
	}
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(Refusal{Error: fmt.Sprint(err)})
	return false
}

func (n *fakeWorker) answer(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	n.got.Add(int64(len(body)))
	switch {
	case r.Method == http.MethodPost && r.URL.Path == PathJob:
		var p struct {
			Part  *SharedPart
			Nodes json.RawMessage
		}
		if json.Unmarshal(body, &p) == nil && n.take(w, r, p.Part, p.Nodes) {
			json.NewEncoder(w).Encode(Accepted{Data: cluster.DataAddr{Iface: "lo", Addr: loopback.Addr()}})
		}
	case r.Method == http.MethodPost:
		var c Command
		if json.Unmarshal(body, &c) == nil && c.Kind != KindPing {
			if !n.take(w, r, c.Part, c.Body) {
				return
			}
			n.answers <- Event{Kind: EventOK, Seq: c.Seq, Body: json.RawMessage("{}")}
		}
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodGet:
		alive := time.NewTicker(AliveInterval)
		defer alive.Stop()
		out := json.NewEncoder(w)
		for e := (Event{Kind: EventAlive}); out.Encode(e) == nil && http.NewResponseController(w).Flush() == nil; {
			select {
			case e = <-n.answers:
			case <-alive.C:
				e = Event{Kind: EventAlive}
			case <-r.Context().Done():
				return
			}
		}
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

// startFakeWorkers starts n workers in this process. If kind is not nil, it customizes each.
func startFakeWorkers(t *testing.T, n int, got *atomic.Int64, kind func(i int, n *fakeWorker)) (members []cluster.Member) {
	for i := range n {
		id, err := cluster.NewIdentity()
		if err != nil {
			t.Fatal(err)
		}
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		one := &fakeWorker{answers: make(chan Event, 4), got: got, parts: PartCache{ID: func() *cluster.Identity { return id }}}
		if kind != nil {
			kind(i, one)
		}
		srv := &http.Server{Handler: one.handler(), TLSConfig: id.ServerTLS(func(_ *tls.ConnectionState) bool { return true }),
			ErrorLog: slog.NewLogLogger(slog.DiscardHandler, 0)}
		go srv.ServeTLS(l, "", "")
		t.Cleanup(func() { srv.Close() })
		members = append(members, cluster.Member{
			ID: fmt.Sprintf("%032x", i), Host: fmt.Sprintf("gpu%04d", i), Role: cluster.RoleWorker,
			API: netip.MustParseAddrPort(l.Addr().String()), Fingerprint: id.Fingerprint,
			Protocol: cluster.Protocol, Ranks: 8, Machine: cluster.MachineID(), Data: cluster.DataAddr{Iface: "lo", Addr: loopback.Addr()}, State: cluster.StateAlive,
		})
	}
	return members
}

// The coordinator sends shared data only a few times. Workers whose source does not relay still get it.
func TestParts(t *testing.T) {
	n := int64(80)
	if testing.Short() {
		n = minInFlight + 8
	}
	for _, c := range []struct {
		name string
		kind func(i int, n *fakeWorker)
		most int64 // copies of a part that the coordinator may send
	}{
		{"all pass on", nil, minInFlight},
		{"half lose it", func(i int, n *fakeWorker) { n.dropsParts = i%2 == 1 }, n},
	} {
		t.Run(c.name, func(t *testing.T) {
			if testing.Short() { // under the race detector a fetch can exceed fetchTimeout, and correctly falls back
				c.most = n
			}
			var got atomic.Int64
			members := startFakeWorkers(t, int(n), &got, c.kind)
			nodes, err := Nodes(members, 0)
			if err != nil {
				t.Fatal(err)
			}
			nodes[0].Host = strings.Repeat("x", 2*minPartBytes)
			s, err := newClient(t).Start(t.Context(), members, Spec{Run: "parts", Nodes: nodes})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			if most := (c.most + 4) * (2*minPartBytes + 200*n); got.Load() > most {
				t.Errorf("%d bytes with the plan, want at most %d", got.Load(), most)
			}
			got.Store(0)
			body := &CaseBody{Op: strings.Repeat("y", 4*minPartBytes)}
			if _, err := s.Do(t.Context(), KindCase, func(int) any { return body }, time.Minute); err != nil {
				t.Fatal(err)
			}
			if most := (c.most + 4) * (4*minPartBytes + 1000); got.Load() > most || got.Load() < 4*minPartBytes {
				t.Errorf("%d bytes with a case, want at most %d", got.Load(), most)
			}
		})
	}
}

// A worker rejects data that does not match the coordinator's description.
func TestWrongPart(t *testing.T) {
	text := json.RawMessage(strings.Repeat("z", minPartBytes))
	part := newPart(text)
	for _, c := range []struct {
		part SharedPart
		with string
	}{
		{*part, "other"},
		{SharedPart{Sum: part.Sum, Size: MaxBody + 1}, string(text)},
		{SharedPart{Sum: part.Sum, Size: -1}, string(text)},
		{SharedPart{Sum: part.Sum, Size: part.Size, From: netip.MustParseAddrPort("127.0.0.1:1"), Fingerprint: "short"}, string(text)},
	} {
		if _, err := new(PartCache).Resolve(t.Context(), &c.part, json.RawMessage(c.with)); err == nil {
			t.Errorf("%d bytes from %s were taken", c.part.Size, c.part.From)
		}
	}
	if got, err := new(PartCache).Resolve(t.Context(), part, text); err != nil || string(got) != string(text) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
}

var loopback = netip.MustParseAddrPort("127.0.0.1:0")

// newClient returns a coordinator that is alone in its cluster.
func newClient(t *testing.T) *Client {
	t.Helper()
	_, secret, err := cluster.WriteSecret(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	c, err := cluster.Join(t.Context(), cluster.JoinOptions{Secret: secret, Bind: loopback, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return &Client{Cluster: c}
}
