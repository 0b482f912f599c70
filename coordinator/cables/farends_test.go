package cables

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"busbw/reports/record"
	"busbw/worker/judge"
)

// The texts below have the form of infiniband-diags 44, with which rdma/ibsimtest tests the same.

// subnetText returns the discovery of subnet n. Leaf n (LID 20) has the adapters n1, n2 and n3 on its ports 1 to 3,
// and port 33 goes to a spine (LID 30), which has adapter n4. Their descriptions name no node.
func subnetText(n int) string {
	text := fmt.Sprintf("switchguid=0xa%[1]d(b%[1]d)\nSwitch\t64 \"S-00000000000000a%[1]d\"\t\t# \"MF0;leaf%[1]d:MQM9700/U1\" lid 20 lmc 0\n"+
		"[33]\t\"S-00000000000000c%[1]d\"[7]\t\t# \"MF0;spine%[1]d:MQM9700/U1\" lid 30 4xNDR\n\n"+
		"switchguid=0xc%[1]d(c%[1]d)\nSwitch\t64 \"S-00000000000000c%[1]d\"\t\t# \"MF0;spine%[1]d:MQM9700/U1\" lid 30 lmc 0\n"+
		"[7]\t\"S-00000000000000a%[1]d\"[33]\t\t# \"MF0;leaf%[1]d:MQM9700/U1\" lid 20 4xNDR\n\n", n)
	for port := 1; port <= 4; port++ {
		far := fmt.Sprintf("\"S-00000000000000a%[1]d\"[%[2]d]\t\t# lid %[2]d lmc 0 \"MF0;leaf%[1]d:MQM9700/U1\" lid 20", n, port)
		if port == 4 {
			far = fmt.Sprintf("\"S-00000000000000c%[1]d\"[1]\t\t# lid 4 lmc 0 \"MF0;spine%[1]d:MQM9700/U1\" lid 30", n)
		}
		text += fmt.Sprintf("Ca\t1 \"H-00000000000000%[1]d%[2]d\"\t\t# \"localhost HCA-1\"\n[1](%[1]d%[2]d) \t%[3]s 4xNDR\n\n", n, port, far)
	}
	return text
}

// prints returns a script that prints a text.
func prints(text string) string { return "cat <<'END'\n" + text + "\nEND\n" }

// sweep returns a script that prints rows such as "b1 port 2: [LinkDownedCounter == 1]", after so many failed queries.
func sweep(failures int, rows ...string) string {
	text := ""
	for _, row := range rows {
		text += "   GUID 0x" + row + "\n"
	}
	text += "\n## Summary: 2 nodes checked, 1 bad nodes found\n" +
		"##          128 ports checked, 1 ports have errors beyond threshold\n## Thresholds: \n"
	if failures > 0 {
		text += fmt.Sprintf("##          %d PMA query failures\n", failures)
	}
	return prints(text+"## Suppressed:") + fmt.Sprint("exit ", min(1, len(rows)))
}

func silentLID(lid int) string {
	return fmt.Sprintf("echo 'ibwarn: [17392] print_errors: IB_GSI_PORT_COUNTERS query failed on a switch, Lid %d port 255' >&2\n", lid)
}

func refuses(guid string) string { return "[ $7 = 0x" + guid + " ] && exit 255\n" }

// fakeTools are scripts in the PATH that log their arguments.
type fakeTools struct {
	t   *testing.T
	dir string
}

func newFakeTools(t *testing.T) fakeTools {
	f := fakeTools{t, t.TempDir()}
	t.Setenv("PATH", f.dir)
	return f
}

// set replaces a tool. An empty script leaves it as it is.
func (f fakeTools) set(tool, script string) {
	if script == "" {
		return
	}
	text := fmt.Sprintf("#!/bin/sh\nPATH=/usr/bin:/bin\necho %s \"$@\" >>%s/log\n%s\n", tool, f.dir, script)
	if err := os.WriteFile(filepath.Join(f.dir, tool), []byte(text), 0o755); err != nil {
		f.t.Fatal(err)
	}
}

func testedPort(node string, guid int) record.TestedPort {
	nic := record.NIC{Name: "mlx5_2", GUID: fmt.Sprintf("0000:0000:0000:00%d", guid), Layer: "InfiniBand"}
	return record.TestedPort{Node: node, Device: record.Device{Name: nic.Name, Port: 1}, NIC: nic}
}

func noNodes() []record.Topology { return nil }

