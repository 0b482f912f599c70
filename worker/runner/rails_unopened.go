package runner

import (
	"cmp"
	"errors"
	"slices"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/base/sliceutil"
)

// openOrDescribeRails opens the ranks' RDMA ports, unless they would carry only barriers that must not depend on them.
// A fault of libibverbs, or of a port that NCCL does without, would otherwise end a run that NCCL survives.
func (r *runner) openOrDescribeRails(b launch.OpenBody) (launch.RDMA, error) {
	if b.OnlyBarriers && (len(r.spec.Nodes) > 1 || r.env.SHMDisable) {
		if reply, ok := r.describeUnopened(b); ok {
			return reply, nil
		}
	}
	reply, err := r.openRails(b.Rails, b.MaxPorts)
	if errors.Is(err, rdma.ErrSetting) && b.OnlyBarriers && len(b.Rails) == 0 { // NCCL may still accept the setting
		reply.None, err = err.Error(), nil
	}
	return reply, err
}

// describeUnopened describes the ports from sysfs alone, for NCCL's ceiling, and watches their counters. ok is false if the
// barriers should use the ports.
func (r *runner) describeUnopened(b launch.OpenBody) (reply launch.RDMA, ok bool) {
	s := r.env.IB
	s.DataDirect = 0                    // only an open device tells where that interface is
	rails, _, hcas, _ := r.readPorts(s) // NCCL decides whether it can do without what is unreadable
	reply = launch.RDMA{Unopened: true, Here: len(hcas) > 0, Absent: r.lacksRDMA(hcas)}
	reply.Ports, reply.Rivals = r.portsOfNCCL(hcas)
	switch why := socketSetting(func(name string) string { return r.spec.NCCL[name] }); {
	case why != "":
		reply.None, reply.Absent = why, true
	case b.BarriersOverTCP:
		reply.None = "because of --as"
	default:
		return launch.RDMA{}, false
	}
	if len(rails) == 0 {
		return reply, true
	}
	assigned, err := r.assignPorts(rails, r.dataPorts(hcas, s), nil, s, min(cmp.Or(b.MaxPorts, rdma.MaxBundle), rdma.MaxBundle))
	if err != nil {
		return reply, true // the ceiling then rests on all ports
	}
	for _, bundle := range assigned.bundles {
		reply.Rails = append(reply.Rails, asOneRail(sliceutil.Map(bundle, r.describeRail)))
	}
	reply.HasNearest = reply.Ports != nil && assigned.hasNearest()
	r.watchCounters(slices.Concat(assigned.bundles...)...)
	return reply, true
}
