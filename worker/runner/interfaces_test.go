package runner

import (
	"net/netip"
	"testing"
	"testing/fstest"

	"busbw/coordinator/cluster"
)

func TestFasterInterfaces(t *testing.T) {
	root := fstest.MapFS{}
	var ifs []cluster.Interface
	for i, x := range []struct{ name, kind, mbit string }{
		{"eno1", "physical", "1000"}, {"eno2", "physical", "1000"}, {"docker0", "bridge", "10000"}, {"cilium_host", "virtual", "10000"},
		{"tun0", "tunnel", "10000"}, {"ib1", "physical", "100000"}, {"ib10", "physical", "-1"},
	} {
		root["sys/class/net/"+x.name+"/speed"] = &fstest.MapFile{Data: []byte(x.mbit + "\n")}
		addr := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i), 0, 1}), 24)
		ifs = append(ifs, cluster.Interface{Name: x.name, Kind: x.kind, Up: true, Addrs: []netip.Prefix{addr}})
	}
	got := fasterInterfaces(root, ifs, 0.125)
	if len(got) != 1 || got[0].Iface != "ib1" || got[0].LineGBps != 12.5 || !got[0].IsPrefix {
		t.Errorf("got %#v, want only ib1 at 12.5 GB/s, as a prefix of ib10", got)
	}
}
