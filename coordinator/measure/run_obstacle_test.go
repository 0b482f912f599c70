package measure

import (
	"testing"

	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
)

func TestTheAdviceOfNCCLsLoaderIsGivenOnce(t *testing.T) {
	c := chooser{nodes: make([]launch.Node, 1), abilities: []bench.Abilities{{NoNCCL: "file too short; repair it"}}}
	c.nodes[0].Host = "a"
	if got := c.obstacle(candidate{req: &bench.Request{}, path: onNCCL}); got.Why != "a: file too short" || got.Remedy != "repair it" {
		t.Errorf("cause %q, remedy %q", got.Why, got.Remedy)
	}
}
