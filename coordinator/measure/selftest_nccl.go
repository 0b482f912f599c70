package measure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/selftest"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// tryNCCL runs NCCL without any workaround, so that it is a control for busbw's own layers. If it fails, it runs again
// with the variables that avoid their failures, and then also without peer access, which may fail only for NCCL.
func (t *trial) tryNCCL(ctx context.Context) (verdict, error) {
	variables := slices.DeleteFunc(slices.Clone(t.outcome.With), func(w string) bool { return strings.HasPrefix(w, "--") })
	t.avoid, t.outcome.With = nil, nil
	v, failure := t.runNCCL(ctx, nil)
	if _, untried := errors.AsType[untriedError](failure); failure == nil || untried {
		return v, failure
	}
	if len(variables) > 0 && t.curesNCCL(ctx, variables) {
		return v, failure
	}
	mayUsePeers := t.ranks() > 1 && !slices.Contains(variables, string(noPeerAccess))
	isExplained := launch.KnownCause(failure).IsKnown() // without peer access, NCCL also does without NVLS, which would blame the wrong part
	if mayUsePeers && !isExplained && t.curesNCCL(ctx, append(variables, string(noPeerAccess))) {
		t.outcome.Path = selftest.PeerCopies
	}
	return v, failure
}

// curesNCCL reports whether NCCL passes with the variables, and if so records them in the outcome.
func (t *trial) curesNCCL(ctx context.Context, variables []string) bool {
	if ctx.Err() != nil {
		return false
	}
	_, err := t.runNCCL(ctx, variables)
	if err == nil {
		t.outcome.Avoid, t.outcome.Shown = strings.Join(variables, " "), nil
	}
	return err == nil
}

func (t *trial) runNCCL(ctx context.Context, variables []string) (v verdict, err error) {
	req, name := t.request(withNCCL), string(selftest.NCCL)
	for _, w := range variables {
		workaround(w).apply(req)
		name += " with " + w
	}
	t.setCases(req, []schedule.Op{schedule.AllReduce}, smallTrialBytes, largeTrialBytes)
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
			return absent("libnccl.so.2 was not found"), nil
		case l.None != "":
			return verdict{}, fmt.Errorf("%s: %s", t.nodes[i].Host, textfmt.Clean(l.None, 1000))
		}
		t.nodes[i].addVersions(map[string]string{record.ItemNCCL: l.Version})
	}
	if _, err := t.measureCases(ctx, b, req); err != nil {
		return verdict{}, err
	}
	path := ncclpath.Of(t.lastResult().Effective)
	t.outcome.Shown = selftest.ShownBy(path)
	if t.expectsRDMA() && path.Sockets {
		transports := t.lastResult().Effective[record.NCCLTransports]
		return verdict{}, fmt.Errorf("NCCL used TCP, although queue pairs work: %s; its log is in the archive", transports)
	}
	return passed("%s on %s", t.nodes[0].Versions[record.ItemNCCL], textfmt.Count(t.ranks(), "GPU")), nil
}
