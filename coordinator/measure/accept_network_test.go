package measure

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
	"busbw/reports/store"
	"busbw/reports/testkit/skiptest"
)

// networkGBps is the all_gather of healthy trays on 4 × 400 Gb/s. Its limit is 75 % of 200 GB/s, less the latency.
const networkGBps = 190.0

// racksOf returns healthy racks of GB200 trays, and the options of --profile auto.
func racksOf(t *testing.T, layer string, trays ...int) (*simcluster.Cluster, AcceptOptions) {
	sim, o := nodeType{"NVIDIA GB200", 4, 900, 4, 400, layer, 1, false}.cluster(t, sliceutil.Sum(trays), allPorts(1))
	sim.GPUs.Racks, sim.GPUs.NetworkBusbw = trays, slowTrays(1)
	o.Rounds = 3
	return sim, o
}

// slowTrays returns a NetworkBusbw in which groups reach a share of the healthy rate if they have one of the trays.
func slowTrays(share float64, trays ...int) func([]int, int) float64 {
	return func(nodes []int, _ int) float64 {
		if slices.ContainsFunc(nodes, func(n int) bool { return slices.Contains(trays, n) }) {
			return share * networkGBps
		}
		return networkGBps
	}
}

func isWithoutMNNVL(spec launch.Spec) bool { return spec.NCCL[conclusion.MNNVLVariable] == "0" }

func isNetworkTest(c simcluster.Command) bool {
	return isWithoutMNNVL(c.Spec) && c.Case.Op == networkOp.String()
}

// editLogs lets edit change what each node reports of NCCL's log.
func editLogs(sim *simcluster.Cluster, edit func(c simcluster.Command, node int, effective map[string]string)) {
	before := sim.EditReply
	sim.EditReply = func(c simcluster.Command, node int, reply any) any {
		if r, ok := reply.(launch.PortsReply); ok && r.Effective != nil {
			edit(c, node, r.Effective)
		}
		return before(c, node, reply)
	}
}

// expectOutcome compares the verdict, the nodes by status, and the ids of the causes.
func expectOutcome(t *testing.T, got *AcceptResult, want string) {
	t.Helper()
	nodes := map[accept.Status][]int{}
	for _, s := range got.Statuses() {
		var n int
		if _, err := fmt.Sscanf(s.Node, "gpu%d", &n); err != nil {
			t.Fatal(err)
		}
		nodes[s.Status] = append(nodes[s.Status], n)
	}
	causes := sliceutil.Map(got.Causes, func(c accept.Cause) string { return c.ID })
	text := fmt.Sprint(got.Verdict, " failed ", nodes[accept.Failed], " unverified ", nodes[accept.Unverified], " causes ", causes)
	if t.Log(screenOf(t, got.Report)); text != want {
		t.Errorf("got  %s\nwant %s", text, want)
	}
}

const passes = "pass failed [] unverified [] causes []"

// networkRows returns the rows of the test of the network, as "nodes:GB/s:verdict".
func networkRows(got *AcceptResult) string {
	var rows []string
	for _, r := range got.Collectives {
		if size, ok := strings.CutSuffix(r.Heading, " nodes, network"); ok {
			rows = append(rows, fmt.Sprintf("%s:%.0f:%s", size[strings.LastIndex(size, " ")+1:], r.Value/10, r.Verdict))
		}
	}
	return strings.Join(rows, " ")
}

func isNetworkUnexamined(got *AcceptResult) bool {
	return slices.ContainsFunc(got.NotExamined, func(s string) bool { return strings.HasPrefix(s, "NCCL over the network: ") })
}

