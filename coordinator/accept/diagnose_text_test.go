package accept

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestEachCauseNamesItsPart(t *testing.T) {
	seen := map[string]bool{}
	for c, part := range map[reason]string{
		unknownCause: UnknownCause, gpuDirectPath: "GPUDirect", slotLimits: "Gen5 x8", slotAndMore: "Gen5 x8", slotDegraded: "mlx5_0",
		slotByRate: "Gen4 x8", tuning: "ACS", insideNode: "device", gpuLinks: "GPU links", noNVLink: "NVLink", missingNVLS: "NVLS",
		ncclOrFabric: "fabric", portRate: "rate", cableWithErrors: "errors", cableWithLatency: "latency", cableByLoopback: "loopback",
		receivingSide: "receiving", sendingSide: "sending", halfWidth: "half", quarterWidth: "quarter", oneMachine: "one machine",
		tcpInsteadOfRDMA: "TCP", everySlot: "Gen4 x8", halfRateOnAll: "half", commonToAll: "all nodes", ringsAmongNVLS: "NVLS",
	} {
		d := diagnosis{cause: c, gbps: 110 * gbit, healthyGBps: 400 * gbit, check: new(gen5SlotOf(nicOf(0), 8)),
			collective: &slowCollective{cause: c},
			test:       &judgedDevice{finding: record.Finding{Remedy: "the test's"}}}
		if c == tuning {
			d.check.ID = findingid.PCIeACS
		}
		text, remedy := d.text()
		if !strings.Contains(text, part) || remedy == "" || seen[text] {
			t.Errorf("cause %d: %q with the remedy %q, expected a text of its own about %q", c, text, remedy, part)
		}
		seen[text] = true
		rates := map[reason][]float64{slotLimits: {224}, slotAndMore: {224, 110}, slotByRate: {110}, everySlot: {110}}
		expectThat(t, text, fmt.Sprint(rates[c]), statedNumbers(text))
		d.check.Remedy = "the check's"
		if _, remedy = d.text(); (remedy == d.check.Remedy) != (c == tuning || c == portRate) {
			t.Errorf("cause %d has the remedy %q", c, remedy)
		}
	}
	for id, part := range map[string]string{findingid.NUMA: "NUMA", findingid.GPUNICDistance: "GPU", findingid.PCIeShared: "shared",
		findingid.PCIeTransfers: "payload", findingid.PCIeIOMMU: "IOMMU"} {
		expectThat(t, id, "true", strings.Contains(findingid.Of(id).Nature.Tuning, part))
	}
}

func TestRemedyOfAGuessedSlot(t *testing.T) {
	remedy := func(d diagnosis) string {
		d.cause = slotByRate
		_, text := d.text()
		return text
	}
	port, slow := new(culpritAt14(pairs.Port, "a")), &judgedDevice{gbps: 14, finding: failureAt("a", findingid.NICLoopback)}
	swap := slowDeviceRemedy(conclusion.PeerSettings{})
	expectThat(t, "only a device that is slow by itself is swapped", "true true false", remedy(diagnosis{}) == swap,
		remedy(diagnosis{culprit: port, test: slow}) == swap, remedy(diagnosis{culprit: port}) == swap)
	expectThat(t, "all devices are slow", "[16]", statedNumbers(remedy(diagnosis{slowAlike: 16})))
}

