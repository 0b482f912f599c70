package profile

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

// Each setting of a profile is accepted with the values before the bar, and refused with those after it.
func TestBoundsOfAProfile(t *testing.T) {
	limit := func(keys string) string { return "limits: [{source: s, unit: GB/s, " + keys + "}]" }
	const op, pair = "test: all_reduce, scope: global, at_least: 1, ", "test: pair, at_least: 1, "
	for _, c := range [][2]string{
		{"ranks: %s", "0 1024 | -1 1025"}, {"warn_percent: %s", "0 100 | -1 101"}, {"source_nodes: %s", "0 | -1"},
		{"max_oversubscription: %s", "0 1 1000000000 | 0.9 1000000001"},
		{"gpus: {source: s, count: %s}", "0 1024 | -1 1025"}, {"gpus: {source: s, nvlink_domain_nodes: %s}", "0 1024 | -1 1025"},
		{"nics: {source: s, count: %s}", "0 1024 | -1 1025"}, {"nics: {source: s, gbps: %s}", "0 99999 | -1 100000"},
		{"gpus: {source: %s}", "s | ''"}, {"nics: {source: %s}", "s | ''"},
		{limit("test: pair, at_least: %s"), "0.5 1000000000 | 0 1000000001"},
		{limit("test: pair latency, at_most: %s"), "0.5 1000000000 | 0 1000000001"},
		{limit("test: pair latency, at_most: 1, percentile: %s"), "0 50 99 | 1 90"},
		{limit(pair + "%s: 50"), "ranks nodes bytes lenient_below | percentile at_most max_nodes max_bytes measure_at latency_us"},
		{limit(pair + "scope: global, %s: true"), "nvls | mean per_rank"},
		{limit(op + "%s: -1"), "| ranks nodes max_nodes latency_us latency_us_per_rank"},
		{limit(op + "%s: 1000000001"), "max_bytes | lenient_below latency_us latency_us_per_rank"},
		{limit(op + "max_nodes: %s"), "2 | 1"}, {limit(op + "nodes: 4, max_nodes: %s"), "4 | 3"},
		{limit(op + "bytes: 8, max_bytes: %s"), "8 | 7"}, {limit(op + "bytes: 1024, max_bytes: 2048, measure_at: %s"), "1022 2048 | 1021 2049"},
		{limit(op + "mean: true, %s: 8"), "| bytes max_bytes"},
		{limit(op + "mean: true, bytes: 8, max_bytes: 8, %s: 8"), "ranks | measure_at latency_us latency_us_per_rank"},
		{limit("test: all_reduce, at_least: 1, per_rank: true, scope: %s"), "global | intra"},
		{"gpus: {source: s, nvlink_domain_nodes: %s}\n" + limit(op+"nvlink_domain: inside"), "2 | 1"},
		{"gpus: {source: s, nvlink_domain_nodes: 2}\n" + limit(op+"nvlink_domain: %s"), "between | outside"},
	} {
		for side, values := range strings.Split(c[1], "|") {
			for value := range strings.FieldsSeq(values) {
				text := "name: p\n" + fmt.Sprintf(c[0], value)
				if _, err := Parse(strings.NewReader(text), "p"); (err == nil) != (side == 0) {
					t.Errorf("%s: %v", text, err)
				}
			}
		}
	}
}

// A learned limit is 5 % below the median of the largest valid size. Of several types of device, the slowest sets it.
func TestKnownLearnedProfile(t *testing.T) {
	collective := func(bytes int64, gbps float64) record.Result {
		r := blockResult([]string{"a", "b"}, 8, bytes, gbps)
		r.Source = "busbw"
		return r
	}
	wrong, broken, both := collective(4096, 9), collective(4096, 9), twoRails(30.1, 30.1)
	wrong.Wrong, broken.Error, both.Root = new(int64(1)), "lost", nil
	p, _, err := Learn("p", []record.Result{
		collective(1024, 9), collective(2048, 200), collective(2048, 202), collective(2048, 202), collective(512, 9), wrong, broken,
		loopbackResult("a", "x:1", "host", 392, 400), loopbackResult("a", "y:1", "host", 193, 200), loopbackResult("a", "z:1", "host", 193, 300),
		loopbackResult("a", "x:1", "cuda", 392, 400), hostToDeviceResult("a", 0, 55), twoRails(40.1, 40.1), both,
	}, DefaultMargin)
	if err != nil {
		t.Fatal(err)
	}
	got := []any{p.Ranks, *p.WarnPercent}
	for _, l := range p.Limits {
		got = append(got, l.Test, l.Link, l.Engine, l.AtLeast)
	}
	expectValues(t, "8 0 all_reduce nccl 191 nic loopback 14.4 nic loopback 46.5 host to device 52.2 pair verbs 38 pair both ways verbs 28.5",
		got...)
}
