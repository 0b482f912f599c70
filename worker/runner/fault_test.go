package runner

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"busbw/collectives/transport"
)

func TestFaultSeparatesCauseFromChain(t *testing.T) {
	cause := errors.New("CAUSE")
	link := func(err error) error {
		return &transport.LinkError{Rank: 7, Peer: 9, Link: transport.LinkVerbs, Err: err}
	}
	in := func(err error) error { return &transport.RankError{Rank: 7, Doing: "STEP", Err: err} }
	for _, c := range []struct {
		err         error
		text        string
		peer, steps int
		hasRemedy   bool
	}{
		{in(in(link(cause))), "CAUSE", 9, 2, false},
		{in(fmt.Errorf("%w HINT", in(cause))), "CAUSE HINT", -1, 2, false},
		{link(transport.ErrNoConnection), transport.ErrNoConnection.Error(), 9, 0, true},
	} {
		f := new(runner).fault(c.err)
		if f.Text != c.text || f.Rank != 7 || f.Peer != c.peer || (f.Remedy != "") != c.hasRemedy {
			t.Errorf("%v: %+v", c.err, f)
		}
		if strings.Count(f.Chain, "STEP") != c.steps || strings.Count(f.Chain, "7") != 1 {
			t.Errorf("chain %q: expected %d steps, and the rank once", f.Chain, c.steps)
		}
	}
}
