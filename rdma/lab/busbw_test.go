package lab

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/store"
)

// program makes a directory with busbw itself and a cluster's secret.
func program(t *testing.T) string {
	t.Helper()
	dir := with(t, "busbw")
	if err := os.WriteFile(filepath.Join(dir, "key"), []byte(strings.Repeat("5a", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

// A cluster is busbw workers on machines; machine 1 runs a script besides.
type cluster struct {
	machines, ranks int
	script          string         // runs on machine 1 once its worker is up; $JOIN joins the cluster
	before          map[int]string // shell commands of a machine before its worker starts
	during          map[int]string // beside its worker
	worker          map[int]string // starts a machine's worker, which is %s
}

// start boots the machines. It returns each one's output, and the results that the script wrote to /out, by file
// name.
func (c cluster) start(t *testing.T, dir string) (said []string, kept map[string][]record.Result) {
	t.Helper()
	out := t.TempDir()
	const join = `export JOIN="--secret-file key --join 10.77.0.1 --bind 10.77.0.1:0"; `
	var commands []string
	for i := 1; i <= c.machines; i++ {
		run := fmt.Sprintf("./busbw worker --secret-file key --ranks %d", c.ranks)
		if i > 1 {
			run += " --join 10.77.0.1"
		}
		if c.worker[i] != "" {
			run = fmt.Sprintf(c.worker[i], run)
		}
		cmd := c.before[i] + run + " & W=$!; "
		if c.during[i] != "" {
			cmd += "{ " + c.during[i] + " } & "
		}
		if i == 1 {
			cmd += join + strings.TrimSuffix(c.script, "; ") + fmt.Sprintf("; for i in $(seq 2 %d); do echo | nc -w 3 node$i 7999; done", c.machines)
		} else {
			cmd += "timeout 200 nc -l -p 7999; kill $W"
		}
		commands = append(commands, cmd)
	}
	said, _ = boot(t, c.machines, dir, []string{"OUT=" + out}, commands...)
	files, err := filepath.Glob(filepath.Join(out, "*.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	kept = map[string][]record.Result{}
	for _, f := range files {
		rs, _, err := store.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		kept[strings.TrimSuffix(filepath.Base(f), ".jsonl")] = rs
	}
	return said, kept
}

// busbw measures every operation on several machines, with gossip and queue pairs. Validation passes, and the
// results name the link.
func TestBusbw(t *testing.T) {
	need(t)
	dir := program(t)
	const sweep = "NCCL_IB_TC=41 NCCL_IB_TIMEOUT=18 NCCL_IB_QPS_PER_CONNECTION=2 ./busbw run " +
		"$JOIN --nodes %d --ranks %d --no-rotate -n 1 -w 0 --output /out/%d.jsonl %s; echo STATUS $?; "
	const all = "--op all_reduce,broadcast,reduce,all_gather,reduce_scatter,alltoall,gather,scatter,sendrecv "
	const named = "--op all_reduce,broadcast --algo ring,tree --inplace both --sizes 8,100004 -d int8 -o max --scope global"
	type run struct {
		ranks int
		what  string
		least int      // records
		links []string // scope and link of some
	}
	for machines, runs := range map[int][]run{
		2: {{2, all + "--scope cross,global --inplace both --sizes 200012 -d bfloat16", 26, []string{"cross verbs", "global memory+verbs"}}},
		3: {{1, all + "--scope cross --sizes 40004 -d half", 9, []string{"cross verbs"}}, {2, named, 16, []string{"global memory+verbs"}}},
	} {
		t.Run(fmt.Sprintf("%d machines", machines), func(t *testing.T) {
			script := ""
			for i, r := range runs {
				script += fmt.Sprintf(sweep, machines, r.ranks, i, r.what)
			}
			said, files := cluster{machines: machines, ranks: 2, script: script}.start(t, dir)
			for i, run := range runs {
				kept := files[fmt.Sprint(i)]
				if len(kept) < run.least {
					t.Errorf("%d ranks each: %d records", run.ranks, len(kept))
				}
				links := map[string]int{}
				for _, r := range kept {
					links[r.Scope+" "+r.Link]++
					timed := r.InPlace && (r.Op == "alltoall" || r.Op == "sendrecv") // and not checked
					if timed != (r.Wrong == nil) || !timed && *r.Wrong != 0 || r.Error != "" {
						t.Errorf("%s %s %s %d B: wrong %v, %s", r.Scope, r.Op, r.Algorithm, r.Bytes, r.Wrong, r.Error)
					}
					if v := r.Verbs; v == nil || len(v.Rails) != machines*run.ranks || v.QPs != 2 || v.MTU != 4096 || len(v.Attributes) != 1 ||
						!strings.Contains(v.Attributes[0], "traffic class 41") || !strings.Contains(v.Attributes[0], "timeout 18") || !strings.Contains(v.Rails[0], "10.77.0.1 v2") {
						t.Errorf("%s %s: verbs %+v", r.Op, r.Algorithm, v)
					}
					if len(r.Counters) == 0 {
						t.Errorf("%s %s: no counter moved", r.Op, r.Algorithm)
					}
				}
				for _, want := range run.links {
					if links[want] == 0 {
						t.Errorf("links %v, want %s", links, want)
					}
				}
			}
			if strings.Count(said[0], "STATUS 0") != len(runs) || !strings.Contains(said[0], "link between nodes: RDMA on all nodes: rxe0:1 (GID 1 v2)") {
				t.Error("a run failed, or its header does not name the link")
			}
			if t.Failed() {
				t.Logf("the machines said:\n%s", strings.Join(said, "\n"))
			}
		})
	}
}

// Misconfigured ports and link tests, in consecutive runs on two machines. Each run ends in time, with a message
// that names the cause.
func TestBusbwOddities(t *testing.T) {
	need(t)
	const run = "timeout 90 ./busbw run $JOIN --nodes 2 --scope global --no-rotate -w 1 "
	const ring = run + "--op all_reduce --algo ring "
	const addresses = "ip addr add 10.78.0.%d/24 dev eth0; "
	said, kept := cluster{
		machines: 2, ranks: 1,
		before: map[int]string{1: fmt.Sprintf(addresses, 1), 2: fmt.Sprintf(addresses, 2) + "ip link set eth0 mtu 1500; "},
		script: run + "--op all_reduce,broadcast --algo ring,tree -n 2 --sizes 100K --output /out/mtu.jsonl; echo MTU STATUS $?; " +
			"NCCL_IB_GID_INDEX=9 " + ring + "--sizes 8; echo ROW STATUS $?; " +
			ring + "--rails mlx5_0 --sizes 8; echo RAIL STATUS $?; " +
			"NCCL_IB_DISABLE=1 NCCL_IB_TC=8 " + ring + "-n 2 --sizes 8 --output /out/tcp.jsonl; echo TCP STATUS $?; " +
			"timeout 90 ./busbw link $JOIN --nodes 2 --test write_bw,read_bw,send_bw,write_lat,read_lat,send_lat -s 4K -D 0s -q 2 --output /out/link.jsonl; echo LINK STATUS $?; " +
			"timeout 90 ./busbw link $JOIN --nodes 2 --test write_bw -b -s 64K -n 2 -D 0s --output /out/both.jsonl; echo BOTH STATUS $?; " +
			// the address whose GID the queue pairs use goes away
			"(until [ -s /out/gid.jsonl ]; do usleep 200000; done; ip addr del 10.78.0.1/24 dev eth0) & " +
			"NCCL_IB_ADDR_RANGE=10.78.0.0/16 " + ring + "-n 100 -b 64K -e 128K -f 1 -i 64 --output /out/gid.jsonl; echo GID STATUS $?",
	}.start(t, program(t))
	for _, want := range []string{
		"MTU STATUS 0", "ROW STATUS 1", "rxe0 port 1 has no GID at index 9 (NCCL_IB_GID_INDEX)", "RAIL STATUS 1",
		`"mlx5_0" (--rails, or -d of busbw link) is not an active RDMA port`,
		"TCP STATUS 0", "cannot use RDMA: NCCL_IB_DISABLE is 1", "LINK STATUS 0", "BOTH STATUS 0", "GID STATUS 1", "reported GID_CHANGE", "GID index 2", "is no longer 10.78.0.1",
	} {
		if !strings.Contains(said[0], want) {
			t.Errorf("no %q", want)
		}
	}
	if r := kept["mtu"]; len(r) != 4 || r[0].Verbs == nil || r[0].Verbs.MTU != 1024 || *r[0].Wrong != 0 ||
		!strings.Contains(strings.Join(r[0].Notes, ";"), "MTUs differ: 1024 on node 1 (node2), 4096 on node 0 (node1)") {
		t.Errorf("ports of MTU 4096 and 1024: %+v", r)
	}
	if r := kept["tcp"]; len(r) != 1 || r[0].Link != "tcp" || !strings.Contains(strings.Join(r[0].Notes, ";"), "not RDMA: node 0 (node1) cannot use RDMA: NCCL_IB_DISABLE is 1") {
		t.Errorf("RDMA disabled: %+v", r)
	}
	if r := kept["gid"]; len(r) == 0 || *r[0].Wrong != 0 || !strings.Contains(r[0].Verbs.Rails[0], "10.78.0.1 v2") {
		t.Errorf("before the address went: %d results", len(r))
	}
	if r := kept["link"]; len(r) != 6 || r[0].Op != "write_bw" || r[0].Verbs.QPs != 2 || len(r[0].Seconds) < 1 || r[5].Op != "send_lat" || len(r[5].Seconds) < 8 {
		t.Errorf("link tests: %+v", r)
	}
	if r := kept["both"]; len(r) != 1 || len(r[0].Seconds) < 1 || !strings.Contains(strings.Join(r[0].Notes, ";"), "both directions at once") {
		t.Errorf("link -b: %+v", r)
	}
	if t.Failed() {
		t.Logf("the machines said:\n%s", strings.Join(said, "\n"))
	}
}

// A fault in the middle of a run ends it in time and with the cause. Earlier results are kept.
func TestBusbwFaults(t *testing.T) {
	need(t)
	dir := program(t)
	const run = "timeout 100 ./busbw run $JOIN --nodes 2 --op all_reduce --algo ring --scope global --no-rotate -w 1 -n 30 --output /out/%s.jsonl "
	long := func(name string) string {
		return fmt.Sprintf(run+"-b 64K -e 128K -f 1 -i 64; echo %s STATUS $?; ", name, name)
	}
	// The other worker notices the end only when the coordinator times out.
	again := func(name string) string {
		return fmt.Sprintf("while :; do { %s} >log 2>&1; grep -q 'busy with' log || break; sleep 1; done; cat log; ", long(name))
	}
	begun := func(name string) string {
		return fmt.Sprintf("until [ -s /out/%s.jsonl ]; do usleep 200000; done; sleep 1; ", name)
	}
	for _, tc := range []struct {
		name string
		c    cluster
		want []string // each may have alternatives
		kept []string
	}{
		{"gone", cluster{
			script: long("down") + "ip link set eth0 up; " + again("killed") + long("off"),
			during: map[int]string{1: begun("down") + "ip link set eth0 down;",
				2: begun("killed") + "for p in /proc/[0-9]*; do grep -q runner $p/cmdline && kill -9 ${p#/proc/}; done; " + begun("off") + "poweroff -f;"},
		}, []string{"node 0 (node1)", "rxe0 port 1 reported PORT_ERR: the link went down", "down STATUS 1", "node 1 (node2): its runner was killed by signal 9",
			"killed STATUS 1", "node 1 (node2): no heartbeat|transport retry counter exceeded|ended the connection", "off STATUS 1"}, []string{"down", "killed", "off"}},
		{"less than all", cluster{
			script: fmt.Sprintf(run, "locked") + "--sizes 8,8M; echo locked STATUS $?; touch /out/next; sleep 2; " +
				fmt.Sprintf(run, "none") + "--sizes 8; echo none STATUS $?; timeout 60 ./busbw link $JOIN --nodes 2; echo link STATUS $?",
			before: map[int]string{2: "echo root:x:0:0::/:/bin/sh > /etc/passwd; echo u:x:99:99::/tmp:/bin/sh >> /etc/passwd; chown 99 key; chmod 666 /dev/infiniband/*; "},
			worker: map[int]string{2: "(ulimit -l 9000; exec su -s /bin/sh u -c 'cd /lab; exec %s')"},
			during: map[int]string{2: "until [ -e /out/next ]; do usleep 200000; done; rdma link delete rxe0;"},
		}, []string{
			"16.0 MiB of locked memory", "this process may lock 9216000 bytes", "LimitMEMLOCK=infinity", "locked STATUS 1",
			"link between nodes: tcp (node 1 (node2) cannot use RDMA: it has no RDMA device)", "none STATUS 0",
			"link tests need an active RDMA port on every member, but 1 of 2 have none", "link STATUS 1",
		}, []string{"locked", "none"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.c.machines, tc.c.ranks = 2, 1
			said, kept := tc.c.start(t, dir)
			for _, want := range tc.want {
				found := false
				for w := range strings.SplitSeq(want, "|") {
					found = found || strings.Contains(said[0], w)
				}
				if !found {
					t.Errorf("no %q", want)
				}
			}
			for _, name := range tc.kept {
				if r := kept[name]; len(r) == 0 || len(r[0].Seconds) == 0 || *r[0].Wrong != 0 {
					t.Errorf("%s: nothing was kept: %+v", name, r)
				}
			}
			if t.Failed() {
				t.Logf("the machines said:\n%s", strings.Join(said, "\n"))
			}
		})
	}
}