func TestSwitchCounters(t *testing.T) {
	const old, flap, errs = "b1 port 1: [PortRcvErrors == 900]", "b1 port 1: [LinkDownedCounter == 1]", "b1 port 1: [PortRcvErrors == %d]"
	discovery, quiet := prints(subnetText(1)), sweep(0)
	for name, c := range map[string]struct {
		discovery, before, after string
		want                     string // verdict and node of each finding
		examined                 int
	}{
		"quiet":      {discovery, quiet, quiet, "", 3},
		"old errors": {discovery, sweep(0, old), sweep(0, old), "", 3},
		"a flap":     {discovery, quiet, sweep(0, flap), "fail a", 3},
		// 400 Gb/s for 100 s have 40 errors at a rate of 1e-12.
		"within the tolerance": {discovery, sweep(0, old), sweep(0, fmt.Sprintf(errs, 940)), "warn a", 3},
		"beyond it":            {discovery, sweep(0, old), sweep(0, fmt.Sprintf(errs, 945)), "fail a", 3},
		"symbol errors":        {discovery, quiet, sweep(0, "b1 port 1: [SymbolErrorCounter == 60000 (58.594K)]"), "fail a", 3},
		"congestion":           {discovery, quiet, sweep(0, "b1 port 1: [PortXmitDiscards == 9] [PortXmitWait == 5]"), "", 3},
		"another user's cable": {discovery, quiet, sweep(0, "b1 port ALL: [PortRcvErrors == 999]", "b1 port 3: [PortRcvErrors == 999]"), "", 3},
		"an uplink":            {discovery, quiet, sweep(0, "c1 port 7: [LinkDownedCounter == 1]"), "warn", 3},
		"a node that is gone":  {discovery, quiet, sweep(0, "b1 port 2: [LinkDownedCounter == 1]"), "warn gone", 3},
		"cleared":              {discovery, sweep(0, old), quiet, "", 2},
		"cleared, then risen":  {discovery, sweep(0, old), sweep(0, fmt.Sprintf(errs, 500)), "fail a", 2},
		"saturated":            {discovery, sweep(0, fmt.Sprintf(errs, 65535)), sweep(0, fmt.Sprintf(errs, 65535)), "unknown a", 2},

		"its switch was silent":       {discovery, silentLID(20) + sweep(1), sweep(0, flap), "warn a", 1},
		"another switch was silent":   {discovery, silentLID(30) + sweep(1), sweep(0, flap), "fail a", 2},
		"an unknown one was silent":   {discovery, silentLID(30) + sweep(2), sweep(0, flap), "warn a", 0},
		"its switch is silent after":  {discovery, quiet, silentLID(20) + sweep(1), "", 1},
		"another switch refuses":      {discovery, refuses("c1") + quiet, refuses("c1") + sweep(0, flap), "fail a", 2},
		"its switch refuses":          {discovery, quiet, refuses("b1") + sweep(0, flap), "", 1},
		"no tools":                    {"", "", "", "", 0},
		"no ibqueryerrors":            {discovery, "", "", "", 0},
		"no device":                   {"echo \"can't open UMAD port\" >&2; exit 255", quiet, quiet, "", 0},
		"no switch":                   {prints("Ca\t1 \"H-0000000000000011\"\t\t# \"a mlx5_0\""), quiet, quiet, "", 0},
		"no subnet manager":           {discovery, "echo Query SA failed >&2", sweep(0, flap), "", 0},
		"the second reading fails":    {discovery, quiet, "exit 255", "", 0},
		"the second one is cut off":   {discovery, quiet, prints("   GUID 0x" + flap), "", 0},
		"the output does not end":     {"exec cat /dev/zero", quiet, quiet, "", 0},
		"the second one has no ports": {discovery, quiet, prints("## Summary: 0 nodes checked\n## 0 ports checked"), "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			tools, e := newFakeTools(t), &FarEnds{AskSwitches: true, Root: fstest.MapFS{}, Notes: t.Output(), Judge: judge.SwitchPort}
			tools.set("ibnetdiscover", c.discovery)
			tools.set("ibqueryerrors", c.before)
			e.Begin(t.Context(), noNodes)
			tools.set("ibqueryerrors", c.after)
			for guid, r := range e.before {
				e.before[guid] = reading{r.Sweep, r.at.Add(-100 * time.Second)}
			}
			ports := []record.TestedPort{testedPort("a", 11), testedPort("gone", 12), testedPort("b", 14)}
			ports[1].Silent = true
			found, count := e.End(t.Context(), ports)
			var got []string
			for _, f := range found {
				got = append(got, strings.TrimSpace(string(f.Verdict)+" "+f.Node))
				if f.Node != "" && f.Device != ports[0].Device {
					t.Errorf("the device is %+v", f.Device)
				}
			}
			if strings.Join(got, ", ") != c.want || count.Examined != c.examined || count.Total != 3 || (count.Why == nil) != (c.examined == 3) {
				t.Errorf("got %q and %+v, want %q and %d ports: %+v", got, count, c.want, c.examined, found)
			}
		})
	}
}

