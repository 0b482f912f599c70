package measure

import (
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/bench"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// An Obstacle keeps a run from the tests for which its profile has limits. It is zero if there is none, or if the flags are the cause.
type Obstacle struct {
	Why, Remedy string
}

func obstacleOfError(err error) Obstacle {
	return Obstacle{Why: err.Error(), Remedy: conclusion.NextCorrect}
}

// obstacle returns why some node cannot use a candidate's path.
func (c *chooser) obstacle(try candidate) Obstacle {
	for i, can := range c.abilities {
		if why, remedy := obstacleOf(can, try.path, try.req.Memory, c.abilities[0].NCCL); why != "" {
			return Obstacle{Why: c.nodes[i].Host + ": " + strings.TrimSuffix(why, ": "+remedy), Remedy: remedy}
		}
	}
	return Obstacle{}
}

// obstacleOfGPUs returns why the job cannot use all GPUs of the profile on some node.
func (c *chooser) obstacleOfGPUs(topologies []record.Topology) Obstacle {
	if c.fitted.GPUs == nil {
		return Obstacle{}
	}
	if slices.ContainsFunc(c.abilities, func(can bench.Abilities) bool { return can.NoGPUs != "" }) {
		return c.obstacle(candidate{req: c.run.Request, path: onNCCL})
	}
	for _, t := range topologies {
		if found, fits := c.fitted.Hardware(t); !fits {
			return Obstacle{Why: fmt.Sprintf("%s: GPUs: %s, expected %s", t.Node, found[0].Got, found[0].ShortWant()), Remedy: found[0].Remedy}
		}
	}
	for i, can := range c.abilities {
		if c.Ranks && (can.SharesGPUs || c.nodes[i].Ranks < c.fitted.GPUs.Count) {
			return Obstacle{
				Why: fmt.Sprintf("%s: the job does not have one rank on each of %d GPUs", c.nodes[i].Host, c.fitted.GPUs.Count),
				Remedy: "give it all GPUs (CUDA_VISIBLE_DEVICES, the allocation, the worker's --ranks); " +
					"busbw check shows any that CUDA cannot use",
			}
		}
	}
	return Obstacle{}
}

// lackOfLimits is the obstacle of a profile that has no limit for collectives on the nodes.
func lackOfLimits() Obstacle {
	return Obstacle{
		Why:    "it has none for collectives on these nodes",
		Remedy: "choose another profile (busbw profile list), or derive one from healthy nodes (busbw profile learn)",
	}
}