func TestHealthyRacksPass(t *testing.T) {
	for _, c := range skiptest.First(2, []struct {
		trays []int
		rows  string // GB/s are in tens
	}{
		{[]int{3}, "3:19:pass 2:19:pass"}, {[]int{2, 2}, "2:19:pass"}, {[]int{2}, "2:19:pass"}, {[]int{17}, "17:19:pass 2:19:pass"},
		{[]int{18}, "18:19:pass 2:19:pass"}, {[]int{18, 18}, "18:19:pass 2:19:pass"}, {[]int{8, 8}, "8:19:pass 2:19:pass"},
		{[]int{18, 15}, "18:19:pass 15:19:pass 2:19:pass"},
	}) {
		for _, layer := range []string{naming.InfiniBand, efaLayer} {
			simulate(t, fmt.Sprint(c.trays, layer), func(t *testing.T) {
				sim, o := racksOf(t, layer, c.trays...)
				var began, ended time.Time
				sim.Fail = func(c simcluster.Command) error {
					if c.Kind == simcluster.KindStart {
						began = time.Now()
					}
					ended = time.Now()
					return nil
				}
				got := mustAccept(t, sim, o)
				expectOutcome(t, got, passes)
				if rows := networkRows(got); rows != c.rows || isNetworkUnexamined(got) {
					t.Errorf("rows %q, want %q; not examined: %q", rows, c.rows, got.NotExamined)
				}
				took, estimate := ended.Sub(began), (&acceptRun{opts: o}).networkCost(slices.Max(c.trays))
				t.Logf("the test of the network took %s, and is estimated at %s", took, estimate)
				if took > time.Minute || estimate > time.Minute || estimate < took/2 || estimate > 2*took {
					t.Errorf("it took %s, and the estimate is %s", took, estimate)
				}
				expectLinksApart(t, got, layer == efaLayer)
			})
		}
	}
}

// expectLinksApart checks that the results over the network have their own file. Only pairs without queue pairs share the setting.
func expectLinksApart(t *testing.T, got *AcceptResult, onEFA bool) {
	t.Helper()
	for _, r := range readResults(t, filepath.Join(got.Dir, store.NetworkFile)) {
		if r.Op != "all_gather" || r.Config[conclusion.MNNVLVariable] != "0" || !ncclpath.Of(r.Effective).OnlyRDMA() {
			t.Errorf("in %s: %s with %v, %v", store.NetworkFile, r.Op, r.Config, r.Effective)
		}
	}
	dir, err := inputs.Read([]string{got.Dir}, inputs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range dir.Results {
		if without := r.Config[conclusion.MNNVLVariable] == "0"; without != (onEFA && r.Scope == record.PairScope) {
			t.Errorf("the directory stands for %s %s with %v", r.Scope, r.Op, r.Config)
		}
	}
}

func TestOneRackPassesNoShareOnNVLink(t *testing.T) {
	simulate(t, "", func(t *testing.T) {
		sim, o := racksOf(t, naming.InfiniBand, 4)
		got := mustAccept(t, sim, o)
		verdicts := map[record.Verdict]int{}
		for _, f := range got.Set {
			if strings.Contains(f.Want, "% of the network") {
				verdicts[f.Verdict]++
			}
		}
		if want := (map[record.Verdict]int{record.NA: 3, record.Pass: 2}); !maps.Equal(verdicts, want) {
			t.Errorf("%v, want three rings that are n/a, and two sizes of block that pass", verdicts)
		}
		headings := sliceutil.Map(got.Collectives, func(r record.ClusterResult) string { return r.Heading })
		i := slices.Index(headings, "all_gather 8 GiB, 4 nodes, network")
		if i < 1 || headings[i-1] != "all_gather 8 GiB, 4 nodes, global inside" || slices.Contains(headings, "all_gather 8 GiB, 4 nodes") {
			t.Errorf("rows %q", headings)
		}
	})
}

func TestSlowTraysOnTheNetwork(t *testing.T) {
	onlyBlock := func(nodes []int, _ int) float64 { return slowTrays(0.5, 1)(nodes[len(nodes)-1:], 0) } // 0 with 1
	crowded := func(nodes []int, groups int) float64 { return slowTrays(1/float64(groups), 0, 2)(nodes, 0) }
	everyBlock := func(gbps float64) func([]int, int) float64 { return func([]int, int) float64 { return gbps } }
	const failsTray, warns = "fail failed %v unverified [] causes [block-speed]", "warn failed [] unverified [] causes "
	for _, c := range skiptest.First(2, []struct {
		name       string
		trays      []int
		busbw      func([]int, int) float64
		want, rows string
	}{
		{"21 % slower", []int{4}, slowTrays(0.79, 2), fmt.Sprintf(failsTray, []int{2}), "3:19:pass 2:15:fail"},
		{"19 % slower", []int{4}, slowTrays(0.81, 2), passes, "4:15:pass 2:15:pass"},
		{"all below the share", []int{4}, everyBlock(140), "unknown failed [] unverified [0 1 2 3] causes [limit]", "4:14:warn 2:14:warn"},
		{"only with one partner", []int{4}, onlyBlock, warns + "[block-speed]", "4:19:pass 2:9:warn"},
		{"the middle one of three", []int{3}, slowTrays(0.5, 1), fmt.Sprintf(failsTray, []int{1}), "2:9:fail"},
		{"the same, beside a rack", []int{4, 3}, slowTrays(0.5, 5), fmt.Sprintf(failsTray, []int{5}), "4:19:pass 2:9:fail"},
		{"the partner of the odd tray", []int{5}, slowTrays(0.5, 3), fmt.Sprintf(failsTray, []int{3}), "4:19:pass 2:9:fail"},
		{"the odd tray", []int{5}, slowTrays(0.5, 4), fmt.Sprintf(failsTray, []int{4}), "4:19:pass 2:9:fail"},
		{"only beside other blocks", []int{6}, crowded, warns + "[block-speed block-speed]", "6:19:pass 2:6:warn"},
		{"a whole rack", []int{2, 2}, slowTrays(0.5, 2, 3), "unknown failed [] unverified [2 3] causes [block-speed]", "2:9:warn"},
		{"two trays have no peers", []int{2}, slowTrays(0.5, 1), "unknown failed [] unverified [0 1] causes [limit]", "2:9:warn"},
	}) {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := racksOf(t, naming.InfiniBand, c.trays...)
			sim.GPUs.NetworkBusbw = c.busbw
			got := mustAccept(t, sim, o)
			expectOutcome(t, got, c.want)
			if rows := networkRows(got); rows != c.rows {
				t.Errorf("rows %q, want %q", rows, c.rows)
			}
		})
	}
}

