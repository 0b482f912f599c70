package judge

import (
	"testing"

	"busbw/reports/record"
)

func TestFaultsAndRequestsOfTheDriver(t *testing.T) {
	of := func(g record.GPU) []record.Finding { return GPUFaults([]record.GPU{{}, g}, "", "a") }
	for action, want := range map[record.Recovery]string{
		"none": "", "reset": "fail: reset the GPU", "drain_and_reset": "fail: reset the GPU", "bus_reset": "fail: reset the GPU",
		"reboot": "fail: reboot it", "system_reboot": "fail: reboot it", "drain_p2p": "warn: drain p2p", "recover_imex_domain": "warn",
	} {
		checkRules(t, "gpu-recovery", []ruleCase{{string(action), of(record.GPU{Recovery: action}), want}})
	}
	checkRules(t, "gpu-driver", []ruleCase{
		{"another library", of(record.GPU{Fault: record.DriverMismatch}), "fail: version"},
		{"a reset outweighs a drain", of(record.GPU{Fault: record.ResetRequired, Recovery: "drain_p2p"}), "fail gpu-recovery: reset, !p2p"},
		{"but not a reboot", of(record.GPU{Fault: record.ResetRequired, Recovery: "reboot"}), "fail gpu-recovery: reboot, !reset"},
		{"lost", of(record.GPU{Fault: record.GPULost, Recovery: "reboot", Unreadable: 4}), "fail gpu-recovery | fail gpu-count"},
		{"one unreadable value", of(record.GPU{Unreadable: 1}), "warn: 1"},
		{"two", of(record.GPU{Unreadable: 2}), "fail: 2"},
		{"a failed query", of(record.GPU{Errors: []string{"E1"}}), "unknown: E1"},
	})
	anyGPU := record.Device{Class: record.GPUs}
	expectGPU3(t, of(record.GPU{Index: 3, PCI: "g3", Fault: record.GPULost}), "a")
	expectPart(t, of(record.GPU{Index: 3, Fault: record.GPULost}), "a", "GPU 3", anyGPU)
	expectPart(t, of(record.GPU{Index: 3, Unreadable: 2}), "a", "GPU 3", record.Device{Name: "GPU 3"})
	expectPart(t, of(record.GPU{Index: -1, PCI: "g3", Unreadable: 2}), "a", "GPU g3", record.Device{PCI: "g3"})
	expectPart(t, of(record.GPU{Fault: record.DriverMismatch}), "a", "GPU driver", anyGPU)
	expectEvidence(t, of(record.GPU{Fault: record.GPULost, Errors: []string{"E1"}}), "E1")
}
