package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"busbw/reports/base/textfmt"
)

// memberlistConfig returns memberlist's preset for a LAN or for one machine. Full state exchanges are frequent
// enough to repair a lost broadcast within seconds. Compression is off: it would cost memory to save a few hundred
// bytes.
func memberlistConfig(local, brief bool) *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.PushPullInterval = 10 * time.Second
	if local {
		c = memberlist.DefaultLocalConfig()
		c.PushPullInterval = 5 * time.Second
		// Loopback allows large packets, so the broadcasts of 64 starting members fit into one.
		c.UDPBufferSize = 32 << 10
		// Local members share the cores with the ranks under test, so a late reply does not mean death. With twice
		// the probe rate and four times the gossip rate, 256 members on 2 cores never stop suspecting each other.
		c.ProbeInterval, c.ProbeTimeout, c.TCPTimeout = 2*time.Second, time.Second, 5*time.Second
		c.GossipInterval = 200 * time.Millisecond
	}
	if brief { // a user waits while a command announces its departure
		c.GossipInterval = 50 * time.Millisecond
	}
	c.EnableCompression = false
	c.HandoffQueueDepth = 4096 // thousands announce themselves at once
	// In a cluster of two or three, nobody can confirm a suspicion. Do not wait the default six times as long for
	// that.
	c.SuspicionMaxTimeoutMult = 2
	return c
}

// ErrSecret means that a member's reply cannot be decrypted with our key.
var ErrSecret = errors.New("it has a different secret: use the same --secret-file everywhere")

// errDropped means that the seed closed the connection. Either it is overloaded (memberlist serves 128 exchanges at
// a time), or another program listens there.
var errDropped = errors.New("it closed the connection: too many members are joining at once, or no busbw worker listens there")

// explainJoinError classifies a failed join. It must match the text, because memberlist does not wrap its errors.
func explainJoinError(err error) error {
	text := err.Error()
	switch {
	case strings.Contains(text, "decrypt"):
		return ErrSecret
	case strings.Contains(text, "EOF"), strings.Contains(text, "connection reset"), strings.Contains(text, "broken pipe"):
		return errDropped
	case strings.Contains(text, "no such host"):
		return errNoHost
	case strings.Contains(text, "connection refused"):
		return errors.New("nothing is listening at that address: start busbw worker on that machine, or correct --join")
	case strings.Contains(text, "timeout"), strings.Contains(text, "timed out"):
		return errors.New("no answer: is the machine up, and does a firewall let TCP and UDP of that port through?")
	case strings.Contains(text, "no route"), strings.Contains(text, "unreachable"):
		return errors.New("no route to that machine")
	}
	text = strings.TrimPrefix(textfmt.Clean(text, 500), "1 error occurred:")
	return errors.New(strings.TrimSpace(strings.TrimPrefix(strings.TrimSpace(text), "*")))
}

// errNoHost is permanent, so it is not retried.
var errNoHost = errors.New("cannot resolve that name: use an IP address, or correct --join")

// parseSeed returns "HOST:PORT" for "HOST", "HOST:PORT" or an IPv6 address with or without brackets.
func parseSeed(s string) (string, error) {
	s = strings.TrimSpace(s)
	if a, err := netip.ParseAddr(strings.Trim(s, "[]")); err == nil {
		return net.JoinHostPort(a.String(), strconv.Itoa(GossipPort)), nil
	}
	if s == "" {
		return "", fmt.Errorf("join: an empty address")
	}
	if host, port, err := net.SplitHostPort(s); err == nil {
		if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 || host == "" {
			return "", fmt.Errorf("join %q: expected HOST or HOST:PORT", s)
		}
		return s, nil
	}
	if strings.ContainsAny(s, ":/ ") {
		return "", fmt.Errorf("join %q: expected HOST or HOST:PORT", s)
	}
	return net.JoinHostPort(s, strconv.Itoa(GossipPort)), nil
}

// NodeMeta and GetBroadcasts implement memberlist.Delegate. Only the metadata is broadcast.
func (g *Gossip) NodeMeta(int) []byte           { return *g.meta.Load() }
func (*Gossip) GetBroadcasts(_, _ int) [][]byte { return nil }

// A logFilter forwards memberlist's warnings and errors, with host names in place of member IDs.
//   - Messages with the same first words are forwarded once per minute; they repeat every second while their cause
//     lasts.
//   - Those that need no action, such as a refuted suspicion or a dropped packet, are logged at debug level.
//   - All are dropped once this member leaves. A probe that is under way finds the UDP port closed, and memberlist
//     would blame the network.
type logFilter struct {
	running context.Context // ends when this member leaves
	log     *slog.Logger
	name    func(id string) string // returns a member's host name, or ""
	mu      sync.Mutex
	last    map[string]time.Time // by first words; memberlist has about fifty messages
}

// harmlessWarning matches the warnings that need no action.
var harmlessWarning = regexp.MustCompile(
	`^(Refuting |handler queue full|Failed to send (gossip|ack|nack|UDP|indirect)|Failed to forward ack|Failed fallback TCP ping)`)

// memberID matches the IDs that StartGossip generates.
var memberID = regexp.MustCompile(`\b[0-9a-f]{32}\b`)

func (w *logFilter) Write(line []byte) (int, error) {
	for _, level := range []string{"[WARN] memberlist: ", "[ERR] memberlist: "} {
		_, msg, ok := strings.Cut(string(line), level)
		if !ok || w.running.Err() != nil || !w.isFirstInMinute(msg) {
			continue
		}
		at := slog.LevelWarn
		if harmlessWarning.MatchString(msg) {
			at = slog.LevelDebug
		}
		w.log.Log(context.Background(), at, "gossip: "+textfmt.Clean(memberID.ReplaceAllStringFunc(msg, w.memberName), 300))
	}
	return len(line), nil
}

// memberName returns a member's name for messages.
func (w *logFilter) memberName(id string) string {
	return cmp.Or(w.name(id), "an unknown member")
}

func (w *logFilter) isFirstInMinute(msg string) bool {
	words := strings.Fields(msg)
	key := strings.Join(words[:min(3, len(words))], " ")
	w.mu.Lock()
	defer w.mu.Unlock()
	if t, ok := w.last[key]; ok && time.Since(t) < time.Minute || len(w.last) > 1000 {
		return false
	}
	w.last[key] = time.Now()
	return true
}
