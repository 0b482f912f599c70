package tcp

import (
	"bytes"
	"strings"
	"testing"
)

func sampleHello() hello {
	h := hello{version: protocolVersion, sockets: 4, socket: 3, from: 7, to: 4095, stripe: 64 << 10, local: true}
	copy(h.token[:], "0123456789abcdef0123456789abcdef")
	return h
}

func TestHelloRoundTrip(t *testing.T) {
	want := sampleHello()
	b := want.encode()
	if len(b) != helloLen {
		t.Fatalf("hello has %d bytes, want %d", len(b), helloLen)
	}
	got, err := parseHello(b)
	if err != nil || got != want {
		t.Fatalf("got %+v, %v; want %+v", got, err, want)
	}
	v, detail, err := parseReply(encodeReply(statusWrongStriping, 9))
	if v != statusWrongStriping || detail != 9 || err != nil {
		t.Fatalf("reply: %v %v %v", v, detail, err)
	}
}

func TestHelloRefuses(t *testing.T) {
	for _, c := range []struct {
		what string
		edit func(*hello)
		want string
	}{
		{"socket beyond the sockets", func(h *hello) { h.socket = numLanes * h.sockets }, "socket 12 of 12"},
		{"no sockets", func(h *hello) { h.sockets, h.socket = 0, 0 }, "socket 0 of 0"},
		{"too many sockets", func(h *hello) { h.sockets = 65 }, "socket 3 of 195"},
		{"higher rank dials", func(h *hello) { h.from, h.to = 9, 8 }, "the lower rank dials"},
		{"rank dials itself", func(h *hello) { h.from, h.to = 8, 8 }, "the lower rank dials"},
		{"huge rank", func(h *hello) { h.to = maxRank }, "the lower rank dials"},
		{"no stripe", func(h *hello) { h.stripe = 0 }, "stripes of 0"},
		{"negative stripe", func(h *hello) { h.stripe = -1 }, "stripes of 4294967295"},
	} {
		h := sampleHello()
		c.edit(&h)
		if _, err := parseHello(h.encode()); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", c.what, err, c.want)
		}
	}
	b := sampleHello().encode()
	b[30] = 1
	if _, err := parseHello(b); err == nil {
		t.Error("reserved bytes may be set")
	}
	old := sampleHello()
	old.version, old.socket = 77, 500
	if h, err := parseHello(old.encode()); err != nil || h.version != 77 {
		t.Errorf("another version: %+v, %v; want its number and no error", h, err)
	}
	if _, _, err := parseReply([]byte("HTTP/1.1 400 Bad")); err == nil {
		t.Error("a web server's answer passes for a reply")
	}
}

// FuzzHello checks that an accepted hello has all fields in range and encodes back to the same bytes.
func FuzzHello(f *testing.F) {
	f.Add(sampleHello().encode())
	f.Add([]byte("GET / HTTP/1.1\r\n\r\n"))
	f.Add(make([]byte, helloLen))
	f.Fuzz(func(t *testing.T, b []byte) {
		h, err := parseHello(b)
		if err != nil || h.version != protocolVersion {
			return
		}
		if h.from < 0 || h.from >= h.to || h.to >= maxRank || h.socket < 0 || h.socket >= numLanes*h.sockets ||
			h.sockets > maxSockets || h.stripe < 1 {
			t.Fatalf("accepted %+v", h)
		}
		if !bytes.Equal(h.encode(), b) {
			t.Fatalf("%x read as %+v, which is written %x", b, h, h.encode())
		}
	})
}
