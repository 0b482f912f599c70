package judge

import (
	"testing"

	"busbw/reports/record"
)

func TestCausesOfMissingGPUDirect(t *testing.T) {
	yes, no, off := new(true), new(false), []string{"mlx5_3"}
	for _, c := range []struct {
		name  string
		facts GPUDirect
		want  string
	}{
		{"nothing is known", GPUDirect{}, "unknown: no evidence"},
		{"no CUDA", GPUDirect{Obstacle: NoCUDA, Why: "E1"}, "unknown: E1, libcuda"},
		{"CUDA failed", GPUDirect{Obstacle: CUDAFailed, Why: "E1"}, "fail: E1, nvidia-smi"},
		{"a closed port", GPUDirect{Obstacle: PortNotOpened, Why: "E1"}, "unknown: E1, port"},
		{"proved", GPUDirect{Proved: yes, How: "dma-buf"}, "pass: dma-buf"},
		{"refused without the module", GPUDirect{Proved: no, Module: no, Why: "E1"}, "fail: E1, modprobe"},
		{"refused with the module", GPUDirect{Proved: no, Module: yes}, "fail: memory_peers"},
		{"in use without the module", GPUDirect{Used: true, Module: no}, "pass: GDRDMA"},
		{"no module", GPUDirect{Module: no, Registered: no}, "unknown: dma-buf, !modprobe"},
		{"staged without the module", GPUDirect{Module: no, Staged: true}, "fail: missing, modprobe, !not reported"},
		{"an unregistered module, and dma-buf is untried", GPUDirect{Module: yes, Registered: no}, "warn: OFED"},
		{"NCCL does not report dma-buf", GPUDirect{Module: no, NCCL: "2.23.4"}, "fail: not reported"},
		{"neither module nor dma-buf", GPUDirect{Module: no, DMABuf: no, NCCL: "2.23.4"}, "fail: missing, !not reported"},
		{"disabled without the module", GPUDirect{Module: no, Disabled: off, NCCL: "2.22.3"}, "fail: missing, !not reported"},
		{"an unregistered module", GPUDirect{Module: yes, Registered: no, DMABuf: no}, "fail: OFED"},
		{"staged with a working module", GPUDirect{Module: yes, Registered: yes, Staged: true}, "warn"},
		{"an old NCCL misses the module", GPUDirect{Module: yes, Disabled: off, NCCL: "2.22.3"}, "fail: mismatch, 2.22.3"},
		{"a newer one does not", GPUDirect{Module: yes, Disabled: off, NCCL: "2.23.4"}, "fail: mlx5_3, nvidia_peermem is loaded"},
		{"the module is unknown", GPUDirect{Disabled: off, NCCL: "2.22.3"}, "fail: mlx5_3, lsmod"},
		{"too far", GPUDirect{Module: yes, Disabled: off, TooFar: true, NCCL: "2.22.3"}, "fail: mlx5_3, NCCL_NET_GDR_LEVEL"},
		{"a loaded module is not proof", GPUDirect{Module: yes, NCCL: "2.22.3"}, "unknown: loaded"},
		{"nor a registered one", GPUDirect{Module: yes, Registered: yes}, "unknown: peer memory"},
		{"nor dma-buf", GPUDirect{DMABuf: yes}, "unknown: dma-buf"},
	} {
		checkRules(t, "gpudirect", []ruleCase{{c.name, GPUDirectRDMA(c.facts), c.want}})
	}
	all := GPUDirectRDMA(GPUDirect{Node: "a", Subject: "port", Module: yes, Registered: no, DMABuf: yes, NCCL: "2.23.4", Disabled: off})
	expectPart(t, all, "a", "port", record.Device{})
	expectEvidence(t, all, "=loaded", "=not registered", "=exported", "2.23.4", "mlx5_3")
	expectEvidence(t, GPUDirectRDMA(GPUDirect{Obstacle: CUDAFailed, Why: "E1"}), "E1")
}
