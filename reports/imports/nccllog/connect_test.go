package nccllog

import (
	"net/netip"
	"testing"
)

func TestFailedConnect(t *testing.T) {
	for text, address := range map[string]string{
		"ncclOsSocketPollConnect: connect to 10.0.3.1<44275> returned Connection refused, exceeded error retry count after 35 attempts": "10.0.3.1",
		"socketStartConnect: Connect to fe80::2%ib0<5021> failed : Network is unreachable":                                              "fe80::2",
		"socketPollConnect: connect returned Connection refused, exceeded error retry count (35)":                                       "",
		"socketStartConnect: exceeded retries (20000)":                                                                                  "",
	} {
		want, _ := netip.ParseAddr(address)
		if to, ok := FailedConnect(text); !ok || to != want {
			t.Errorf("%s: got %v, %t", text, to, ok)
		}
	}
	if _, ok := FailedConnect("socketProgress: Connection closed by remote peer 10.0.3.1<44275>"); ok {
		t.Error("a connection that has ended counts as one that failed")
	}
}
