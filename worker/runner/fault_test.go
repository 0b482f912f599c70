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

// Before 2.24, NCCL's log goes to /dev/null during timing. Its last error may then be a warning that it has survived.
func TestLastErrorExplainsAFailureWithoutALog(t *testing.T) {
	const survived, fresh = "Call to ibv_create_cq failed", "Call to ibv_reg_mr failed with error Bad address"
	r := new(runner)
	memoryNCCLLog(t, &r.nccl.log)("n1:10:11 [0] misc/ibvwrap.cc:1 NCCL WARN " + survived + "\n")
	r.nccl.log.markPassed()
	r.nccl.log.muted, r.nccl.log.redirected = true, true
	for last, isExplained := range map[string]bool{survived: false, fresh: true, "Failed to open libibverbs.so[.1]": false, "": false} {
		f := r.fault(&nccl.Error{Code: 1, Last: last})
		expectKnown(t, last, []any{f.Diagnosis != "", f.Remedy != "", !strings.Contains(f.Text+f.Chain, "Xid")},
			[]any{isExplained, isExplained, isExplained})
	}
}

func TestFailedConnectionIsLeftToTheCoordinator(t *testing.T) {
	const warning = "socketStartConnect: connect to 192.0.2.7<4711> failed : No route to host"
	r := new(runner)
	memoryNCCLLog(t, &r.nccl.log)("n1:10:11 [0] misc/socket.cc:1 NCCL WARN " + warning + "\n")
	if f := r.fault(&nccl.Error{Code: 2, Last: warning}); f.Connect == nil || f.Connect.To.String() != "192.0.2.7" || f.Diagnosis != "" {
		t.Errorf("%+v", f)
	}
}