// The part reaches 112 of 448 Gb/s. The other evidence is numbered: 1 is the culprit's, 2 the loopback's, and 3 to 6 the check's.
func TestEvidenceOfADiagnosis(t *testing.T) {
	slow := &judgedDevice{gbps: 14, finding: record.Finding{Verdict: record.Fail, Got: "2"}}
	fast := &judgedDevice{gbps: 49, finding: record.Finding{Verdict: record.Pass}}
	check := &record.Finding{Got: "3", Want: "4", Evidence: []record.Evidence{{Value: "5"}, {Value: "6"}}}
	late := &pairs.Culprit{Latency: pairs.Late}
	expect := func(rule string, d diagnosis, want string) { // the numbers in each reason, and in each cause that is ruled out
		t.Helper()
		d.rule, d.gbps, d.healthyGBps = cmp.Or(d.rule, slowPort), 112*gbit, 448*gbit
		d.culprit = cmp.Or(d.culprit, &pairs.Culprit{GBps: 14, Why: []string{"1"}})
		r := d.record(new(problem))
		var got []any
		for _, text := range r.Because {
			got = append(got, statedNumbers(text))
		}
		for _, text := range r.Not {
			got = append(got, "not", statedNumbers(text))
		}
		expectThat(t, rule, want, got...)
	}
	expect("only the rate", diagnosis{culprit: late}, "[112 448]")
	expect("a steady rate", diagnosis{culprit: &pairs.Culprit{Steady: true}}, "[112 448] []")
	expect("slow in loopback", diagnosis{test: slow}, "[112 448] [2] not []")
	expect("fast in loopback", diagnosis{test: fast}, "[112 448] not [392]")
	expect("a slot", diagnosis{cause: slotLimits, check: check}, "[112 448] [3 4 5] not []")
	expect("a guessed slot", diagnosis{cause: slotByRate}, "[112 448] not []")
	expect("errors", diagnosis{cause: cableWithErrors}, "[112 448]")
	expect("errors and latency", diagnosis{cause: cableWithErrors, culprit: late}, "[112 448] []")
	expect("GPUDirect", diagnosis{cause: gpuDirectPath, test: slow, hostGBps: 48}, "[112 448] not [384]")
	expect("within 15 % of host memory", diagnosis{hostGBps: 16}, "[112 448] not [128]")
	expect("slower still in host memory", diagnosis{hostGBps: 0.5}, "[112 448] not [4]")
	expect("faster in host memory", diagnosis{hostGBps: 17}, "[112 448]")
	expect("every pair", diagnosis{rule: allAlike}, "[1] not []")
	expect("a device", diagnosis{rule: slowDevice, test: slow, hostGBps: 16}, "[2] not []")
	expect("NVLink", diagnosis{rule: nvlinkUnused, cause: noNVLink, overrides: []string{"7"}}, "[14 56 4] [7] not []")
	expect("rings", *(&slowCollective{cause: missingNVLS, gbps: 370, ringGBps: 360}).diagnosis(), "[370 360] []")
	expect("rings without an all_gather", *(&slowCollective{cause: missingNVLS, gbps: 370}).diagnosis(), "[]")
	expect("blocks", *(&slowCollective{cause: ncclOrFabric, blocks: 8}).diagnosis(), "[8]")

	c := pairs.Culprit{Why: []string{"1"}}
	(&diagnosis{cause: gpuDirectPath, confidence: medium, check: check, hostGBps: 48}).annotate(&c)
	expectValues(t, "true true medium [1 3 4 5 384]", c.Cause == gpuDirectCause, c.Fix == gpuDirectRemedy(conclusion.PeerSettings{}),
		c.CauseConfidence,
		statedNumbers(c.Why...))
}

func TestPartOfADiagnosis(t *testing.T) {
	part := func(rule string, p *problem) string {
		r := (&diagnosis{rule: rule, culprit: p.culprit, test: new(judgedDevice), cause: noNVLink}).record(p)
		return diagnosedPart(r) + " " + r.Port
	}
	port, device := problemOfCulprit(culpritAt14(pairs.Port, "a", 1)), locatedProblem(failureAt("a", findingid.NICLoopback, nicOf(2)))
	ports := problemOfCulprit(culpritAt14(pairs.Port, "a", 1, 2))
	expectValues(t, "a rail 1 mlx5_1:1", part(slowPort, port))
	expectValues(t, ports.culprit.Subject(), part(slowPort, ports))
	expectValues(t, "z rail 1", part(slowPort, problemOfCulprit(culpritAt14(pairs.Port, "z", 1))))
	expectValues(t, "a mlx5_2 a NVLink", part(slowDevice, device), part(nvlinkUnused, device))

	var b strings.Builder
	err := WriteDiagnoses(&b, []record.Diagnosis{{Node: "1", Subject: "2", Cause: "3", Sure: "4", Because: []string{"5"},
		Not: []string{"6"}, Do: "7"}})
	expectThat(t, "every field is printed", "[1 2 3 4 5 6 7] <nil>", statedNumbers(b.String()), err)
}

func TestASlowDeviceSuspectsOnlyAnIOMMUThatMayBeOn(t *testing.T) {
	for _, check := range []record.Verdict{record.Pass, record.Unknown, record.Warn} {
		in := &Input{Results: loopbacksAt(50, 11, 48, 48, 48)}
		in.Findings = []record.Finding{{ID: findingid.PCIeIOMMU, Node: in.Results[0].Hosts[0], Verdict: check},
			{ID: findingid.PCIeIOMMU, Node: "another", Verdict: record.Warn}}
		slow := &in.index().devices[0]
		for _, slowAlike := range []int{0, 4} {
			_, remedy := in.diagnoseDevice(slow, nil, slowAlike).text()
			if strings.Contains(remedy+slow.finding.Remedy, "IOMMU") != (check != record.Pass) {
				t.Errorf("the check is %s: %q and %q", check, remedy, slow.finding.Remedy)
			}
		}
	}
}
