package nodetest

import (
	"fmt"
	"strings"
	"testing"

	"busbw/collectives/ncclenv"
	"busbw/reports/record/ncclpath"
)

func newSiteWithRealNCCL(t *testing.T, p *Platform, nodes int) *site {
	var machines []*Machine
	for n := range nodes {
		machines = append(machines, comparison{platform: p}.machine(n+1))
	}
	return newSite(t, buildWithRealNCCL(t), machines...)
}

// realRun connects each GPU with its like on the other node. By default, NCCL tries a dead address for a minute.
const realRun = "NCCL_SOCKET_RETRY_CNT=2 NCCL_BUFFSIZE=1048576 busbw run --ssh 10.1.0.1,10.1.0.2 --engine nccl " +
	"--scope cross --op all_reduce --sizes 64K -c 0 -n 1 -w 0 --no-rotate"

func TestRealNCCLAtASite(t *testing.T) {
	t.Run("ci-interface", func(t *testing.T) {
		s := newSiteWithRealNCCL(t, storageServer(eth100.Rate), 2)
		expectAll(t, oneLine(s.enter(realRun+" --output rdma.jsonl", 0)), "usb0", "NCCL_SOCKET_IFNAME='=bond0'")
		r := s.results("rdma.jsonl")[0]
		if setting := r.Config[ncclenv.SocketIfnameName] + r.Effective[ncclenv.SocketIfnameName]; setting != "" {
			t.Errorf("the result has the interface %q as a setting", setting)
		}
		if !ncclpath.Of(r.Effective).OnlyVerbs() || hasNote(r, "over sockets") {
			t.Errorf("not over RDMA: %v, %q", r.Effective, r.Notes)
		}

		const overSockets = "NCCL_IB_DISABLE=1 " + realRun
		expectAll(t, oneLine(s.enter(overSockets, 1)), bmcAddress, "--iface bond0", "2 of 2 nodes")
		s.enter(overSockets+" --iface bond0", 0)

		for i, pid := range s.sshds { // packets vanish, so NCCL only waits
			s.asRoot(pid, fmt.Sprintf("ip address flush usb0; ip address add 10.9.0.%d/24 dev usb0; ip link set usb0 arp off", i+1))
		}
		expectAll(t, oneLine(s.enter(overSockets+" --timeout 5s", 1)), "10.9.0.1", "--iface bond0", "2 of 2 nodes")

		for _, node := range s.nodes { // NCCL falls back to sockets if this library lacks its functions
			s.asRoot(s.login, "ln -sf libmlx5.so.1 "+node.dir+"/lib/libibverbs.so")
		}
		s.enter(realRun+" --output sockets.jsonl", 0)
		if r := s.results("sockets.jsonl")[0]; !ncclpath.Of(r.Effective).OnlySockets() || !hasNote(r, "over sockets") {
			t.Errorf("sockets are not named: %v, %q", r.Effective, r.Notes)
		}
	})
	// busbw warns exactly where NCCL sends through the storage adapter, and its advice ends both.
	for name, card := range map[string]Card{"ci-storage-200": eth200, "storage-100": eth100} {
		t.Run(name, func(t *testing.T) {
			s := newSiteWithRealNCCL(t, storageServer(card.Rate), 2)
			try := func(setting string, wantUse bool) (advice string) {
				advice = advisedPorts(s.enter(setting+" busbw check --watch 0 --ssh 10.1.0.1,10.1.0.2", 0))
				s.enter("rm -f gpu-01.log gpu-02.log", 0)
				s.enter(setting+" NCCL_DEBUG=INFO NCCL_DEBUG_FILE=$HOME/%h.log "+realRun+" -t 2 --op alltoall --sizes 1M", 0)
				ports := choicesOfNCCL(t, s.home, []*Machine{s.nodes[0].Machine}, 2)[portChoice]
				if strings.Contains(ports, "mlx5_8") != wantUse || (advice != "") != wantUse {
					t.Errorf("with %q, NCCL uses %s, and busbw advises %q", setting, ports, advice)
				}
				return advice
			}
			if advice := try("", card == eth200); advice != "" {
				try(advice, false)
			}
		})
	}
}
