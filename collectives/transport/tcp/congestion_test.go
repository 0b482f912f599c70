package tcp

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestAvoidBBR(t *testing.T) {
	for system, whileAvoided := range map[string]string{"bbr": "reno", "cubic": "cubic"} {
		t.Run(system, func(t *testing.T) {
			links, _ := newMesh(t, 2, Config{})
			s := links[0].peers[1].streams[0]
			if err := unix.SetsockoptString(s.fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, system); err != nil {
				t.Skipf("the kernel does not offer %s: %v", system, err)
			}
			s.bbr = bbrOf(s.fd) // as for a peer on another machine
			for _, step := range []struct {
				avoid bool
				want  string
			}{{false, system}, {true, whileAvoided}, {true, whileAvoided}, {false, system}} {
				links[0].AvoidBBR(step.avoid)
				if got, err := unix.GetsockoptString(s.fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION); got != step.want {
					t.Errorf("%+v: %q, %v", step, got, err)
				}
			}
		})
	}
}
