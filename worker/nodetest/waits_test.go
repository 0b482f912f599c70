package nodetest

import (
	"math"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/stats"
)

// waitsOf runs an AllReduce on the model and returns its waits, which must add up to its time.
func waitsOf(t *testing.T, c modelled, flags string) record.Waits {
	t.Helper()
	r := c.command(t, nil, strings.Fields("run --op all_reduce -c 0 -w 2 -n 3 "+flags)...)
	if r.Waits == nil {
		t.Fatalf("%s: no waits", flags)
	}
	seconds := stats.Median(r.Seconds)
	t.Logf("%s: %.4g s, %+v", flags, seconds, *r.Waits)
	if total := r.Waits.Slowest.Total(); math.Abs(total/seconds-1) > 0.15 {
		t.Errorf("%s: the slowest rank's times add up to %.4g s, but a collective takes %.4g s", flags, total, seconds)
	}
	return *r.Waits
}

func expectShare(t *testing.T, what string, seconds float64, of record.RankWaits, atLeast float64) {
	t.Helper()
	if seconds < atLeast*of.Total() {
		t.Errorf("%s has %.0f %% of %+v, expected at least %.0f %%", what, 100*seconds/of.Total(), of, 100*atLeast)
	}
}

// startWithSlowLink starts two nodes. The second has a tenth of the rate on one link of its rank 1.
func startWithSlowLink(t *testing.T, link part) modelled {
	t.Helper()
	good, bad := New(platform("hgx-h100"), 1), New(platform("hgx-h100"), 2)
	bad.scale(link, 1, 0.1)
	return startModelledMachines(t, good, bad)
}

func TestSlowPortShowsAsNICTime(t *testing.T) {
	c := startWithSlowLink(t, partPort)
	for _, timing := range []string{"-z 3", "-z 0", "-z 1", "-z 2 -m 2"} {
		w := waitsOf(t, c, "--scope global --algo hierarchical --sizes 32M "+timing)
		expectShare(t, timing+": the NIC", w.Slowest.NIC, w.Slowest, 0.8)
		expectShare(t, timing+": the median rank's peer", w.Median.Peer, w.Median, 0.5)
		if w.Slowest.Rank%8 != 1 {
			t.Errorf("%s: the slowest rank is %d, expected one on the rail of the slow port", timing, w.Slowest.Rank)
		}
	}
}

func TestSlowNVLinkShowsAsStreamTime(t *testing.T) {
	c := startWithSlowLink(t, partNVLink)
	for _, flags := range []string{"--scope intra", "--scope intra -z 0"} {
		w := waitsOf(t, c, "--algo hierarchical --sizes 32M "+flags)
		expectShare(t, flags+": the stream", w.Slowest.Stream, w.Slowest, 0.8)
		if w.Slowest.Host != "hgx-h100-02" {
			t.Errorf("%s: the slowest rank is on %s, expected the node with the slow link", flags, w.Slowest.Host)
		}
	}
}

func TestTinySizesShowAsDriverTime(t *testing.T) {
	w := waitsOf(t, startModelled(t, 1), "--scope intra --sizes 64")
	expectShare(t, "the driver", w.Median.Driver, w.Median, 0.5)
	if w.Median.NIC != 0 {
		t.Errorf("%g s for the NIC inside a node", w.Median.NIC)
	}
}
