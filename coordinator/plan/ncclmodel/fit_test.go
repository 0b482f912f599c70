package ncclmodel

import (
	"cmp"
	"math"
	"slices"
)

// unknown is a parameter with the value at which every fit starts, and its upper bound.
type unknown struct {
	name        string
	value       *float64
	start, most float64
}

// unknowns starts from NCCL's constants where it has one, and from round numbers elsewhere.
func (p *parameters) unknowns() []unknown {
	return []unknown{
		{"ampere.overhead", &p.ampere.overhead, 6.6, 100},
		{"ampere.hop", &p.ampere.hop, 0.6, 100},
		{"hopper.overhead", &p.hopper.overhead, 6.6, 100},
		{"hopper.hop", &p.hopper.hop, 0.6, 100},
		{"blackwell.overhead", &p.blackwell.overhead, 6.6, 100},
		{"blackwell.hop", &p.blackwell.hop, 0.6, 100},
		{"p2pOverhead", &p.p2pOverhead, 2, 100},
		{"rampUp", &p.rampUp, 10, 1000},
		{"hostRate", &p.hostRate, 1, 100},
		{"verbsLatency", &p.verbsLatency, 5, 100},
		{"pluginLatency", &p.pluginLatency, 20, 1000},
		{"ringStep", &p.ringStep, 0.2, 1},
		{"peerCost", &p.peerCost, 0.5, 1},
		{"nvlinkEfficiency", &p.nvlinkEfficiency, 0.8, 1},
		{"verbsEfficiency", &p.verbsEfficiency, 0.96, 0.99},
		{"pluginEfficiency", &p.pluginEfficiency, 0.96, 0.99},
		{"nvlsEfficiency", &p.nvlsEfficiency, 0.9, 1},
		{"p2pEfficiency", &p.p2pEfficiency, 0.9, 1},
		{"rackLoss", &p.rackLoss, 0.05, 1},
		{"treeChunk", &p.treeChunk, 128 << 10, 1 << 30},
		{"nvlsChunk", &p.nvlsChunk, 2 << 20, 1 << 30},
		{"linkOverlap", &p.linkOverlap, 4, 100},
		{"stepOverlap", &p.stepOverlap, 2, 100},
	}
}

func logErrors(p *parameters, points []point) []float64 {
	errs := make([]float64, len(points))
	for i := range points {
		x := &points[i]
		errs[i] = math.Log(x.seconds / x.under(p).estimate(p, x.op, x.bytes, x.nodes).Seconds)
	}
	return errs
}

// fitParameters minimizes the weighted sum of absolute log errors, by reweighted Gauss-Newton steps on the
// logarithms of the parameters.
func fitParameters(points []point) parameters {
	const (
		iterations = 12
		delta      = 1e-4
		smooth     = 0.03 // errors below this count quadratically
		damping    = 2
	)
	var p parameters
	unknowns := p.unknowns()
	for _, u := range unknowns {
		*u.value = u.start
	}
	base := weights(points)
	for range iterations {
		errs := logErrors(&p, points)
		w := make([]float64, len(points))
		for i := range w {
			x := &points[i]
			noise := 0.2 + x.under(&p).estimate(&p, x.op, x.bytes, x.nodes).Shares.Latency // latencies differ more than rates
			w[i] = base[i] / noise / math.Hypot(errs[i], smooth)
		}
		slopes := make([][]float64, len(unknowns))
		for k, u := range unknowns {
			old := *u.value
			*u.value *= math.Exp(delta)
			slopes[k] = logErrors(&p, points)
			*u.value = old
			gradient := 0.0
			for i := range errs {
				slopes[k][i] = (errs[i] - slopes[k][i]) / delta
				gradient += w[i] * slopes[k][i] * errs[i]
			}
			if old == u.most && gradient > 0 {
				clear(slopes[k]) // held at its bound
			}
		}
		for k, step := range leastSquares(slopes, errs, w, damping) {
			u := unknowns[k]
			*u.value = min(*u.value*math.Exp(max(-0.5, min(step, 0.5))), u.most)
		}
	}
	return p
}

// leastSquares solves the weighted normal equations, with damping added to the diagonal.
func leastSquares(columns [][]float64, y, w []float64, damping float64) []float64 {
	n := len(columns)
	rows := make([][]float64, n)
	for a := range rows {
		rows[a] = make([]float64, n+1)
		rows[a][a] = damping
		for b, column := range append(slices.Clone(columns), y) {
			for i := range y {
				rows[a][b] += w[i] * columns[a][i] * column[i]
			}
		}
	}
	for a, pivot := range rows {
		for b, row := range rows {
			if factor := row[a] / pivot[a]; b != a {
				for c := range row {
					row[c] -= factor * pivot[c]
				}
			}
		}
	}
	x := make([]float64, n)
	for a, row := range rows {
		x[a] = row[n] / row[a]
	}
	return x
}

// miss is the error of a point under parameters that were fitted without its cluster.
type miss struct {
	point
	parameters *parameters
	features   features
	logError   float64
}

// leaveOneOut refits the parameters once per cluster.
func leaveOneOut(points []point) (all []miss) {
	for _, name := range clusters(points) {
		p := fitParameters(slices.DeleteFunc(slices.Clone(points), func(x point) bool { return x.cluster == name }))
		for _, x := range points {
			if x.cluster == name {
				s := x.under(&p)
				j, e := s.job(x.nodes), s.estimate(&p, x.op, x.bytes, x.nodes)
				all = append(all, miss{x, &p, j.features(x.op, e), math.Log(x.seconds / e.Seconds)})
			}
		}
	}
	return all
}

// fitErrors fits the mean absolute error by maximum likelihood, for errors with a Laplace distribution and weights
// that are not negative. The interval leaves out a twentieth of the errors on each side.
// SHARP and hosts without peer access have rules of their own.
func fitErrors(misses []miss) errorModel {
	misses = slices.DeleteFunc(slices.Clone(misses), func(x miss) bool { return x.system.SHARP || x.system.Path == ThroughHost })
	points := make([]point, len(misses))
	for i := range misses {
		points[i] = misses[i].point
	}
	w := weights(points)
	var m errorModel
	for k := range m.weights {
		m.weights[k] = 0.1
	}
	for range 300 {
		var observed, expected features
		for i := range misses {
			x := &misses[i]
			typical := m.sum(x.features)
			for k, f := range x.features {
				observed[k] += w[i] * f * math.Abs(x.logError) / (typical * typical)
				expected[k] += w[i] * f / typical
			}
		}
		for k := range m.weights {
			m.weights[k] *= math.Sqrt(observed[k] / expected[k])
		}
	}
	scaled := make([]float64, len(misses))
	for i := range misses {
		scaled[i] = misses[i].logError / m.sum(misses[i].features)
	}
	m.faster, m.slower = -quantile(scaled, 0.05), quantile(scaled, 0.95)
	return m
}

// quantile interpolates between neighbours.
func quantile(values []float64, q float64) float64 {
	sorted := slices.SortedFunc(slices.Values(values), cmp.Compare)
	at := q * float64(len(sorted)-1)
	low, high := sorted[int(at)], sorted[int(math.Ceil(at))]
	return low + (high-low)*(at-math.Floor(at))
}
