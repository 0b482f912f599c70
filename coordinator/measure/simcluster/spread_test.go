package simcluster

import "testing"

// As in the published fleet, a fifth of the ports lose over 5 % in host memory, and none more than a third.
func TestBackgroundSpreadsHostLoopback(t *testing.T) {
	isFaulty := func(p Port) bool { return p.Node == 0 }
	c := &Cluster{Nodes: 501, Ranks: 8, GPUs: &GPUs{}}
	c.AddBackground(1, isFaulty)
	low, worst := 0, 0.0
	for _, loss := range c.inHost {
		if worst = max(worst, loss); loss > 0.05 {
			low++
		}
	}
	if len(c.inHost) != 4000 || low < 760 || low > 920 || worst < 0.3 || worst > 0.33 {
		t.Errorf("%d of %d ports lose over 5 %%, and the worst %.3f", low, len(c.inHost), worst)
	}
	withoutGPUs := &Cluster{Nodes: 8, Ranks: 8}
	if withoutGPUs.AddBackground(1, isFaulty); withoutGPUs.inHost != nil {
		t.Error("nodes without GPUs have that spread")
	}
}
