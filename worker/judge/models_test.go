package judge

import (
	"testing"
)

func TestTraitsOfGPUModels(t *testing.T) {
	type traits struct{ module, bridge, c2c, noGPUDirect bool }
	for name, want := range map[string]traits{
		"NVIDIA H100 80GB HBM3":   {module: true},
		"NVIDIA A800-SXM4-80GB":   {module: true},
		"NVIDIA GB200 NVL":        {module: true, c2c: true},
		"NVIDIA H100 PCIe":        {bridge: true},
		"Tesla V100-PCIE-32GB":    {bridge: true},
		"NVIDIA H200 NVL":         {bridge: true},
		"NVIDIA A40":              {bridge: true},
		"NVIDIA GeForce RTX 3090": {bridge: true, noGPUDirect: true},
		"NVIDIA TITAN V":          {noGPUDirect: true},
		"NVIDIA GB10":             {c2c: true, noGPUDirect: true},
		"Device 0x2342":           {c2c: true},
		"NVIDIA GB100":            {},
		"NVIDIA L40S":             {},
	} {
		if got := (traits{isSXM(name), UsesNVLinkBridge(name), PCI{Kind: GPU, Name: name}.OnC2C(), LacksGPUDirect(name)}); got != want {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}
