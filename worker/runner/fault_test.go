package runner

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/collectives/transport"
	"busbw/coordinator/launch"
	"busbw/worker/nccl"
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

func TestFaultHasWarningsOnlyIfNCCLFailed(t *testing.T) {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	defer log.Close()
	_, err = log.WriteString("\nn1:10:11 [0] transport/net_ib.cc:1698 NCCL WARN MARKER\n")
	must(t, err)
	r := new(runner)
	r.nccl.log.file = log
	for name, c := range map[string]struct {
		err  error
		link string
		want bool
	}{
		"NCCL's error":    {&nccl.Error{Code: 2}, "", true},
		"on NCCL":         {&transport.LinkError{Link: "nccl", Err: io.EOF}, "nccl", true},
		"after an abort":  {&transport.LinkError{Link: "nccl", Err: nccl.ErrGone}, "nccl", false},
		"on another link": {&transport.LinkError{Link: "tcp", Err: io.EOF}, "tcp", false},
	} {
		f := r.fault(c.err)
		expectKnown(t, name, []any{f.Link, strings.Contains(f.Text, "MARKER"), strings.Contains(f.Chain, "MARKER")},
			[]any{c.link, c.want, c.want})
	}
	own := launch.Fault{Node: 3, Rank: 25, Peer: 8, Consequence: true}
	expectKnown(t, "a child's fault is passed on", *r.fault(&childError{own}), own)
}

func TestCauseNamesThePeersPortOnce(t *testing.T) {
	for _, c := range []struct {
		link, cause string
		want        int
	}{{"verbs", "lost", 1}, {"verbs", "lost PORT", 1}, {"tcp", "lost", 0}} {
		text := causeOf(&transport.LinkError{Link: c.link, Addr: "PORT", Err: errors.New(c.cause)})
		expectKnown(t, c.link+": "+text, strings.Count(text, "PORT"), c.want)
	}
}
