package conclusion

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

// betweenNodes returns a result of two nodes with RDMA ports. If channels is not empty, it ran on NCCL, which logged them.
func betweenNodes(link, channels string) record.Result {
	r := record.Result{Scope: record.GlobalScope, Nodes: 2, Link: link}
	r.Network.Ports = 8
	if channels != "" {
		r.Engine, r.Effective = record.NCCLEngine, map[string]string{record.NCCLTransports: channels}
	}
	return r
}

func TestWhichPathsResultsLeaveUnjudged(t *testing.T) {
	tcp, verbs := betweenNodes(record.LinkTCP, ""), betweenNodes(record.LinkVerbs, "")
	nvlink, network := betweenNodes(record.LinkNCCL, "P2P/MNNVL"), betweenNodes(record.LinkNCCL, "P2P/MNNVL, NET/IB/0")
	failed, withinNodes, watched := network, network, verbs
	failed.Error, withinNodes.Scope, watched.Verb = "timed out", record.IntraScope, record.WatchVerb
	const onlyNVLink = "NCCL over the network"
	for name, c := range map[string]struct {
		results []record.Result
		gap     string
	}{
		"RDMA":                           {[]record.Result{verbs}, ""},
		"TCP":                            {[]record.Result{tcp}, RDMAGap},
		"sockets":                        {[]record.Result{betweenNodes(record.LinkNCCL, "NET/Socket/0")}, RDMAGap},
		"TCP, then RDMA":                 {[]record.Result{tcp, verbs}, RDMAGap},
		"a watch has returned to RDMA":   {[]record.Result{tcp, watched}, ""},
		"NVLink":                         {[]record.Result{nvlink}, onlyNVLink},
		"NVLink, then the network":       {[]record.Result{nvlink, network}, ""},
		"the network, then NVLink":       {[]record.Result{network, nvlink}, ""},
		"NVLink, and RDMA without NCCL":  {[]record.Result{nvlink, verbs}, onlyNVLink},
		"the test of the network failed": {[]record.Result{nvlink, failed}, onlyNVLink},
		"the other test is within nodes": {[]record.Result{nvlink, withinNodes}, onlyNVLink},
	} {
		got := strings.Join(PathGapsOf(c.results).List(), "; ")
		if !strings.HasPrefix(got, c.gap) || (got == "") != (c.gap == "") {
			t.Errorf("%s: gaps %q, expected %q", name, got, c.gap)
		}
	}
}

func TestOnlyASettingThatTurnsRDMAOffExcusesTCP(t *testing.T) {
	for value, want := range map[string]bool{"": true, "0": true, "1": false} {
		r := betweenNodes(record.LinkTCP, "")
		r.Gaps, r.Config = record.Gaps{record.GapRDMA: ""}, map[string]string{"NCCL_IB_DISABLE": value}
		if _, fellBack := TCPFallback(&r); fellBack != want {
			t.Errorf("NCCL_IB_DISABLE=%s: a fallback is %t", value, fellBack)
		}
	}
}
