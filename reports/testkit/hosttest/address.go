package hosttest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
)

// Linux takes the ports of outgoing connections, and of listeners on port 0, from 32768 upwards by default.
const (
	firstPort = 10000
	portCount = 20000
)

// FreeAddress returns a loopback address on which a subprocess can listen with TCP and UDP. No other socket gets the
// port first: the kernel does not choose it, and no other test gets it from FreeAddress until this one ends.
func FreeAddress(t testing.TB) string {
	t.Helper()
	for range 100 {
		address := fmt.Sprintf("127.0.0.1:%d", firstPort+rand.IntN(portCount))
		if reserve(t, address) {
			return address
		}
	}
	t.Fatal("no port is free on 127.0.0.1")
	return ""
}

// reserve reports whether address is unused and not reserved. An abstract Unix socket marks it for all processes of
// the network namespace.
func reserve(t testing.TB, address string) bool {
	mark, err := net.Listen("unix", "@busbw-test-"+address)
	if err != nil {
		return false
	}
	t.Cleanup(func() { _ = mark.Close() })
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		return false
	}
	udp, err := net.ListenPacket("udp", address)
	if err != nil {
		_ = tcp.Close()
		return false
	}
	return errors.Join(tcp.Close(), udp.Close()) == nil
}
