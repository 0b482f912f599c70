package imports

import "testing"

func TestOnlyKernelMessagesAreSkipped(t *testing.T) {
	for line, want := range map[string]bool{
		"[   12.345678] device veth1 entered promiscuous mode":                       true,
		"[123456.345678] nfs: server store1 OK":                                      true,
		"[Mon Nov 30 10:00:00 2026] IPv6: eth0: link becomes ready":                  true,
		"Nov 30 10:00:00 gpu01 kernel: cni0: port 1(veth1) entered forwarding state": true,
		"Nov 30 10:00:00 gpu01 kernel: [   12.345678] nfs: server store1 OK":         true,
		"[   12.345678] cloud-init[901]:      1024     256   float     sum      -1":  false,
		"[   12.345678]         1024     256   float     sum      -1":                false,
		"[   12.345678] # Avg bus bandwidth    : 120.3":                              false,
		"[   12.345678] gpu01: Test CUDA failure common.cu:1015 'out of memory'":     false,
		"[Mon Nov 30 10:00:00 2026] gpu01:7:7 [0] NCCL INFO Using network Socket":    false,
		"Nov 30 10:00:00 gpu01 job.sh[901]: Connection refused":                      false,
		"[rank0] Connection refused":                                                 false,
		"[   12.345678] ":                                                            false,
		"[":                                                                          false,
	} {
		if isKernelMessage([]byte(line)) != want {
			t.Errorf("%q: want %v", line, want)
		}
	}
}
