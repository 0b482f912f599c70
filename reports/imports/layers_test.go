package imports

import (
	"slices"
	"strings"
	"testing"
)

// errorOn returns a warning and its trace, as a rank logs them. place is a source file of NCCL.
func errorOn(host, place, message string) string {
	return host + ":100:100 [0] " + place + ":1 NCCL WARN " + message + "\n" + infoOn(host, "init.cc:9 -> 2")
}

// The step depends on where an error is reported, whatever its words.
func TestStepFollowsFromThePlaceOfAnError(t *testing.T) {
	for place, step := range map[string]string{
		"graph/xml.h":                 "NCCL_TOPO_FILE",
		"misc/nvmlwrap.cc":            "nvidia-smi",
		"transport/nvls.cc":           "NCCL_NVLS_ENABLE=0",
		"transport/shm.cc":            "NCCL_CUMEM_HOST_ENABLE=0",
		"transport/p2p.cc":            "NCCL_P2P_DISABLE=1",
		"transport/net_ib/p2p.cc":     "NCCL_IB_DISABLE=1",
		"misc/socket.cc":              "NCCL_SOCKET_IFNAME",
		"/src/nccl/graph/search.cc":   "NCCL_GRAPH_FILE",
		"transport/net_ib/connect.cc": "NCCL_IB_GID_INDEX",
	} {
		harmless := "a:100:100 [0] misc/ibvwrap.cc:1 NCCL WARN Failed to open libibverbs.so[.1]\n"
		for name, log := range map[string]string{
			"a warning":                  errorOn("a", place, "any text"),
			"a trace":                    jobOn("a").info(place + ":1 -> 2").fails(),
			"a trace after harmless one": harmless + infoOn("a", place+":1 -> 2"),
		} {
			if c := concludeLogs(t, []string{log}, false); !c.Failed() || !strings.Contains(c.Next, step) {
				t.Errorf("%s of %s: %q, expected %q", name, place, c.Next, step)
			}
		}
	}
}

func TestOwnErrorPrecedesLostPeers(t *testing.T) {
	const report = "a: Test NCCL failure common.cu:1 'remote process exited or there was a network error'\n"
	for _, loss := range []string{
		errorOn("a", "misc/socket.cc", "socketProgress: Connection closed by remote peer b<4711>"),
		errorOn("a", "misc/socket.cc", "Call to recv failed : Connection reset by peer"),
		errorOn("a", "transport/net_ib.cc", "NET/IB : Got completion from peer b<4711> with error 12, opcode 0"),
	} {
		own := errorOn("b", "graph/topo.cc", "any text")
		for _, logs := range [][]string{{loss + own}, {own + loss}, {loss + report + own}, {loss + report, own}, {own, loss}} {
			if next := concludeLogs(t, logs, false).Next; !strings.Contains(next, "topology") || !strings.Contains(next, "# on b") {
				t.Errorf("%q: %q, expected the step for the error of b", logs, next)
			}
		}
	}
}

func TestLayersClaimNoMoreThanTheLogShows(t *testing.T) {
	crash := func(objects ...string) string {
		text := "[a:1] Signal: Segmentation fault (11)\n"
		for _, o := range slices.Concat([]string{"libc.so.6"}, objects) {
			text += "[a:1] [ 1] /usr/lib/" + o + "(+0x1234)[0x7f00]\n"
		}
		return text
	}
	two, inP2P := jobOn("a", "b"), errorOn("a", "transport/p2p.cc", "any text")
	type logs = []string
	for name, c := range map[string]stepCase{
		"a crash":                {logs{crash("libany.so.2", "libother.so")}, "in libany.so.2", "libother"},
		"a crash of the program": {logs{crash("train", "libany.so.2")}, "in train", "libany"},
		"a crash after a warning": {
			logs{jobOn("a").warns("any text").text + crash("libany.so.2") + "srun: error: a: task 0: Exited\n"}, "in libany.so.2", "NCCL_DEBUG"},
		"only a warning":         {logs{"a:1:1 [0] transport/shm.cc:1 NCCL WARN any text\n"}, "if the job failed", "NCCL_DEBUG"},
		"a warning of a network": {logs{"a:1:1 [0] misc/ibvwrap.cc:1 NCCL WARN any text\n"}, "", "RDMA"},
		"only a result code":     {logs{jobOn("a").hangs() + "NCCL failure a.cu:1 'unhandled system error'\n"}, "/dev/shm", "P2P"},
		"a kernel's fault":       {logs{errorOn("a", "transport/p2p.cc", "Cuda failure 'an illegal instruction'")}, "selftest", "P2P"},
		"a setting that is on":   {logs{two.with("NCCL_P2P_DISABLE", "1").text + inP2P}, "ACS", "try NCCL_P2P_DISABLE"},
		"evidence comes first":   {logs{two.info("Bootstrap : Using docker0:172.17.0.1<0>").text + inP2P}, "reachable interface", "ACS"},
		"a job that went on":     {logs{inP2P + two.runs(100)}, "", "ACS"},
		"sizes that disagree":    {logs{errorOn("a", "transport/net_ib.cc", "collective mismatch error, local size 8")}, "the same NCCL", "GID"},
		"ranks that disagree": {
			logs{errorOn("a", "bootstrap.cc", "Message truncated : received 8 bytes instead of 4")}, "the same NCCL", "IFNAME"},
	} {
		if next := concludeLogs(t, c.logs, false).Next; !strings.Contains(next, c.step) || strings.Contains(next, c.never) {
			t.Errorf("%s: %q, expected %q and not %q", name, next, c.step, c.never)
		}
	}
}
