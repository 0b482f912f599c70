package tcp

import (
	"strings"

	"golang.org/x/sys/unix"
)

// AvoidBBR selects Reno for the connections that use BBR, or restores BBR. On healthy links of 100 Mbit/s, BBR stalled up to a
// third of the messages that went both ways for 75 ms, which looks like a faulty port. Other algorithms stay, and errors are ignored.
func (l *Link) AvoidBBR(avoid bool) {
	for _, p := range l.peers {
		if p == nil {
			continue
		}
		for _, s := range p.streams {
			s.avoidBBR(avoid)
		}
	}
}

func (s *stream) avoidBBR(avoid bool) {
	if s.bbr == "" || s.avoidsBBR == avoid {
		return
	}
	if s.avoidsBBR = avoid; avoid {
		useReno(s.fd)
	} else {
		_ = unix.SetsockoptString(s.fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, s.bbr)
	}
}

// bbrOf returns the name of a socket's congestion control if that is a version of BBR, or else "".
func bbrOf(fd int) string {
	if name, _ := unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION); strings.HasPrefix(name, "bbr") {
		return name
	}
	return ""
}