func TestRetestOfATray(t *testing.T) {
	for _, c := range skiptest.First(1, []struct {
		slow int // tray 4 is a partner
		want string
	}{{3, "fail failed [3] unverified [] causes [block-speed]"}, {4, passes}, {-1, passes}}) {
		simulate(t, fmt.Sprint(c.slow), func(t *testing.T) {
			sim, o := racksOf(t, naming.InfiniBand, 7)
			sim.GPUs.NetworkBusbw, o.Only = slowTrays(0.5, c.slow), []string{"gpu003"}
			got := mustAccept(t, sim, o)
			expectOutcome(t, got, c.want)
			if networkRows(got) == "" {
				t.Error("the network was not tested")
			}
		})
	}
}

func onSockets(trays ...int) func(int) string {
	return func(node int) string {
		if slices.Contains(trays, node) {
			return simcluster.Sockets
		}
		return "IBext_v8"
	}
}

// hangInNetworkTest makes a command of that test outlast it.
func hangInNetworkTest(c simcluster.Command) error {
	if isNetworkTest(c) && c.Kind == launch.KindCheck {
		time.Sleep(networkTimeout)
	}
	return nil
}

func TestSocketsBesideWorkingPorts(t *testing.T) {
	const all = "fail failed [] unverified [0 1 2 3] causes "
	for _, c := range skiptest.First(2, []struct {
		name, layer string
		trays       []int
		network     func(int) string
		fail        func(simcluster.Command) error
		want        string
	}{
		{"one rack", naming.InfiniBand, []int{4}, onSockets(0, 1, 2, 3), nil, all + "[nccl-network]"},
		{"and a time-out", naming.InfiniBand, []int{4}, onSockets(0, 1, 2, 3), hangInNetworkTest, all + "[nccl-network]"},
		{"an odd rack", naming.InfiniBand, []int{3}, onSockets(0, 1, 2), nil, "fail failed [] unverified [0 1 2] causes [nccl-network]"},
		{"one tray", naming.InfiniBand, []int{4}, onSockets(2), nil, "fail failed [] unverified [2] causes [nccl-network]"},
		{"two racks", naming.InfiniBand, []int{2, 2}, onSockets(0, 1, 2, 3), nil, all + "[limit nccl-network]"},
		{"EFA", efaLayer, []int{4}, onSockets(0, 1, 2, 3), nil, all + "[nccl-network]"},
		{"one tray on EFA", efaLayer, []int{4}, onSockets(2), nil, "fail failed [] unverified [2] causes [nccl-network]"},
	}) {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := racksOf(t, c.layer, c.trays...)
			sim.GPUs.Network, sim.Fail = c.network, c.fail
			got := mustAccept(t, sim, o)
			expectOutcome(t, got, c.want)
			screen := strings.Join(strings.Fields(screenOf(t, got.Report)), " ")
			if !strings.Contains(screen, profile.SocketsRemedy) || strings.Contains(screen, "QPS_PER_CONNECTION") {
				t.Error("the advice is not about NCCL's network")
			}
		})
	}
}

