package measure

import (
	"testing"

	"busbw/coordinator/settings"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestRetestOmitsAFailedVariable(t *testing.T) {
	t.Setenv("NCCL_IB_HCA", "^mlx5")
	t.Setenv("NCCL_IB_TC", "106")
	adapt := withoutFailedVariables(func(command string) string { return settings.Assignments() + command }, []record.Finding{
		{ID: findingid.NCCLConf, Subject: "NCCL_IB_HCA", Verdict: record.Fail},
		{ID: findingid.NCCLConf, Subject: "NCCL_IB_TC", Verdict: record.Pass},
	})
	if got := adapt("busbw accept"); got != "NCCL_IB_TC=106 busbw accept" {
		t.Error(got)
	}
}

func TestLogThatIsUnreadAfterTheLoadDoesNotPass(t *testing.T) {
	before := []record.Finding{{ID: findingid.GPUXid, Verdict: record.Pass}}
	after := []record.Finding{{ID: findingid.GPUXid, Verdict: record.Unknown, State: record.NeedsRoot}}
	if got := addNewFindings(before, after, "after the soak"); len(got) != 1 || got[0].Verdict != record.Unknown {
		t.Errorf("%+v", got)
	}
}
