package lab

import (
	"strings"
	"testing"
)

// Two machines have two RDMA devices each, on separate networks. Each rank has its own device, data stays on its
// rail, and an operation that would cross rails is refused beforehand. Then one rank uses both devices.
func TestRails(t *testing.T) {
	need(t)
	const (
		devices = "rdma link delete rxe0; for n in 1 2; do ip link add mv$n link eth0 type macvlan mode bridge; ip addr add 10.$((77+n)).0.$LAB_id/24 dev mv$n; " +
			"ip link set mv$n mtu 4200 up; rdma link add rxe$n type rxe netdev mv$n; done; " +
			"await 10.78.0.1 10.78.0.2 10.79.0.1 10.79.0.2; "
		run = "timeout 120 ./busbw run $JOIN --nodes 2 --no-rotate -n 1 -w 0 --scope global --sizes 200012 "
	)
	said, files := cluster{machines: 2, ranks: 2, before: map[int]string{1: devices, 2: devices},
		script: run + "--op all_reduce,all_gather,broadcast,alltoall --output /out/rails.jsonl; echo STATUS $?; " + run + "--op gather --output /out/gather.jsonl; echo GATHER $?; " +
			run + "--op all_reduce,broadcast --ranks 1 --rails rxe1+rxe2 --output /out/both.jsonl; ",
	}.start(t, program(t))
	kept := files["rails"]
	if len(kept) != 4 {
		t.Errorf("%d records", len(kept))
	}
	for _, r := range kept {
		if r.Error != "" || r.Wrong == nil || *r.Wrong != 0 || r.Link != "memory+verbs" {
			t.Errorf("%s by %s over %s: wrong %v, %s", r.Op, r.Algorithm, r.Link, r.Wrong, r.Error)
		}
		if r.Verbs == nil || len(r.Verbs.Rails) != 4 {
			t.Errorf("%s: verbs %+v", r.Op, r.Verbs)
			continue
		}
		for i, want := range []string{"10.78.0.1", "10.79.0.1", "10.78.0.2", "10.79.0.2"} {
			if !strings.Contains(r.Verbs.Rails[i], want) {
				t.Errorf("%s: rank %d has %s, want the device at %s", r.Op, i, r.Verbs.Rails[i], want)
			}
		}
	}
	if len(files["both"]) != 2 {
		t.Errorf("%d records of one rank with both devices", len(files["both"]))
	}
	for _, r := range files["both"] {
		if r.Wrong == nil || *r.Wrong != 0 || r.Verbs == nil || !strings.HasPrefix(r.Verbs.Rails[1], "rxe1:1+rxe2:1 ") {
			t.Errorf("%s with both devices: wrong %v, verbs %+v, %s", r.Op, r.Wrong, r.Verbs, r.Error)
		}
	}
	if !strings.Contains(said[0], "STATUS 0") || strings.Contains(said[0], "GATHER 0") || !strings.Contains(said[0], "are not connected") {
		t.Error("a run failed, or gather was not refused for its reason")
	}
	if t.Failed() {
		t.Logf("the machines said:\n%s", strings.Join(said, "\n"))
	}
}