func TestWrongDataOverTheNetwork(t *testing.T) {
	for _, thenHangs := range []bool{false, true} {
		simulate(t, fmt.Sprint(thenHangs), func(t *testing.T) {
			sim, o := racksOf(t, naming.InfiniBand, 2)
			before := sim.EditReply
			sim.EditReply = func(c simcluster.Command, node int, reply any) any {
				if isNetworkTest(c) && c.Kind == launch.KindCheck {
					return launch.CheckReply{Wrong: 7}
				}
				return before(c, node, reply)
			}
			sim.Fail = func(c simcluster.Command) error {
				if thenHangs && isNetworkTest(c) && c.Kind == launch.KindBatch {
					time.Sleep(networkTimeout)
				}
				return nil
			}
			got := mustAccept(t, sim, o)
			expectOutcome(t, got, "fail failed [] unverified [0 1] causes [data]")
			if stored := countWrong(readResults(t, filepath.Join(got.Dir, store.NetworkFile))); stored != 1 || got.Conclusion.Data == "" {
				t.Errorf("%d stored; %+v", stored, got.Conclusion)
			}
		})
	}
}

func TestErrorOverTheNetworkBlamesNoTray(t *testing.T) {
	for name, change := range map[string]func(*simcluster.Cluster){
		"a hang": func(sim *simcluster.Cluster) { sim.Fail = hangInNetworkTest },
		"a crash": func(sim *simcluster.Cluster) {
			sim.Fail = func(c simcluster.Command) error {
				if isNetworkTest(c) {
					return simcluster.NodeFailure(c.Spec, 1)
				}
				return nil
			}
		},
		"NVLink in spite of the setting": func(sim *simcluster.Cluster) {
			editLogs(sim, func(_ simcluster.Command, _ int, e map[string]string) { e[record.NCCLTransports] = "P2P/MNNVL × 32" })
		},
	} {
		simulate(t, name, func(t *testing.T) {
			sim, o := racksOf(t, naming.InfiniBand, 2)
			o.Soak, o.Budget = 10*time.Second, 4*time.Minute // the hang alone would use up the budget
			change(sim)
			got := mustAccept(t, sim, o)
			expectOutcome(t, got, "unknown failed [] unverified [0 1] causes []")
			if launches := sliceutil.Count(sim.Launches, isWithoutMNNVL); launches != 1 || !isNetworkUnexamined(got) || networkRows(got) != "" {
				t.Errorf("%d launches, rows %q; not examined: %q", launches, networkRows(got), got.NotExamined)
			}
		})
	}
}

func TestSiteSetsMNNVLEnable(t *testing.T) {
	for _, value := range skiptest.First(1, []string{"0", "1"}) {
		for _, onNodes := range []bool{false, true} {
			t.Run(fmt.Sprint(value, onNodes), func(t *testing.T) {
				if !onNodes {
					t.Setenv(conclusion.MNNVLVariable, value)
				}
				synctest.Test(t, func(t *testing.T) {
					sim, o := racksOf(t, naming.InfiniBand, 4)
					if onNodes {
						sim.GPUs.MNNVLEnable = value
					}
					got := mustAccept(t, sim, o)
					missesNVLink := slices.ContainsFunc(got.Set, func(f record.Finding) bool {
						return f.Verdict == record.Fail && strings.Contains(f.Subject, "inside an NVLink domain")
					})
					if isOff := value == "0"; missesNVLink != isOff || got.OK() == isOff || networkRows(got) != "4:19:pass 2:19:pass" {
						t.Errorf("%s", screenOf(t, got.Report))
					}
					if screen := screenOf(t, got.Report); strings.Contains(screen, conclusion.MNNVLVariable) != missesNVLink {
						t.Errorf("the advice must name the variable exactly if NVLink is missed:\n%s", screen)
					}
				})
			})
		}
	}
}

