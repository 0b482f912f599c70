package plan

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"testing"

	"busbw/collectives"
	"busbw/reports/record"
)

func allReduceOn(c *Cluster, nodes ...int) *Request {
	return &Request{
		Cluster: c, Ops: []collectives.Op{collectives.AllReduce}, Algorithms: []string{record.BestAlgorithm},
		Nodes: nodes, Sizes: []int64{64 << 20, 8, 1 << 20},
	}
}

func TestRatesInOtherUnitsAreDoubted(t *testing.T) {
	for _, c := range []struct{ old, new, warning string }{
		{"", "", ""},
		{"gb_per_s: 50", "gb_per_s: 100", ""},
		{"gb_per_s: 50", "gb_per_s: 400", "400 Gb/s, write 50"},
		{"450", "900", "both directions, write 450"},
		{"H100\nnvlink: {gb_per_s: 450", "B200\nnvlink: {gb_per_s: 900", ""},
		{"gpu: H100\nnvlink: {gb_per_s: 450", "nvlink: {gb_per_s: 900", ""},
	} {
		r, err := allReduceOn(mustRead(t, strings.Replace(statedH100, c.old, c.new, 1))).Run(t.Context())
		if got := strings.Join(r.Warnings, "\n"); err != nil || !strings.HasSuffix(got, c.warning) || c.warning == "" && got != "" {
			t.Errorf("%q: %q, %v", c.new, got, err)
		}
	}
}

func TestCasesKeepTheirOrder(t *testing.T) {
	q := allReduceOn(mustRead(t, statedH100), 4, 2)
	q.Engine = record.NativeEngine
	r, err := q.Run(t.Context())
	if err != nil || r.Len() != 6 {
		t.Fatal(r.Len(), err)
	}
	for i, got := range r.Designs[0].Series[0].Predictions {
		want, _, err := q.Cluster.Described().Fastest(collectives.AllReduce, q.Sizes[i%3], q.Nodes[i/3])
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("case %d: %+v, alone %+v, %v", i, got, want, err)
		}
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if r, err = q.Run(ctx); !errors.Is(err, context.Canceled) || r.Len() != 0 {
		t.Errorf("%d predictions after an interrupt, %v", r.Len(), err)
	}
}
