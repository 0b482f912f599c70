package measure

import (
	"cmp"
	"context"
	"fmt"

	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// AutoEngine describes a sweep whose nodes decide its engine.
type AutoEngine struct {
	OnNCCL    *bench.Request // the baseline, whose variables may name the library
	NotNative error          // why the native engine cannot run the sweep; nil if it can
}

// chooseEngine returns the engine of a new sweep. It prints the choice, unless that is the user's.
func (s *sweep) chooseEngine(ctx context.Context) (string, error) {
	auto := s.opts.Auto
	if auto == nil {
		if s.opts.WhyNative != "" {
			s.sayNative(s.opts.WhyNative)
		}
		return s.Manifest.Engine, nil
	}
	nodes, err := launch.Nodes(s.members, s.Ranks)
	if err != nil {
		return "", err
	}
	abilities, err := s.surveyOnce(ctx, nodes, auto.OnNCCL, bench.SurveyGPUs)
	if err != nil {
		return "", cmp.Or(ctx.Err(), fmt.Errorf("looking for GPUs and NCCL: %w", err))
	}
	lacking, why := lackOfNCCL(nodes, abilities)
	switch sharing := gpuSharing(nodes, abilities); {
	case len(lacking) == 0 && sharing == "":
		fmt.Fprintf(s.Errs, "engine: NCCL %s, because every node has it and a GPU for each rank\n", abilities[0].NCCL)
		return record.NCCLEngine, nil
	case sharing != "":
		why = sharing
	case len(lacking) < len(nodes):
		return "", fmt.Errorf("%d of %d nodes cannot run NCCL: %s (%s); correct that, or leave them out with --exclude",
			len(lacking), len(nodes), textfmt.Hostlist(lacking), why)
	}
	if auto.NotNative != nil {
		return "", UsageError{fmt.Errorf("this sweep needs NCCL, which cannot run here (%s); without NCCL: %w", why, auto.NotNative)}
	}
	s.sayNative("NCCL cannot run here (" + why + ")")
	return record.NativeEngine, nil
}

func (s *sweep) sayNative(why string) {
	fmt.Fprintf(s.Errs, "engine: native (busbw's own schedules), because %s\n", why)
}

// lackOfNCCL returns the nodes that have no GPUs or no NCCL, and the reason of the first.
func lackOfNCCL(nodes []launch.Node, abilities []bench.Abilities) (hosts []string, why string) {
	for i, can := range abilities {
		if lack := cmp.Or(can.NoGPUs, can.NoNCCL); lack != "" {
			host := textfmt.SanitizeNode(nodes[i].Host)
			hosts, why = append(hosts, host), cmp.Or(why, host+": "+lack)
		}
	}
	return hosts, why
}

// gpuSharing says where ranks share a GPU, which NCCL refuses, or returns "".
func gpuSharing(nodes []launch.Node, abilities []bench.Abilities) string {
	for i, can := range abilities {
		if can.SharesGPUs || can.SharesWithNode {
			return "ranks share a GPU on " + textfmt.SanitizeNode(nodes[i].Host)
		}
	}
	return ""
}
