package measure

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/fleet"
	"busbw/coordinator/launch"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// checkStage runs the node checks and compares each node's devices with the profile. It returns a
// profileMismatchError if no node matches the profile.
func (a *acceptRun) checkStage(ctx context.Context, members []cluster.Member) ([]cluster.Member, error) {
	if err := a.dropBlocked(members); err != nil {
		return nil, err
	}
	reachable := a.remaining(members)
	a.unreachable += len(members) - len(reachable)
	members = reachable
	given := a.opts.Profile
	answers, err := a.inspectWithProfile(ctx, members)
	if err != nil {
		return nil, err
	}
	wanted, gbps := a.opts.Profile, a.portGbps()
	fits, checks := 0, answers.checks
	var hardware, unknown []record.Finding
	for i, m := range members {
		t := answers.topologies[i]
		switch unchecked, noTopology := answers.unchecked[m.Host], answers.errs[i] != nil; {
		case unchecked && noTopology:
			a.unreachable++
			a.dropped = append(a.dropped, m) // every launch that included it would fail; the checks have a finding
		case !unchecked && !noTopology:
			a.credit(checksName, members[i:i+1])
		}
		a.hasNVIDIA[m.ID] = slices.ContainsFunc(t.GPUs, func(g record.GPU) bool { return g.Vendor == record.NVIDIA })
		if err := answers.errs[i]; err != nil {
			unknown = append(unknown, unknownHardware(m, err))
			continue
		}
		a.input.Topologies = append(a.input.Topologies, t)
		if wanted == nil {
			continue
		}
		f, ok := wanted.Hardware(t)
		hardware = append(hardware, f...)
		if ok {
			fits++
		}
	}
	if wanted == nil || fits > 0 && !allDifferAlike(hardware, len(a.input.Topologies)) {
		a.fitProfile(checks.Nodes)
		a.announceNetwork(given)
		a.announceReference()
		found := fleet.Judge(fleet.Input{Checks: checks, Profile: a.opts.Profile, Topologies: a.input.Topologies, InAcceptance: true})
		a.req.Uncabled = a.opts.Profile.Uncabled(a.input.Topologies).Has
		slow := a.opts.Profile.SlowInterfaces(a.input.Topologies, a.dataInterfaces())
		a.input.Findings = slices.Concat(a.input.Findings, found, unknown, slow)
		accept.WriteFailures(a.Errs, a.input.Findings)
		return nil, a.skipBusy(members, found)
	}
	if gbps > 0 { // the ports were judged against the rate of the wrong profile
		checks, err = a.CheckNodes(ctx, members, a.opts.Watch, 0, nil)
	}
	a.input.Findings = slices.Concat(a.input.Findings, fleet.Judge(fleet.Input{Checks: checks}), unknown)
	return nil, cmp.Or(err, a.rejectProfile(hardware))
}

// portGbps returns the rate that the profile expects of ports, or 0.
func (a *acceptRun) portGbps() float64 {
	if p := a.opts.Profile; p != nil && p.NICs != nil {
		return p.NICs.Gbps
	}
	return 0
}

// An inspection holds what the members have said about themselves.
type inspection struct {
	checks     record.Checks
	unchecked  map[string]bool // by host
	topologies []record.Topology
	errs       []error          // of the topologies
	silent     []cluster.Member // those that gave no checks or no topology
}

// inspect runs the checks on all members, and fetches their topologies.
func (a *acceptRun) inspect(ctx context.Context, members []cluster.Member, gbps float64) (in inspection, err error) {
	var mu sync.Mutex
	in.unchecked = map[string]bool{}
	in.checks, err = a.CheckNodes(ctx, members, a.opts.Watch, gbps, func(node string, err error) {
		mu.Lock()
		defer mu.Unlock()
		if err != nil && ctx.Err() == nil {
			in.unchecked[node] = true
			fmt.Fprintln(a.Errs, err)
		}
	})
	if err != nil {
		return in, err
	}
	in.topologies, in.errs = fetchTopologies(ctx, a.Cluster, members)
	for i, m := range members {
		if in.unchecked[m.Host] || in.errs[i] != nil {
			in.silent = append(in.silent, m)
		}
	}
	return in, ctx.Err()
}

