package verdict

import (
	"strings"
	"testing"
	"time"

	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestStoredPacketLossIsAWarning(t *testing.T) {
	loss := record.NewIncident(record.PacketLoss, time.Now(), "LOSS", "n2")
	loss.Verb = record.RunVerb
	c := conclusion.Conclusion{Verdict: record.Pass}
	addHistory(&c, []record.Result{loss})
	if c.Verdict != record.Warn || !c.OK() || !strings.Contains(c.Behind, "LOSS") {
		t.Errorf("run: %+v", c)
	}
	loss.Verb = record.PairsVerb
	found := storedPairRecords([]record.Result{loss}).lost
	if len(found) != 1 || found[0].ID != findingid.PacketLoss || found[0].Node != "n2" || found[0].Verdict != record.Warn {
		t.Errorf("pairs: %+v", found)
	}
}
