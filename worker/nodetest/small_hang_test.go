package nodetest

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/selftest"
	"busbw/reports/compare"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

const hangTimeout = " --timeout 5s"

// withBlockedPeers returns the user of a container in which NCCL hangs unless NCCL_P2P_DISABLE is 1.
func withBlockedPeers(t *testing.T) user {
	t.Parallel()
	return newUser(t, smallMachine("container", 1, "FAKENCCL_BAD_P2P=1"))
}

func TestSmallHangInRun(t *testing.T) {
	u := withBlockedPeers(t)
	out := u.enter("busbw run --sizes 1K --output r.jsonl"+oneTest+hangTimeout, 1)
	expectAll(t, out, record.SuspectP2P)
	if r := u.results("r.jsonl")[0]; r.ErrorKind != record.ErrorHang || nextCommand(out) == "" || strings.Contains(out, "--resume") {
		t.Fatalf("an error of kind %q, then %q", r.ErrorKind, nextCommand(out))
	}
	u.enter(nextCommand(out), 0)
}

// The sweep has more cases than a launch may lose.
func TestSmallHangInSweep(t *testing.T) {
	u := withBlockedPeers(t)
	out := u.enter("busbw sweep --env NCCL_P2P_DISABLE=1 -e 32K --aa 1 --launches 4 --output s"+oneTest+hangTimeout, 3)
	expectAll(t, out, "advice use "+conclusion.WithoutP2P, conclusion.PeerSettings{}.Repair())
	out += u.enter("busbw results show s", 3)
	if strings.Contains(out, "--resume") || strings.Contains(out, "no effect") {
		t.Error("expected neither --resume nor a setting without effect")
	}
	var got compare.Tuning
	err := json.Unmarshal([]byte(u.enter("busbw results show s --format json 2>/dev/null", 3)), &got)
	if err != nil || !slices.Equal(got.Cures, []int{1}) || got.Settings[1].Inert || got.Settings[1].Launches != 4 {
		t.Errorf("cures %v among %+v: %v", got.Cures, got.Settings, err)
	}
}

func TestSmallHangInSelftest(t *testing.T) {
	u := withBlockedPeers(t)
	expectAll(t, u.enter("busbw selftest -e 8"+hangTimeout, 3), conclusion.PeerSettings{ACSOff: true, IOMMUOff: true}.Repair())
	report := selftest.Report{Outcomes: readSelftest(t, u.dir).outcomes(t)}
	if failed := report.Failures(); len(failed) != 1 || failed[0].Layer != selftest.NCCL || failed[0].Avoid != conclusion.WithoutP2P {
		t.Errorf("expected only NCCL to fail, and the variable to avoid that: %+v", failed)
	}
}