// inspectUntilSteady repeats an inspection that workers missed which are alive, as after a stall of the coordinator.
// Workers that miss two in a row, while others answer, are the cause themselves.
func (a *acceptRun) inspectUntilSteady(ctx context.Context, members []cluster.Member, gbps float64) (inspection, error) {
	var before []cluster.Member
	for repeats := 0; ; repeats++ {
		in, err := a.inspect(ctx, members, gbps)
		if err != nil || len(in.silent) == 0 {
			return in, err
		}
		gone, err := a.findSilent(ctx)
		missed := without(in.silent, gone)
		missedAgain := len(without(missed, before)) == 0 && len(in.silent) < len(members)
		if err != nil || missedAgain || repeats == maxRepeats {
			return in, err
		}
		fmt.Fprintf(a.Errs, "%s: repeated, because the workers of %s answer again\n", checksName, textfmt.Some(hostNames(missed)))
		before = missed
	}
}

// allDifferAlike reports whether several nodes all miss the profile in the same way, as with another type of NIC.
func allDifferAlike(hardware []record.Finding, nodes int) bool {
	type difference struct {
		part record.Device
		got  string
	}
	count := map[difference]int{}
	for _, f := range hardware {
		if f.Verdict == record.Fail {
			count[difference{f.Device, f.Got}]++
		}
	}
	return nodes > 1 && slices.Contains(slices.Collect(maps.Values(count)), nodes)
}

// noRDMARemedy returns the remedy if a profile or --network counts ports, and no node has an RDMA device.
// fitting is the result of profile.Fitting.
func noRDMARemedy(p *profile.Profile, fitting string) string {
	if p.CountsInterfaces() {
		return profile.InterfaceRemedy + ", and the driver of any RDMA NIC; " +
			"if the nodes have the ports that were ordered, state these with --network"
	}
	const remedy = "no node has an RDMA port: check the driver of the NICs; if they have no RDMA, "
	if fitting == "" {
		return remedy + "omit --profile, and give --network only the number and rate of their interfaces"
	}
	return remedy + "use --profile " + fitting + " without --network"
}

// rejectProfile fails the set instead of its nodes: how they differ from a wrong profile says nothing about their health.
func (a *acceptRun) rejectProfile(differences []record.Finding) error {
	want, remedy := "", "check that the workers see the GPUs; otherwise omit --profile, because none has limits for this hardware"
	name := profile.Fitting(profile.FoundInTopologies(a.input.Topologies))
	if name != "" {
		remedy = "if this is the hardware that was ordered, use --profile " + name + " instead; busbw profile list has the others"
	}
	hasGPUs := slices.ContainsFunc(a.input.Topologies, func(t record.Topology) bool {
		_, fits := a.opts.Profile.Hardware(t)
		return fits
	})
	anyRDMA := slices.ContainsFunc(a.input.Topologies, func(t record.Topology) bool {
		return slices.ContainsFunc(t.NICs, func(n record.NIC) bool { return n.RDMA })
	})
	for i := range differences {
		if f := &differences[i]; f.Verdict == record.Fail {
			if f.Verdict = record.Unknown; hasGPUs && f.Device.Class == record.NICs {
				want, remedy = f.ShortWant(), "if the nodes have the ports that were ordered, state these with --network; otherwise "+f.Remedy
				if !anyRDMA {
					remedy = noRDMARemedy(a.opts.Profile, name)
					f.Remedy = remedy
				}
			}
		}
	}
	a.input.Findings = append(a.input.Findings, differences...)
	why := "no node has the hardware of profile " + a.opts.Profile.Name
	a.input.SetupFault, a.input.SetupRemedy = why, remedy
	a.input.Findings = append(a.input.Findings, record.Finding{ID: findingid.Hardware, Verdict: record.Fail, Subject: "profile",
		Got: why, Want: want, Remedy: remedy})
	return &profileMismatchError{skipError{why, false}}
}

// fetchTopologies queries the nodes concurrently, because GPU drivers are slow to answer.
func fetchTopologies(ctx context.Context, c Cluster, members []cluster.Member) ([]record.Topology, []error) {
	return askEach(members, func(m cluster.Member) (record.Topology, error) { return c.Topology(ctx, m) })
}

// askEach asks the members concurrently.
func askEach[T any](members []cluster.Member, ask func(cluster.Member) (T, error)) ([]T, []error) {
	out, errs := make([]T, len(members)), make([]error, len(members))
	launch.QueryEach(members, func(i int, m cluster.Member) { out[i], errs[i] = ask(m) })
	return out, errs
}

// profileMismatchError skips all remaining stages.
type profileMismatchError struct{ skipError }

