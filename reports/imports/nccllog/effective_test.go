package nccllog

import (
	"fmt"
	"strings"
	"testing"
)

func TestEffective(t *testing.T) {
	got := Effective(strings.NewReader(`gpu-a:1:2 [0] NCCL INFO NCCL_ALGO set by environment to Ring.
gpu-a:1:2 [0] NCCL INFO Using network IB
gpu-a:1:2 [0] NCCL INFO Channel 00/0 : 0[0] -> 1[1] via P2P/CUMEM/read
gpu-a:1:2 [0] NCCL INFO Channel 01/0 : 0[0] -> 1[1] via P2P/CUMEM/read
gpu-a:1:2 [0] NCCL INFO Channel 00/0 : 1[1] -> 8[0] [send] via NET/IB/0/GDRDMA
gpu-a:1:2 [0] NCCL INFO NET/IB : GPU Direct RDMA Disabled for HCA 1 'mlx5_1'
` + strings.Repeat("x", 1<<20) + `
gpu-a:1:2 [0] NCCL INFO NCCL_PROTO set by environment to LL
`))
	for k, want := range map[string]string{
		"NCCL_ALGO": "Ring", "NCCL_PROTO": "LL", "nccl network": "IB", "nccl channels": "NET/IB/0/GDRDMA × 1, P2P/CUMEM/read × 2",
	} {
		if got[k] != want {
			t.Errorf("%s: %q, want %q", k, got[k], want)
		}
	}
	if !strings.Contains(got["nccl GPUDirect RDMA off"], "mlx5_1") {
		t.Errorf("%q", got)
	}
}

// A warning that every rank logs is kept once, whole and without its prefix.
func TestEffectiveWarnings(t *testing.T) {
	long := strings.TrimSpace(strings.Repeat("Call to ibv_modify_qp failed; ", 20))
	var log strings.Builder
	for i, w := range []string{"first", long, long, "third", "fourth", "first"} {
		fmt.Fprintf(&log, "\n[2026-03-01 10:00:0%d] gpu-a:41:4%[1]d [%[1]d] misc/ibvwrap.cc:302 NCCL WARN %s\n", i, w)
	}
	if got, want := Effective(strings.NewReader(log.String()))["nccl warnings"], "first | "+long+" | third | fourth"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

// Each version of NCCL logs its choice in another format.
func TestTuning(t *testing.T) {
	for _, c := range []struct{ lines, algorithm, protocol, channels string }{
		{"8192 Bytes -> Algo 1 proto 2 time 12.500000", "Ring", "Simple", ""},
		{"AllReduce: 8192 Bytes -> Algo 0 proto 0 time 12.500000", "Tree", "LL", ""},
		{"AllReduce: 8192 Bytes -> Algo NVLS_TREE proto LL128 channel{Lo..Hi}={0..23}", "NVLSTree", "LL128", "24"},
		{"AllReduce: 8192 Bytes -> Algo RING proto SIMPLE channel{Lo..Hi}={0..1}|AllReduce: 8192 Bytes -> Algo RING proto " +
			"SIMPLE channel{Lo..Hi}={2..3}", "Ring", "Simple", "2"},
		{"AllReduce: 8 Bytes -> Algo TREE proto LL channel{Lo..Hi}={0..1}|AllReduce: 8192 Bytes -> Algo RING proto LL " +
			"channel{Lo..Hi}={0..7}", "Tree/Ring", "LL", "2/8"},
		{"AllReduce [Symmetric]: 8192 Bytes -> Kernel AllReduce_AGxLL_R nchannels 8 nthreads 512 nWorks 1",
			"symmetric AllReduce_AGxLL_R", "", "8"},
		{"AllReduce: 8192 Bytes -> Algo NEW_THING proto Q channel{Lo..Hi}={9..3}", "NEW_THING", "Q", ""},
		{"AllReduce: 8192 Bytes -> Algo", "", "", ""},
		{"Using network IB", "", "", ""},
	} {
		var log strings.Builder
		for line := range strings.SplitSeq(c.lines, "|") {
			log.WriteString("gpu-a:1:2 [0] NCCL INFO " + line + "\n")
		}
		got := Tuning(strings.NewReader(log.String()))
		if got["nccl algorithm"] != c.algorithm || got["nccl protocol"] != c.protocol || got["nccl channels in use"] != c.channels {
			t.Errorf("%s: %q", c.lines, got)
		}
	}
}

// The warnings are distinct, in order, and printable.
func TestLastWarnings(t *testing.T) {
	var log strings.Builder
	for _, w := range []string{"first", "connect refused\x1b[2J", "connect refused\x1b[2J", "no route", strings.Repeat("long ", 100)} {
		log.WriteString("gpu-a:1:2 [0] misc/socket.cc:50 NCCL WARN " + w + "\ngpu-a:1:2 [0] NCCL INFO transport.cc:1 -> 2\n")
	}
	got := LastWarnings(strings.NewReader(log.String()))
	if len(got) != 3 || got[0] != "connect refused" || got[1] != "no route" || got[2] != strings.TrimSpace(strings.Repeat("long ", 100)) {
		t.Errorf("%q", got)
	}
	if got := LastWarnings(strings.NewReader("")); got != nil {
		t.Errorf("of no log: %q", got)
	}
}

func FuzzTuning(f *testing.F) {
	f.Add("h:1:2 [0] NCCL INFO AllReduce: 8192 Bytes -> Algo NVLS_TREE proto LL128 channel{Lo..Hi}={0..23}\n")
	f.Fuzz(func(t *testing.T, log string) {
		for k, v := range Tuning(strings.NewReader(log)) {
			if len(v) > 200 || strings.ContainsAny(v, "\n\x1b") {
				t.Errorf("%s: %q", k, v)
			}
		}
		Effective(strings.NewReader(log))
	})
}

// A cause comes with its line, which is short and safe to print.
func FuzzCauseOfFailure(f *testing.F) {
	f.Add("h:1:2 [0] transport/nvls.cc:157 NCCL WARN Cuda failure 'invalid argument'\nh:1:2 [0] NCCL INFO comm 0x1 - Init COMPLETE\n")
	f.Add("h:1:2 [0] transport/nvls.cc:157 NCCL WARN Cuda failure 801 'operation not supported'\n")
	f.Add("h:1:2 [0] net_ib.cc:1 NCCL WARN NET/IB : Got completion from peer 10.0.0.2<1> with error 12, opcode 0, len 0, vendor err 129\n")
	f.Fuzz(func(t *testing.T, log string) {
		cause, line := CauseOfFailure(strings.NewReader(log))
		if (cause == nil) != (line == "") || len(line) > 4*maxQuote || strings.ContainsAny(line, "\n\x1b") {
			t.Errorf("%+v in %q", cause, line)
		}
	})
}

func TestResetVariables(t *testing.T) {
	const head = "host:1:2 [0] NCCL INFO Comm config "
	got := Effective(strings.NewReader(head + "CTAPolicy reset to NCCL_CTA_POLICY=1\n" +
		head + "graphUsageMode reset to 2 by NCCL_GRAPH_MIXING_SUPPORT=1\n"))
	if got["NCCL_CTA_POLICY"] != "1" || got["NCCL_GRAPH_MIXING_SUPPORT"] != "1" {
		t.Errorf("%v", got)
	}
}
