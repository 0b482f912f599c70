package nodetest

import (
	"slices"
	"strings"
	"testing"
)

// The fake NCCL needs no ports, like a real one with a plugin or a setting that busbw lacks.
func TestBarriersOfNCCLFallBackToTCP(t *testing.T) {
	machines := []*Machine{New(&hgxH100, 1), New(&hgxH100, 2)}
	for i, m := range machines {
		onEveryPort(map[string]string{"pkeys/1": "0x0012"})(m, i+1) // limited members do not reach each other
	}
	join := start(t, machines...)
	reasons := map[string]string{"NCCL_IB_PKEY=0": "", "NCCL_IB_PKEY=1": "acknowledged", "NCCL_IB_PKEY_VALUE=0x13": "not in partition"}
	for env, why := range reasons {
		args := strings.Fields("run --nodes 2 --engine nccl --op all_reduce --scope cross,global --sizes 64K -n 2 -w 0 --no-rotate")
		code, out, errs := outsideWith(t, t.TempDir(), []string{env}, slices.Concat(args, join)...)
		_, reason, fellBack := strings.Cut(oneLine(out+errs), "barriers between nodes use TCP")
		if code != 0 || fellBack != (why != "") || !strings.Contains(reason, why) {
			t.Errorf("%s: exit %d; want 0, and %q as the reason for TCP\n%s%s", env, code, why, out, errs)
		}
	}
}

func TestCheckReadsTheEnvironmentOfJobs(t *testing.T) {
	m := New(&l40s, 1)
	onlyIPv6(m, 1)
	m.Put("etc/nccl.conf", "NCCL_IB_ADDR_FAMILY=AF_INET")
	dir := install(t, m)
	for env, warns := range map[string]bool{"NCCL_DEBUG=WARN": true, "NCCL_IB_ADDR_FAMILY=AF_INET6": false} {
		cmd := Command(dir, m, built+"/busbw", "check")
		cmd.Env = append(cmd.Env, env)
		out, err := cmd.CombinedOutput()
		if err != nil || strings.Contains(oneLine(string(out)), "NCCL selects index 0") != warns {
			t.Errorf("%s: %v; want a warning: %t\n%s", env, err, warns, out)
		}
	}
}
