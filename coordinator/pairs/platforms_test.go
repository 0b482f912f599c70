package pairs

import (
	"fmt"
	"testing"
)

// The limits are those of Azure's node health checks.
func TestLimitOfEachGPUModel(t *testing.T) {
	for model, want := range map[string]float64{
		"NVIDIA A100-SXM4-40GB": 235, "NVIDIA A100-SXM4-80GB": 238, "NVIDIA H100 80GB HBM3": 335, "H100 SXM5": 335,
		"NVIDIA H200": 335, "NVIDIA H200, pciBusID": 335,
		"NVIDIA GH200 120GB": 0, "NVIDIA GH200 144G HBM3e": 0,
		"NVIDIA H200 NVL": 0, "NVIDIA H100 NVL": 0, "NVIDIA H100 PCIe": 0, "NVIDIA A100-PCIE-40GB": 0, "": 0,
	} {
		table := tableOf("0>7=200")
		table.Platform, table.Test = PlatformIn([]byte(model)), UnidirectionalCopy
		l := table.GPULimit(nil)
		expectByRule(t, model, fmt.Sprint(want, want), l.GBps, l.BothGBps)
	}
}

func TestWhenAGPULimitApplies(t *testing.T) {
	limit := func(test GPUTest, samples, staged string) float32 {
		table := tableOf(samples)
		table.Platform, table.Test = &Platform{minGBps: 300}, test
		return float32(table.GPULimit(tableOf(staged)).GBps)
	}
	expectByRule(t, "four GPUs up to 45 %", "100", limit(UnidirectionalCopy, "0>3=135", ""))
	expectByRule(t, "one faster copy", "300", limit(UnidirectionalCopy, "0>1=90 0>3=135.1", ""))
	expectByRule(t, "another test", "0", limit(BidirectionalCopy, "0>3=1", ""))
	expectByRule(t, "half of the median without P2P", "15 6",
		limit(BidirectionalCopy, "0>3=1", "0>1=90 0>2=10 0>3=30"), limit(BidirectionalCopy, "0>3=1", "0>1=12"))
	expectByRule(t, "one copy reaches that", "0", limit(BidirectionalCopy, "0>3=1 0>2=6", "0>1=12"))
}
