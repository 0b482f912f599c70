package plan

import (
	"fmt"
	"math"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/record"
	"busbw/reports/render"
)

// minFittedShare is the share of a measured time that a link must take for its rate to count as fitted.
const minFittedShare = 1.0 / 3

// showsRate reports whether points, which w was fitted to, determine the bandwidth of their path. Small messages never do: their
// time grows with their size for other reasons too, such as copies and changes of protocol. Whole chunks do, because larger
// collectives only send more of them.
func showsRate(points []point, w PathModel) bool {
	return slices.ContainsFunc(points, func(p point) bool {
		return p.message >= p.chunk || p.message > largeMessage && p.g/w.bandFor(p.message).At[likelyCase].GBps > minFittedShare*p.seconds
	})
}

// leaveRateOpen gives the fits of one path and rank count a band for the messages beyond their points. Its bandwidth is between
// what the points reached and that of the described path, which may be nil, or else of the fastest product.
func leaveRateOpen(fits []Fit, points []point, described PathModel) error {
	var reached float64
	var message, bytes int64
	for i := range points {
		p := &points[i]
		atOneGBps, err := p.simulate(0, 1)
		if err != nil {
			return err
		}
		reached, message, bytes = max(reached, atOneGBps/p.seconds), max(message, p.message), max(bytes, p.bytes)
	}
	for i := range fits {
		w := fits[i].Model
		last := &w[len(w)-1]
		last.UpTo = message
		b := Band{UpTo: math.MaxInt64, At: last.At, Alpha: last.Alpha, OpenAbove: bytes}
		fastest := hardware.Blackwell.BoardGBps()
		if fits[i].Path == record.CrossScope {
			fastest = hardware.FastestPortGbps() / 8
		}
		b.At[likelyCase] = schedule.Class{GBps: reached} // that rate includes the latency
		if described != nil {
			fastest = described[0].At[bestCase].GBps
			b.At[likelyCase] = schedule.Class{Alpha: last.At[likelyCase].Alpha, GBps: max(reached, described[0].At[likelyCase].GBps)}
		}
		b.GBps = Range{Low: reached, High: max(reached, fastest)}
		b.At[worstCase].GBps, b.At[bestCase].GBps = b.GBps.Low, b.GBps.High
		fits[i].Model = append(w, b)
	}
	return nil
}

// hasOpenRate reports whether a case needs a bandwidth that the measurements do not determine.
func (m *Machine) hasOpenRate(op schedule.Op, algorithm string, bytes int64, nodes int) bool {
	return slices.ContainsFunc(m.measuredPaths(op, algorithm, nodes), func(p measuredPath) bool {
		above := p.model[len(p.model)-1].OpenAbove
		return above > 0 && bytes > above
	})
}

// openRates describes each bandwidth that the measurements do not determine, and the run that would.
func (m *Measured) openRates() (texts []string) {
	for _, f := range m.Fits {
		b := f.Model[len(f.Model)-1]
		if f.Algorithm != "" || b.OpenAbove == 0 {
			continue
		}
		where := "between nodes"
		if f.Path == record.IntraScope {
			where = "within a node"
		}
		texts = append(texts, fmt.Sprintf("bandwidth %s, on %s: sizes up to %s do not determine it; the ranges cover %s to %s GB/s, "+
			"and the likely values use %s; to decide, add the results of busbw run --sizes 8,64K,1M,64M",
			where, textfmt.Count(f.Ranks, "rank"), textfmt.Size(b.OpenAbove), render.ThreeDigits(b.GBps.Low), render.ThreeDigits(b.GBps.High),
			render.ThreeDigits(b.At[likelyCase].GBps)))
	}
	return texts
}
