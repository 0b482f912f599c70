package accept

import (
	"cmp"
	"fmt"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestCauseOfASlowPort(t *testing.T) {
	type checks = []record.Finding
	check := func(id string) record.Finding { return failureAt("a", id) }
	alone := func(gbps float64, v record.Verdict) *judgedDevice {
		return &judgedDevice{gbps: gbps / 8, finding: record.Finding{Verdict: v}}
	}
	x4, x8, unread := gen5SlotOf(nicOf(0), 4), gen5SlotOf(nicOf(0), 8), check(findingid.PCIeLink)
	numa, errors := check(findingid.NUMA), check(findingid.RDMACounters)
	// shown is the index of the check that shows the cause, or -1.
	expect := func(rule string, d diagnosis, want reason, wantConfidence string, shown int) {
		t.Helper()
		d.healthyGBps, d.culprit = cmp.Or(d.healthyGBps, 400*gbit), &pairs.Culprit{GBps: d.gbps, Want: 45}
		var wantCheck *record.Finding
		if shown >= 0 {
			wantCheck = &d.checks[shown]
		}
		if got, confidence, check := d.causeOfPort(); got != want || confidence != wantConfidence || check != wantCheck {
			t.Errorf("%s: cause %d with %s confidence, by %+v", rule, got, confidence, check)
		}
	}
	for _, id := range []string{findingid.GPUDirect, findingid.PCIeACS, findingid.PCIeIOMMU, findingid.GPUNICDistance} {
		expect("fast in host memory", diagnosis{gbps: 112 * gbit, hostGBps: 45, checks: checks{x4, check(id)}}, gpuDirectPath, high, 1)
	}
	for _, id := range []string{findingid.NUMA, findingid.GPUNICDistance, findingid.PCIeShared, findingid.PCIeACS, findingid.PCIeIOMMU,
		findingid.PCIeTransfers} {
		expect("a setting at 97 %", diagnosis{gbps: 388 * gbit, checks: checks{check(findingid.Governor), check(id)}}, tuning, medium, 1)
	}
	expect("slow in host memory", diagnosis{gbps: 112 * gbit, hostGBps: 44.9, checks: checks{x8, x4}}, slotLimits, high, 1)
	expect("a known slot goes first", diagnosis{gbps: 160 * gbit, checks: checks{unread, x8, unread}}, slotAndMore, medium, 1)
	expect("8 % faster than its idle slot", diagnosis{gbps: 121 * gbit, checks: checks{x4}}, unknownCause, low, -1)
	expect("an unread slot", diagnosis{gbps: 0, checks: checks{errors, unread, unread}}, slotDegraded, medium, 1)
	expect("its warning is not a cause", diagnosis{gbps: 160 * gbit, checks: checks{judgedAs(record.Warn, unread)}}, unknownCause, low, -1)
	expect("a port's state", diagnosis{gbps: 160 * gbit, checks: checks{errors, check(findingid.RDMAPortState)}}, portRate, high, 1)
	expect("errors", diagnosis{gbps: 160 * gbit, checks: checks{numa, errors}}, cableWithErrors, medium, 1)
	expect("a slot's rate", diagnosis{gbps: 112 * gbit}, slotByRate, medium, -1)
	expect("also alone", diagnosis{gbps: 112 * gbit, test: alone(112, record.Warn), checks: checks{numa}}, slotByRate, medium, -1)
	expect("alone in a narrow slot", diagnosis{gbps: 112 * gbit, test: alone(112, record.Fail), checks: checks{x4}}, slotLimits, high, 0)
	expect("alone with a setting", diagnosis{gbps: 160 * gbit, test: alone(160, record.Fail), checks: checks{errors, numa}}, tuning, medium, 1)
	expect("a fast loopback clears the slot", diagnosis{gbps: 112 * gbit, test: alone(392, record.Pass)}, cableByLoopback, medium, -1)
	expect("2.5 % faster alone", diagnosis{gbps: 128 * gbit, test: alone(131.1, record.Pass)}, unknownCause, low, -1)
	expect("more than that", diagnosis{gbps: 128 * gbit, test: alone(131.3, record.Pass)}, cableByLoopback, medium, -1)
	expect("15 % faster, but slow alone", diagnosis{gbps: 128 * gbit, test: alone(147.2, record.Fail)}, insideNode, medium, -1)
	expect("more than that is a second fault", diagnosis{gbps: 128 * gbit, test: alone(147.3, record.Fail)}, unknownCause, low, -1)
	expect("in host memory 5 % faster", diagnosis{gbps: 344 * gbit, healthyGBps: 360 * gbit, hostGBps: 45.2}, unknownCause, low, -1)
	expect("and more", diagnosis{gbps: 344 * gbit, healthyGBps: 360 * gbit, hostGBps: 45.3}, gpuDirectPath, high, -1)
	for share, want := range map[float64]reason{0.21: quarterWidth, 0.29: quarterWidth, 0.42: halfWidth, 0.6: halfWidth} {
		expect("lanes are down", diagnosis{gbps: 32 * gbit * share, healthyGBps: 32 * gbit}, want, low, -1)
	}
}

func TestCauseOfAllPairs(t *testing.T) {
	shared := &pairs.Culprit{OneMachine: true, Want: 0.5}
	for rule, c := range map[string]struct {
		evidence   diagnosis
		cause      reason
		confidence string
	}{
		"fast in host memory":   {diagnosis{hostGBps: 0.5, culprit: shared}, gpuDirectPath, high},
		"one machine":           {diagnosis{culprit: shared, overTCP: limitForRDMA}, oneMachine, low},
		"TCP with a profile":    {diagnosis{gbps: 223 * gbit, overTCP: limitForRDMA}, tcpInsteadOfRDMA, high},
		"TCP with a flag":       {diagnosis{gbps: 223 * gbit, overTCP: doubtfulLimit}, tcpInsteadOfRDMA, low},
		"management network":    {diagnosis{gbps: gbit, overTCP: doubtfulLimit, fasterInterface: "--iface ib0"}, slowerInterface, medium},
		"a slot's rate":         {diagnosis{gbps: 223 * gbit}, everySlot, medium},
		"42 % of the line rate": {diagnosis{gbps: 168 * gbit}, commonToAll, low},
		"just above":            {diagnosis{gbps: 168.1 * gbit}, halfRateOnAll, low},
		"just below 60 %":       {diagnosis{gbps: 239.9 * gbit}, halfRateOnAll, low},
		"60 %":                  {diagnosis{gbps: 240 * gbit}, commonToAll, low},
	} {
		d := c.evidence
		d.healthyGBps, d.lineGBps, d.culprit = 360*gbit, 400*gbit, cmp.Or(d.culprit, new(pairs.Culprit))
		got, confidence := d.causeOfAllPairs()
		expectThat(t, rule, fmt.Sprint(c.cause, " ", c.confidence), got, confidence)
	}
}

func TestWhichDiagnosisAddsToItsFinding(t *testing.T) {
	adds := func(c reason, confidence string) bool {
		return (&diagnosis{cause: c, confidence: confidence}).addsToFinding()
	}
	expectValues(t, "true false false false", adds(tuning, medium), adds(tuning, low), adds(gpuLinks, high), adds(unknownCause, high))
}