// deviceStage measures NIC loopback and GPU copies on all nodes at once. No cable is involved, so a slow result
// points at the device.
func (a *acceptRun) deviceStage(ctx context.Context, members []cluster.Member) ([]cluster.Member, error) {
	members, surveyErr := a.survey(ctx, members)
	if endsAcceptance(surveyErr) {
		return nil, surveyErr
	}
	a.warnOfCoverage(members)
	d := deviceRun{bytes: int(a.opts.Bytes), time: a.opts.Time, profile: a.opts.Profile}
	var results []record.Result
	left, err := a.launchDroppingFailed(ctx, members, 1, a.req, func(ctx context.Context, s *bench.Bench) error {
		results = nil
		return d.measure(ctx, s, func(r record.Result) error {
			results = append(results, r)
			return nil
		})
	})
	for i := 0; i < len(results) && err == nil; i++ {
		err = a.record(results[i])
	}
	a.input.NoDevices = d.untested
	if err == nil {
		a.credit(accept.DeviceStage, left)
	}
	err = cmp.Or(a.pathError(nativeInHost, err), surveyErr)
	switch {
	case err != nil || d.results > 0:
	case a.haveNoDevices():
		err = &skipError{noDevicesReason, true}
	case a.needNoDeviceTest():
		err = &skipError{"no remaining node has a device that must be tested: " + d.untestedReasons(), true}
	default:
		err = &skipError{"no node has a port or a GPU that can be tested: " + d.untestedReasons(), false}
	}
	return a.dropNodesWithoutRDMA(left, &d), err
}

// needNoDeviceTest reports whether some nodes have not failed, and none of them has a device that must be tested.
// The dead port of a failed node says nothing about them, and with --memory host neither do their GPUs.
func (a *acceptRun) needNoDeviceTest() bool {
	failed := map[string]bool{}
	for _, f := range a.input.Findings {
		failed[f.Node] = failed[f.Node] || f.Verdict == record.Fail
	}
	var remaining []record.Topology
	for _, t := range a.input.Topologies {
		if a.input.HostMemory {
			t.GPUs = nil
		}
		if !failed[t.Node] {
			remaining = append(remaining, t)
		}
	}
	allKnown := len(a.input.Topologies) == len(a.members)-a.unreachable
	return allKnown && len(remaining) > 0 && !accept.HaveDevices(remaining)
}

// dropNodesWithoutRDMA removes the nodes without a usable RDMA port, unless no node has one, or the command turns RDMA off.
// A single such node would force all traffic onto TCP, and the results would say nothing about the others.
func (a *acceptRun) dropNodesWithoutRDMA(members []cluster.Member, d *deviceRun) []cluster.Member {
	with := sliceutil.Filter(members, func(m cluster.Member) bool { return d.untested[m.Host][record.NICLoopback] == "" })
	if len(with) == 0 || len(with) == len(members) || ncclenv.From(a.req.Settings).IB.Disable {
		return members
	}
	for _, m := range members {
		if why := d.untested[m.Host][record.NICLoopback]; why != "" {
			fmt.Fprintf(a.Errs, "node %s is excluded from the remaining stages, because it lacks RDMA: %s\n", m.Host, why)
			f := record.Finding{Verdict: record.Fail, Node: m.Host, Subject: "RDMA ports", Got: why,
				Want: fmt.Sprintf("a usable port, as on %d of %d nodes", len(with), len(members))}
			f.ID, f.Remedy = a.whyNoRDMA(d.hidden[m.Host])
			a.input.Findings = append(a.input.Findings, f)
		}
	}
	return with
}

// whyNoRDMA returns the id and the remedy of the finding about a node without a usable port. Hidden ports are a fault of the set-up.
func (a *acceptRun) whyNoRDMA(hidden launch.HiddenPorts) (id, remedy string) {
	switch hidden {
	case launch.NoDeviceFiles:
		return findingid.RDMADevice, "restart the worker's container, which may have started before the node had /dev/infiniband; " +
			"if the ports stay hidden, give it these devices"
	case launch.NoUverbs:
		return findingid.RDMADevice, "load ib_uverbs on the node (modprobe ib_uverbs); if the worker has a container, restart that"
	}
	remedy = "run busbw check on the node; it was excluded from the inter-node tests, which would otherwise use TCP; " +
		"if it is built without RDMA, accept it separately (add --exclude, and lower --nodes)"
	if a.opts.Profile == nil && sliceutil.All(a.input.Topologies, hasOnlyEthernetPorts) {
		remedy += ", or set " + string(noRDMA) + " to test TCP, as jobs that span these nodes must"
	}
	return findingid.NICLoopback, remedy
}

func (a *acceptRun) ranksOf(m cluster.Member) int {
	if a.Ranks > 0 {
		return a.Ranks
	}
	return m.Ranks
}