func TestPairsOnNCCLClearPortsOnlyOverThem(t *testing.T) {
	logging := func(transports string, nodes ...int) func(*simcluster.Cluster) {
		return func(sim *simcluster.Cluster) {
			editLogs(sim, func(c simcluster.Command, node int, e map[string]string) {
				if c.Case.Scope == record.PairScope && slices.Contains(nodes, node) {
					e[record.NCCLTransports] = transports
				}
			})
		}
	}
	for _, c := range []struct {
		name   string
		change func(*simcluster.Cluster)
		want   string
	}{
		{"over NVLink", logging("P2P/MNNVL × 4", 0, 1, 2), "unknown failed [] unverified [0 1 2] causes []"},
		{"one node logs nothing", logging("", 1), "unknown failed [] unverified [1] causes []"},
		{"one channel on sockets", logging("NET/AWS × 4, NET/Socket/0 × 1", 1), "fail failed [] unverified [1] causes [nccl-network]"},
		{"one node lacks NCCL", func(sim *simcluster.Cluster) { sim.GPUs.NoNCCL = []int{1} }, "unknown failed [] unverified [1] causes []"},
		{"all lack NCCL", func(sim *simcluster.Cluster) { sim.GPUs.NoNCCL = []int{0, 1, 2} }, "unknown failed [] unverified [0 1 2] causes []"},
		{"a slow port, which NVLink would hide", func(sim *simcluster.Cluster) {
			sim.Bandwidth = func(from, to, rail int) float64 {
				if rail == 2 && (from == 1 || to == 1) {
					return simcluster.LineRate / 10
				}
				return simcluster.LineRate
			}
		}, "fail failed [1] unverified [] causes [pairs]"},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := racksOf(t, efaLayer, 3)
			c.change(sim)
			expectOutcome(t, mustAccept(t, sim, o), c.want)
		})
	}
}

// Without RDMA ports, sockets are the network, and a rack has none to test.
func TestEthernetOnly(t *testing.T) {
	for _, racks := range [][]int{nil, {5}} {
		simulate(t, fmt.Sprint(racks), func(t *testing.T) {
			sim, o := gpuAcceptance(t, 5, 2, "")
			sim.GPUs = &simcluster.GPUs{NoQueuePairs: true, Racks: racks, Network: onSockets(0, 1, 2, 3, 4)}
			sim.TopologyOf = func(host string) record.Topology {
				t := sim.FullTopology(host)
				t.NICs = []record.NIC{{Name: "eth0", Up: new(true), Gbps: new(25.0)}}
				return t
			}
			o.MinGBps = 1
			got := mustAccept(t, sim, o)
			expectOutcome(t, got, passes)
			if slices.ContainsFunc(sim.Launches, isWithoutMNNVL) || isNetworkUnexamined(got) != (racks != nil) {
				t.Errorf("the network was tested, or not examined is %q", got.NotExamined)
			}
		})
	}
}

func TestRackWithoutProfile(t *testing.T) {
	simulate(t, "", func(t *testing.T) {
		sim, o := racksOf(t, naming.InfiniBand, 6)
		sim.GPUs.NetworkBusbw, o.Profile = slowTrays(0.5, 5), nil
		expectOutcome(t, mustAccept(t, sim, o), "fail failed [5] unverified [] causes [block-speed]")
	})
	simulate(t, "healthy", func(t *testing.T) {
		sim, o := racksOf(t, naming.InfiniBand, 3)
		o.Profile, o.MinGBps, o.MinBothGBps = nil, 40, 40
		got := mustAccept(t, sim, o)
		expectOutcome(t, got, passes)
		headings := sliceutil.Map(got.Collectives[1:3], func(r record.ClusterResult) string { return r.Heading })
		if !slices.Equal(headings, []string{"all_gather 1 GiB, 3 nodes, NVLink", "all_gather 1 GiB, 3 nodes, network"}) {
			t.Errorf("rows %q", headings)
		}
	})
}

