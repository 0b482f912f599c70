package ncclpath

import (
	"testing"

	"busbw/reports/record"
)

func TestParseChannel(t *testing.T) {
	for text, want := range map[string]Channel{
		"P2P/CUMEM/read":                      {Transport: P2P, Method: "CUMEM/read", Device: NoDevice},
		"P2P/direct pointer":                  {Transport: P2P, Method: "direct", Device: NoDevice},
		"NET/IB/12(1)/GDRDMA/Shared":          {Transport: Net, Network: IB, Device: 12, GPUDirect: true, Shared: true},
		"NET/IB/3/GDRDMA(PCI)/flush=None":     {Transport: Net, Network: IB, Device: 3, GPUDirect: true},
		"NET/NCCL RDMA Plugin v9/1/GDRDMA":    {Transport: Net, Network: "NCCL RDMA Plugin v9", Device: 1, GPUDirect: true},
		"NET/Socket/2 comm 0x1 nRanks 16":     {Transport: Net, Network: Socket, Device: 2},
		"NET/AWS Libf node:1:2 NCCL INFO a/b": {Transport: Net, Network: "AWS", Device: NoDevice},
	} {
		if got := ParseChannel(text); got != want || ParseChannel(got.String()) != want {
			t.Errorf("%q: %#v, stored as %q; want %#v", text, got, got, want)
		}
	}
}

func TestPathOfChannels(t *testing.T) {
	direct, sockets := Path{RDMA: true, GPUDirect: true}, Path{Sockets: true}
	for _, c := range []struct {
		channels, provider string
		want               Path
	}{
		{"", "", Path{}},
		{"P2P/CUMEM/read × 24, SHM/direct × 2", "", Path{Peer: true, SharedMemory: true, NoNVLink: true}},
		{"P2P/direct × 2", "", Path{Peer: true}},
		{"P2P/MNNVL × 32", "efa", Path{Peer: true, NVLink: true}},
		{"NET/IB/3 × 4", "", Path{RDMA: true, Staged: true}},
		{"NET/IBext_v8/0/GDRDMA/Shared × 4", "", direct},
		{"NET/NCCL RDMA Plugin v9/0/GDRDMA × 4", "", direct},
		{"NET/NCCL × 4", "", Path{RDMA: true}}, // the same in release 0.8
		{"NET/AWS Libfabric/0/GDRDMA × 4", "efa", Path{RDMA: true, Plugin: true, GPUDirect: true}},
		{"NET/OFI/1 × 4", "cxi", Path{RDMA: true, Plugin: true, Staged: true}},
		{"NET/Libfabric/0 × 4", "tcp;ofi_rxm", sockets},
		{"NET/AWS × 4", "efa/sockets", sockets},
		{"NET/IB/0/GDRDMA × 4", "tcp", direct}, // the plugin was tried first
		{"NET/FastSocket/0 × 4", "", sockets},
		{"NET/IB/0/GDRDMA × 4/NET/Socket/0 × 4", "", Path{RDMA: true, GPUDirect: true, Sockets: true}}, // of two nodes
	} {
		if got := Of(map[string]string{record.NCCLTransports: c.channels, record.LibfabricProvider: c.provider}); got != c.want {
			t.Errorf("%q with %q: %+v, want %+v", c.channels, c.provider, got, c.want)
		}
	}
}

func TestOnlyOneDomainIsOnlyNVLink(t *testing.T) {
	for domains, want := range map[string]bool{"1": true, "2": false, "1/2": false, "2/1": false} {
		if got := Of(map[string]string{record.NCCLNodes: domains, record.NCCLMNNVL: "1"}); got.OnlyNVLink() != want {
			t.Errorf("%s domains: %+v", domains, got)
		}
	}
}

func TestChosenNetworkIsPresumedUnlessNVLinkSuffices(t *testing.T) {
	for domains, want := range map[string]bool{"1": false, "2": true} {
		r := record.Result{Link: "net/socket", Effective: map[string]string{record.NCCLNodes: domains, record.NCCLMNNVL: "1"}}
		if got := Presumed(&r); got.Sockets != want {
			t.Errorf("%s domains: %+v", domains, got)
		}
	}
}
