package measure

import (
	"testing"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

// slowInHostMemory lets the loopback of one port reach a share of its rate in host memory.
func slowInHostMemory(share float64, rail, node int) func(*delivery) {
	return func(d *delivery) {
		d.EditReply = func(_ simcluster.Command, from int, reply any) any {
			r, _ := reply.(launch.DevicesReply)
			for i, test := range r.Tests {
				if from == node && test.Memory == record.MemoryHost && test.Devices[0] == simcluster.NIC(rail) {
					r.Tests[i].Seconds = []float64{test.Seconds[0] / share}
				}
			}
			return reply
		}
	}
}

func TestMarginsOfADelivery(t *testing.T) {
	inHost := func(d *delivery) { d.opts.Memory = record.MemoryHost }
	checkDeliveries(t,
		deliveryOf("one of two nodes copies at half rate", "uf", []string{"gpu-copy PCIe"}, faulty(narrowGPU, 0.5, allRails, 1)),
		deliveryOf("a port at 65 % in host memory", "ppppp", nil, slowInHostMemory(0.65, 1, 2)),
		deliveryOf("a port at 55 % in host memory", "ppfpp", []string{"nic-loopback PCIe"}, slowInHostMemory(0.55, 1, 2)),
		deliveryOf("a cable, whose port is at 70 % in host memory", "ppfpp", []string{"pairs swap the cable, then"}, inHost,
			slowInHostMemory(0.7, 1, 2), faulty(badCable, 0.8, 1, 2)),
		deliveryOf("NVLinks at 92 %", "ppppp", nil, faulty(slowNVLinks, 0.92, 1, 2)),
	)
}

// A part that loses 5 to 10 % passes its own test. The pair tests or a limit find it, and the fix is still the right one.
func TestPartsBetweenTheMargins(t *testing.T) {
	const card, firmware = "pairs swap the card", "firmware of MT4129"
	cabled := func(d *delivery) { d.opts.FarEnds = railSwitches{nodes: 4} }
	checkDeliveries(t,
		deliveryOf("a NIC", "ppfpp", []string{card}, faulty(narrowNIC, 0.92, 1, 2)),
		deliveryOf("a GPU's slot, which a check shows", "ppfpp", []string{"pcie-link reseat"}, faulty(narrowGPU, 0.92, 1, 2), reported),
		deliveryOf("all NICs of a node", "ppfpp", []string{card}, faulty(narrowNIC, 0.92, allRails, 2)),
		deliveryOf("the same in a re-test", "--f-----", []string{card}, faulty(narrowNIC, 0.92, allRails, 2), retestOf(2)),
		deliveryOf("all NICs on a switch", "ppppfff", []string{card, card, card}, cabled, faulty(narrowNIC, 0.92, 3, 4, 5, 6)),
		deliveryOf("the NICs with other firmware", "pupupupp", []string{"pairs the same firmware"}, differIn(firmware, 1, 3, 5),
			faulty(narrowNIC, 0.92, allRails, 1, 3, 5)),
		deliveryOf("the same, on both sides of 90 %", "pupupupup", []string{"nic-loopback the same firmware"},
			differIn(firmware, 1, 3, 5, 7), faulty(narrowNIC, 0.88, allRails, 1, 3), faulty(narrowNIC, 0.9, allRails, 5, 7)),
		deliveryOf("a node misses a limit", "ppfpp", []string{"limit this node's NVLinks"}, faulty(slowNVLinks, 0.92, 1, 2),
			limitOf("test: all_reduce, scope: intra, engine: nccl, bytes: 1GiB", 0.95*simcluster.NCCLRate)),
	)
}