func TestEstimateHasTheNetworkOfARack(t *testing.T) {
	simulate(t, "", func(t *testing.T) {
		sim, o := racksOf(t, naming.InfiniBand, 4)
		var log strings.Builder
		if _, err := Accept(t.Context(), setupOn(sim, &log), o); err != nil || !strings.Contains(log.String(), "estimated duration: 21s more") {
			t.Errorf("%v: with --profile auto, the checks do not add to the estimate:\n%s", err, &log)
		}
		estimate := func(domainNodes int) time.Duration {
			o.Profile = &profile.Profile{GPUs: &profile.GPUs{DomainNodes: domainNodes}}
			return (&acceptRun{launcher: &launcher{members: sim.Workers()}, opts: o}).estimate()
		}
		if added := estimate(18) - estimate(0); added != 21*time.Second {
			t.Errorf("a profile for racks adds %s", added)
		}
	})
}

func TestNetworkWithoutRDMAIsNotAdvisedAgain(t *testing.T) {
	simulate(t, "", func(t *testing.T) {
		sim, o := h100With(0, naming.Ethernet).cluster(t, 2, allPorts(1))
		o.Profile = o.Profile.WithNetwork(record.Network{Ports: 8, Gbps: 200})
		got := mustAccept(t, sim, o)
		i := slices.IndexFunc(got.Set, func(f record.Finding) bool { return f.ID == findingid.Hardware && f.Verdict == record.Fail })
		if i < 0 || got.Set[i].Remedy != noRDMARemedy(nil, profile.Auto) {
			t.Error(screenOf(t, got.Report))
		}
	})
}

// A site may turn RDMA off. That is no fault, but only Ethernet NICs pass without NCCL over RDMA, and only by --min.
func TestSocketsOnRequest(t *testing.T) {
	const netSocket, ibDisable = "NCCL_NET=Socket", "NCCL_IB_DISABLE=1"
	const fails = "fail failed [] unverified [0 1 2] causes [nccl-network]"
	for _, c := range skiptest.First(3, []struct {
		name, setting, layer string
		queuePairs, isRack   bool
		want, unexamined     string
	}{
		{"cleared ports", netSocket, naming.InfiniBand, true, false, "unknown failed [] unverified [0 1 2] causes []", "NCCL over the RDMA ports: " + netSocket + " turns them off"},
		{"Ethernet", ibDisable, naming.Ethernet, false, false, passes, "the RDMA ports between nodes: " + ibDisable + " turns them off"},
		{"not requested", "NCCL_IB_DISABLE=0", naming.InfiniBand, true, false, fails, ""},
		{"unused InfiniBand", ibDisable, naming.InfiniBand, false, false, fails, ""},
		{"a rack whose ports work", netSocket, naming.Ethernet, true, true, fails, ""},
		{"a rack with Ethernet", ibDisable, naming.Ethernet, false, true, passes, "the RDMA ports between nodes: " + ibDisable},
	}) {
		t.Run(c.name, func(t *testing.T) {
			name, value, _ := strings.Cut(c.setting, "=")
			t.Setenv(name, value)
			synctest.Test(t, func(t *testing.T) {
				sim, o := nodeType{"NVIDIA H100 80GB HBM3", 2, 450, 2, 400, c.layer, 1, false}.cluster(t, 3, allPorts(1))
				sim.GPUs.Network, sim.GPUs.NoQueuePairs = onSockets(0, 1, 2), !c.queuePairs
				o.Profile, o.MinGBps, o.MinBothGBps = nil, 1, 1
				if c.isRack {
					sim.GPUs.Racks = []int{3}
				}
				got := mustAccept(t, sim, o)
				expectOutcome(t, got, c.want)
				listed := sliceutil.Filter(got.NotExamined, func(s string) bool { return strings.Contains(s, "turns them off") })
				if text := strings.Join(listed, "\n"); !strings.HasPrefix(text, c.unexamined) || c.unexamined == "" && text != "" {
					t.Errorf("not examined: %q, want %q", text, c.unexamined)
				}
			})
		})
	}
}

