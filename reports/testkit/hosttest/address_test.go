package hosttest

import (
	"net"
	"net/netip"
	"testing"
)

// Without the reservation, 600 draws would repeat a port in all but one of 8000 runs.
func TestFreeAddress(t *testing.T) {
	const firstEphemeralPort = 32768 // Linux's default for net.ipv4.ip_local_port_range
	seen := map[string]bool{}
	for range 600 {
		address := FreeAddress(t)
		if seen[address] || netip.MustParseAddrPort(address).Port() >= firstEphemeralPort {
			t.Fatalf("%s was returned before, or the kernel can assign it", address)
		}
		seen[address] = true
	}
}

func TestAddressInUseIsNotReserved(t *testing.T) {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	for _, used := range []net.Addr{tcp.Addr(), udp.LocalAddr()} {
		if reserve(t, used.String()) {
			t.Errorf("reserved %s, which is in use for %s", used, used.Network())
		}
	}
}