func TestEachSubnetIsReadOnce(t *testing.T) {
	root := fstest.MapFS{}
	add := func(name, guid, state, layer string) {
		for file, text := range map[string]string{"node_guid": "0000:0000:0000:00" + guid, "ports/1/state": state, "ports/1/link_layer": layer} {
			root["sys/class/infiniband/"+name+"/"+file] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
	}
	add("mlx5_0", "91", "4: ACTIVE", "InfiniBand") // manages NVSwitches
	root["sys/class/infiniband/mlx5_0/hca_type"] = &fstest.MapFile{Data: []byte("MT4129\n")}
	root["sys/class/infiniband/mlx5_0/device/vpd"] = &fstest.MapFile{Data: []byte("SMDL=SW_MNG")}
	add("mlx5_1", "11", "4: ACTIVE", "InfiniBand")
	add("mlx5_2", "21", "4: ACTIVE", "InfiniBand")
	add("mlx5_3", "31", "4: ACTIVE", "InfiniBand") // storage
	add("mlx5_4", "12", "4: ACTIVE", "InfiniBand")
	add("mlx5_5", "92", "1: DOWN", "InfiniBand")
	add("mlx5_6", "93", "4: ACTIVE", "Ethernet")

	tools, e := newFakeTools(t), &FarEnds{AskSwitches: true, Root: root, Notes: t.Output(), Judge: judge.SwitchPort}
	script := "echo $4 >cache; case $4 in\n"
	for n := 1; n <= 3; n++ {
		script += fmt.Sprintf("mlx5_%d) %s;;\n", n, prints(subnetText(n)))
	}
	tools.set("ibnetdiscover", script+"esac")
	const ownCache = "[ $(cat cache) = $9 ] || exit 255\n"
	tools.set("ibqueryerrors", ownCache+sweep(0))
	e.Begin(t.Context(), noNodes)
	tools.set("ibqueryerrors", ownCache+sweep(0, "b2 port 3: [LinkDownedCounter == 1]"))
	roce := testedPort("a", 94)
	roce.NIC.Layer = "Ethernet"
	found, count := e.End(t.Context(), []record.TestedPort{testedPort("a", 13), testedPort("b", 23), testedPort("c", 43), roce})
	if len(found) != 1 || found[0].Node != "b" || count.Examined != 2 || count.Total != 4 || len(count.Why) != 2 {
		t.Errorf("got %+v and %+v", found, count)
	}
	var want []string
	for n, readings := range map[int]int{1: 2, 2: 2, 3: 1} {
		const read = "ibqueryerrors --load-cache cache --switch --threshold-file /dev/null -G 0x%s%d -C mlx5_%[2]d -P 1"
		want = append(want, fmt.Sprintf("ibnetdiscover --cache cache -C mlx5_%d -P 1", n))
		want = append(want, slices.Repeat([]string{fmt.Sprintf(read, "b", n), fmt.Sprintf(read, "c", n)}, readings)...)
	}
	if got := tools.calls(); !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		t.Errorf("ran %q\nwant %q", got, want)
	}
}

func (f fakeTools) calls() []string {
	log, _ := os.ReadFile(f.dir + "/log")
	return strings.Split(strings.TrimSpace(string(log)), "\n")
}

