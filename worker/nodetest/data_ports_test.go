package nodetest

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Two nodes have four of eight NICs cabled, and storage ports of the same model. They pass if the profile or the job's
// NCCL_IB_HCA says four, and no test uses another port.
func TestFourOfEightCabled(t *testing.T) {
	p := hgxH100
	p.Slots = append(slices.Clone(p.Slots[:8]),
		Slot{"26:01.0", 0, nil, []NIC{{"mlx5_10", "27:00.0", "ibp39s0", ndr}}, false},
		Slot{"a7:01.0", 1, nil, []NIC{{"mlx5_11", "a8:00.0", "ibp168s0", ndr}}, false})
	machines := []*Machine{New(&p, 1), New(&p, 2)}
	for _, m := range machines {
		for i := 0; i < 8; i += 2 {
			takePortDown(m, fmt.Sprint("mlx5_", i))
		}
	}
	takePortDown(machines[0], "mlx5_11")
	join, dir := start(t, machines...), t.TempDir()
	profile := "name: own\nnics: {count: 4, gbps: 400, link: InfiniBand, source: site}\n" + testLimits
	if err := os.WriteFile(dir+"/own.yaml", []byte(profile), 0o600); err != nil {
		t.Fatal(err)
	}
	// A fake port makes up for the pauses between rounds. With rounds of 2 ms, that lifts each of these few ports by another amount.
	flags := strings.Fields("--nodes 2 --profile ./own.yaml --time 30ms --bytes 64K --watch 10ms --memory host")
	a := runAccept(t, dir, append(flags, join...))
	named, tested := 0, map[string]bool{}
	for _, f := range a.findings {
		switch {
		case f.ID == findingid.OtherPorts:
			named++
		case f.ID == findingid.NICLoopback:
			tested[f.Device.Name] = true
		case f.Verdict == record.Fail:
			t.Errorf("%+v", f)
		}
	}
	if a.code != 0 || named != 2 || len(tested) != 4 || tested["mlx5_10"] || t.Failed() {
		t.Errorf("exit %d, other ports named %d times, loopback on %v\n%s", a.code, named, tested, a.output)
	}
	for list, want := range map[string]int{"": 3, "mlx5_1,mlx5_3,mlx5_5,mlx5_7": 0, "^=mlx5_0,mlx5_2,mlx5_4,mlx5_6": 0} {
		args := append(strings.Fields("check --nodes 2 --watch 0"), join...)
		if code, out, _ := outsideWith(t, dir, []string{"NCCL_IB_HCA=" + list}, args...); code != want {
			t.Errorf("NCCL_IB_HCA=%s: exit %d\n%s", list, code, out)
		}
	}
}
