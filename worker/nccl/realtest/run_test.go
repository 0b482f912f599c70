package realtest

import (
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
)

// NCCL tunes the first five operations. The others consist of sends and receives.
const (
	tunedOps = "all_reduce,broadcast,reduce,all_gather,reduce_scatter"
	allOps   = tunedOps + ",alltoall,gather,scatter,sendrecv"
)

func TestAllOperations(t *testing.T) {
	for local, transport := range map[string]string{"1x8": "P2P/", "2x8 -t 8": "NET/Socket/"} {
		t.Run(local, func(t *testing.T) {
			m := newMachine(t, newest)
			results := m.measure(9*2, "run --scope global --sizes 1K,4M --op "+allOps+" --local "+local)
			for _, r := range results {
				c := choiceOf(r)
				tuned := strings.Contains(","+tunedOps+",", ","+r.Op+",")
				if tuned != (c.algorithm != "" && c.protocol != "" && c.channels != "") || len(r.Seconds) != 3 {
					t.Errorf("%s of %d B: %d times, choice %v", r.Op, r.Bytes, len(r.Seconds), c)
				}
				if r.Effective["nccl version"] != newest || !strings.Contains(r.Effective[record.NCCLTransports], transport) {
					t.Errorf("%s of %d B: %v", r.Op, r.Bytes, r.Effective)
				}
			}
			if n, least := m.traced()["run"], len(results)*results[0].Ranks*4; n < least {
				t.Errorf("%d kernels ran, expected one per rank and iteration: at least %d", n, least)
			}
		})
	}
}

func TestNetworkPlugin(t *testing.T) {
	r := newMachine(t, newest).measure(1, "NCCL_NET_PLUGIN=rails run --local 2x2 --scope global --op all_reduce --sizes 4M")[0]
	if r.Effective["nccl network"] != "Rails" || !strings.Contains(r.Effective[record.NCCLTransports], "GDRDMA") {
		t.Errorf("%v", r.Effective)
	}
}

func TestScopesChangeCommunicators(t *testing.T) {
	m := newMachine(t, newest)
	for _, r := range m.measure(3, "run --local 2x2 --scope intra,cross,global --op all_reduce --sizes 1M") {
		transports := r.Effective[record.NCCLTransports]
		inside, between := strings.Contains(transports, "P2P/"), strings.Contains(transports, "NET/")
		if inside != (r.Scope != "cross") || between != (r.Scope != "intra") {
			t.Errorf("%s uses %s", r.Scope, transports)
		}
	}
	if events := m.traced(); events["destroy"] < 2*4 || events["destroy"]+events["abort"] != 3*4 {
		t.Errorf("4 ranks in 3 scopes: %v", events)
	}
}

func TestHangIsAborted(t *testing.T) {
	stall := filepath.Join(t.TempDir(), "stall")
	clitest.WriteFile(t, stall, "")
	m := newMachine(t, newest, "REALNCCL_STALL="+stall)
	o := m.busbw("run --local 2x2 --scope global --op all_reduce --sizes 1K,1M --timeout 8s")
	results := clitest.Results(t, o.dir)
	if o.status != 1 || len(results) != 2 || !strings.Contains(results[0].Error, "NCCL call") || results[1].Error != "" {
		t.Fatalf("exit %d, expected only the first size to fail\n%s", o.status, o.all)
	}
	if events := m.traced(); events["abort"] != 2*4 {
		t.Errorf("4 ranks in 2 launches: %v", events)
	}
}

func TestRegistration(t *testing.T) {
	m := newMachine(t, newest)
	for _, r := range m.measure(2, "run --local 1x2 --scope global --op all_reduce --sizes 1M --register local,symmetric") {
		if symmetric := strings.HasPrefix(choiceOf(r).algorithm, "symmetric"); symmetric != (r.Algorithm == "nccl symmetric") {
			t.Errorf("%s: %v", r.Algorithm, choiceOf(r))
		}
	}
}