// NCCL cannot connect a node on sockets with the others, which must pass without it.
func TestOneNodeOnSocketsBreaksNoCollective(t *testing.T) {
	for _, racks := range [][]int{nil, {3, 3}} {
		simulate(t, fmt.Sprint(racks), func(t *testing.T) {
			sim, o := racksOf(t, naming.InfiniBand, 6)
			sim.GPUs.Racks, sim.GPUs.Network, o.Profile, o.MinGBps, o.MinBothGBps = racks, onSockets(2), nil, 1, 1
			expectOutcome(t, mustAccept(t, sim, o), "fail failed [] unverified [2] causes [nccl-network]")
		})
	}
}

func TestEFAInHostMemoryNeedsNCCL(t *testing.T) {
	simulate(t, "", func(t *testing.T) {
		sim, o := racksOf(t, efaLayer, 2)
		o.Memory, o.MinGBps, o.MinBothGBps = record.MemoryHost, 1, 1
		got := mustAccept(t, sim, o)
		expectOutcome(t, got, "unknown failed [] unverified [0 1] causes []")
		if screen := strings.Join(strings.Fields(screenOf(t, got.Report)), " "); !strings.Contains(screen, "leave out --memory host") {
			t.Error("the advice does not lead to NCCL")
		}
	})
}

func TestSocketsSettingOfAFile(t *testing.T) {
	inFile := record.NodeSetting{Name: "NCCL_NET", Value: "socket", From: "/etc/nccl.conf"}
	onOneNode, unused := inFile, inFile
	onOneNode.Nodes, unused.Unused = []int{1}, true
	for i, c := range []struct {
		result record.Result
		want   string
	}{
		{record.Result{Defaults: record.NodeSettings{inFile}}, "NCCL_NET=Socket"},
		{record.Result{Defaults: record.NodeSettings{inFile}, Config: map[string]string{"NCCL_NET": "IB"}}, ""},
		{record.Result{Defaults: record.NodeSettings{onOneNode}}, ""},
		{record.Result{Defaults: record.NodeSettings{unused}}, ""},
	} {
		var a acceptRun
		c.result.Engine, c.result.Hosts = record.NCCLEngine, []string{"a", "b"}
		c.result.MergeDefaults()
		if a.noteSocketsSetting(&c.result); a.socketsSetting != c.want {
			t.Errorf("case %d: %q, want %q", i, a.socketsSetting, c.want)
		}
	}
}

// No write crosses between two fabrics, and each node works by itself.
func TestAdviceOnTwoFabrics(t *testing.T) {
	for name, isCutOff := range map[string]func(node int) bool{
		"three against two": func(node int) bool { return node >= 3 },
		"each alone":        func(int) bool { return true },
	} {
		simulate(t, name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 5, 2, "")
			sim.Fail = func(c simcluster.Command) error {
				for node := range sim.Nodes {
					if err := simcluster.NodeFailure(c.Spec, node); err != nil && isCutOff(node) && c.Kind == launch.KindStreamStart {
						return err
					}
				}
				return nil
			}
			screen := strings.Join(strings.Fields(screenOf(t, mustAccept(t, sim, o).Report)), " ")
			if !strings.Contains(screen, "on different fabrics") {
				t.Error(screen)
			}
		})
	}
}

func TestResultsNameTheNodeWithoutGPUDirect(t *testing.T) {
	simulate(t, "", func(t *testing.T) {
		sim, o := racksOf(t, naming.InfiniBand, 2, 2)
		editLogs(sim, func(_ simcluster.Command, node int, e map[string]string) {
			if node == 1 {
				e[record.NCCLTransports] = strings.ReplaceAll(e[record.NCCLTransports], "/GDRDMA", "")
			}
		})
		named := map[string]bool{}
		for _, r := range readResults(t, filepath.Join(mustAccept(t, sim, o).Dir, store.AcceptanceResults)) {
			named[r.Effective[record.HostsWithoutGPUDirect]] = true
		}
		if delete(named, ""); len(named) != 1 || !named[simcluster.Host(1)] {
			t.Errorf("named %v", named)
		}
	})
}