// The tested node's leaf is read although so many others are silent that the time runs out.
func TestSilentSwitchesOfOthers(t *testing.T) {
	tools, e := newFakeTools(t), &FarEnds{AskSwitches: true, Root: fstest.MapFS{}, Notes: t.Output(), Judge: judge.SwitchPort}
	tools.set("ibnetdiscover", prints(subnetText(1)+subnetText(2)+subnetText(3)+subnetText(4)))
	port := testedPort("a", 41)
	// untilStuck ends the time once the fourth silent switch is asked: by then, what came first has finished.
	untilStuck := func(script string, read func(context.Context)) {
		tools.set("ibqueryerrors", "[ $7 = 0xb4 ] || exec sleep 60\n"+script)
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		old := len(tools.calls())
		go func() {
			for ctx.Err() == nil && len(tools.calls()) < old+5 {
				time.Sleep(5 * time.Millisecond)
			}
			cancel(errTooSlow)
		}()
		read(ctx)
	}
	untilStuck(sweep(0), func(ctx context.Context) {
		e.Begin(ctx, func() []record.Topology { return []record.Topology{{NICs: []record.NIC{port.NIC}}} })
	})
	untilStuck(sweep(0, "b4 port 1: [LinkDownedCounter == 1]"), func(ctx context.Context) {
		found, count := e.End(ctx, []record.TestedPort{port})
		if len(found) != 1 || found[0].Verdict != record.Fail || count.Examined != 1 || count.Why != nil {
			t.Errorf("got %+v and %+v", found, count)
		}
	})
}

func TestNoToolRunsUnasked(t *testing.T) {
	tools := newFakeTools(t)
	tools.set("ibnetdiscover", "exit 0")
	ethernet := fstest.MapFS{"sys/class/infiniband/mlx5_0/ports/1/link_layer": {Data: []byte("Ethernet\n")}}
	for _, e := range []*FarEnds{{Root: fstest.MapFS{}}, {AskSwitches: true, Root: ethernet, Notes: t.Output()}} {
		asked := e.Begin(t.Context(), noNodes)
		if _, err := os.Stat(tools.dir + "/log"); err == nil || asked != e.AskSwitches || asked == (e.refusals == nil) {
			t.Errorf("%+v: asked %t, log %v", e, asked, err)
		}
	}
}

func TestAToolThatHangsIsStopped(t *testing.T) {
	newFakeTools(t).set("ibnetdiscover", "exec sleep 60")
	ctx, cancel := context.WithTimeoutCause(t.Context(), 50*time.Millisecond, errTooSlow)
	defer cancel()
	began := time.Now()
	if _, err := discover(ctx, localPort{}); !errors.Is(err, errTooSlow) || time.Since(began) > 30*time.Second {
		t.Errorf("after %s: %v", time.Since(began), err)
	}
}

func TestCablesOfMapAndDiscovery(t *testing.T) {
	tools, e := newFakeTools(t), &FarEnds{AskSwitches: true, Root: fstest.MapFS{}, Notes: t.Output()}
	tools.set("ibnetdiscover", prints(subnetText(1))) // ibqueryerrors is missing
	e.Begin(t.Context(), noNodes)
	file := filepath.Join(tools.dir, "cables.csv")
	const table = "node,device,port,leaf,leaf port,serial\n" +
		"A,mlx5_2,1,leaf1,1,SAME\nmoved,mlx5_2,1,leaf7,2,OLD\ndown,eth2,0,leaf1,Ethernet1/9,DOWN\nother,mlx5_2,1,leaf1,8,X\n"
	saved := time.Date(2026, 3, 1, 12, 0, 0, 0, time.Local)
	if err := errors.Join(os.WriteFile(file, []byte(table), 0o644), os.Chtimes(file, saved, saved)); err != nil {
		t.Fatal(err)
	}
	e.LoadMap(file)
	var nodes []record.Topology
	for i, name := range []string{"a.example.com", "moved", "unmapped", "", "down", "unknown"} {
		nic := testedPort(name, 11+i).NIC
		nic.Netdev = []string{"eth2"}
		nodes = append(nodes, record.Topology{Node: name, NICs: []record.NIC{nic}})
	}
	want := []record.Cable{
		{Node: "a.example.com", Port: 1, SwitchPort: "1", Serial: "SAME", Source: "ibnetdiscover and cables.csv of 2026-03-01"},
		{Node: "moved", Port: 1, SwitchPort: "2", Source: "ibnetdiscover"},
		{Node: "unmapped", Port: 1, SwitchPort: "3", Source: "ibnetdiscover"},
		{Node: "down", SwitchPort: "Ethernet1/9", Serial: "DOWN", Source: "cables.csv of 2026-03-01"},
	}
	for i := range want {
		want[i].Device, want[i].Switch = "mlx5_2", "leaf1"
	}
	if got := e.Cables(slices.Delete(nodes, 3, 4)); !slices.Equal(got, want) {
		t.Errorf("got  %v\nwant %v", got, want)
	}
}
