package plan

import "busbw/coordinator/plan/ncclmodel"

// Measurements can be faster than the model, as when NVLink and the NICs overlap perfectly. A fit must not explain that by
// a network that is faster than its ports, because on more nodes the network alone decides.
//
// On few nodes, a busbw above the ports' rate can be real. Eight nodes of 8 GPUs with 200 GB/s of ports each can reach 225 GB/s in
// all_reduce, and 394 GB/s with SHARP.

// needsSHARP reports whether the points are too fast for the links of c, unless its switches reduce.
func (f *ncclFit) needsSHARP(c *Cluster) bool {
	e := evidence{points: f.points, onNCCL: true}
	return e.rulesOut(c, false) != "" && e.rulesOut(c, true) == ""
}

// capNetwork lowers the network's rate to that of the stated ports, and reports whether it was higher.
func (f *ncclFit) capNetwork() bool {
	limit := f.stated.NICGBps / f.system.NICGBps
	if f.system.Links.NICEfficiency <= limit {
		return false
	}
	f.system.Links.NICEfficiency = limit
	return true
}

// fitWithinPorts caps the network's rate, and then fits the other constants again.
func (f *ncclFit) fitWithinPorts() {
	if !f.capNetwork() {
		return
	}
	const fixed = 1e-6
	deviations, covariance := f.deviations(), f.covariance
	deviations[networkLink] = fixed
	f.regress(deviations)
	f.capNetwork()
	f.covariance = covariance // the cap makes no constant more certain
}

// boundByRing slows the likely time of p to that of a ring on the stated ports. Its fast end stays, for better algorithms.
func (f *ncclFit) boundByRing(p *Prediction, g ncclmodel.Group) {
	s := *f.stated
	s.Group = g
	p.slowTo(s.LeastRingTime(p.Op, p.Bytes, p.Nodes))
}
