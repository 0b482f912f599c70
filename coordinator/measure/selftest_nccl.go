package measure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives"
	"busbw/coordinator/bench"
	"busbw/coordinator/selftest"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// tryNCCL runs NCCL without any workaround, so that it is a control for busbw's own layers. If it fails, it runs again
// with the variables that avoid their failures.
func (t *trial) tryNCCL(ctx context.Context) (verdict, error) {
	variables := slices.DeleteFunc(slices.Clone(t.outcome.With), func(w string) bool { return strings.HasPrefix(w, "--") })
	t.avoid, t.outcome.With = nil, nil
	v, failure := t.runNCCL(ctx, nil)
	if _, untried := errors.AsType[untriedError](failure); failure == nil || untried || len(variables) == 0 || ctx.Err() != nil {
		return v, failure
	}
	if _, err := t.runNCCL(ctx, variables); err == nil {
		t.outcome.Avoid, t.outcome.Shown = strings.Join(variables, " "), nil
	}
	return v, failure
}

func (t *trial) runNCCL(ctx context.Context, variables []string) (v verdict, err error) {
	req, name := t.request(withNCCL), string(selftest.NCCL)
	for _, w := range variables {
		workaround(w).apply(req)
		name += " with " + w
	}
	t.setCases(req, []collectives.Op{collectives.AllReduce}, smallTrialBytes, largeTrialBytes)
	req.Scopes = []string{record.GlobalScope}
	err = t.launch(ctx, name, req, shape{ranks: t.ranks()}, func(ctx context.Context, b *bench.Bench) (err error) {
		v, err = t.measureNCCL(ctx, b, req)
		return err
	})
	return v, err
}

func (t *trial) measureNCCL(ctx context.Context, b *bench.Bench, req *bench.Request) (verdict, error) {
	if b.NodesShareGPU() {
		return absent("the two nodes share a GPU"), nil
	}
	libraries, err := b.ProbeNCCL(ctx)
	if err != nil {
		return verdict{}, err
	}
	for i, l := range libraries {
		switch {
		case l.Absent:
			return absent("libnccl.so.2 is not on the library path"), nil
		case l.None != "":
			return verdict{}, fmt.Errorf("%s: %s", t.nodes[i].Host, textfmt.Clean(l.None, 1000))
		}
		t.nodes[i].addVersions(map[string]string{record.ItemNCCL: l.Version})
	}
	if _, err := t.measureCases(ctx, b, req); err != nil {
		return verdict{}, err
	}
	transports := t.lastResult().Effective[record.NCCLTransports]
	t.outcome.Shown = selftest.ShownBy(transports)
	if t.expectsRDMA() && strings.Contains(transports, selftest.NCCLSockets) {
		return verdict{}, fmt.Errorf("NCCL used TCP, although queue pairs work: %s; its log is in the archive", transports)
	}
	return passed("%s on %s", t.nodes[0].Versions[record.ItemNCCL], textfmt.Count(t.ranks(), "GPU")), nil
}
