package measure

import (
	"bytes"
	"context"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

// withoutPlugin is a cluster whose second worker lacks the tuner plugin.
type withoutPlugin struct{ *simcluster.Cluster }

func (c withoutPlugin) NodeInfo(_ context.Context, m cluster.Member) (launch.NodeInfo, error) {
	return launch.NodeInfo{Host: m.Host, Tuner: m.Host != c.Workers()[1].Host}, nil
}

func TestAMissingPluginIsNamedBeforeTheFirstLaunch(t *testing.T) {
	for _, c := range []struct {
		engine, variable string
		isNamed          bool
	}{
		{record.NCCLEngine, "NCCL_ALGO", true}, {record.NCCLEngine, "NCCL_IB_SL", false}, {record.NativeEngine, "NCCL_ALGO", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			sim := withoutPlugin{&simcluster.Cluster{Nodes: 3, Ranks: 2}}
			o := newSweepOptions(t)
			o.Manifest.Engine = c.engine
			for i := range o.Manifest.Variants {
				o.Manifest.Variants[i].Settings = map[string]string{c.variable: strconv.Itoa(i)}
			}
			ctx, cancel := context.WithCancel(t.Context())
			var errs bytes.Buffer
			before := ""
			sim.EditReply = func(_ simcluster.Command, _ int, reply any) any {
				if ctx.Err() == nil {
					before = errs.String()
					cancel()
				}
				return reply
			}
			gather := func(context.Context) (Cluster, []cluster.Member, error) { return sim, sim.Workers(), nil }
			_, _ = Sweep(ctx, Setup{Errs: &errs, Gather: gather}, o) // interrupted in its first launch
			cancel()
			if isNamed := strings.Contains(before, "on "+sim.Workers()[1].Host+";"); isNamed != c.isNamed || before == "" {
				t.Errorf("%s on %s: before the first launch: %q", c.variable, c.engine, before)
			}
		})
	}
}
