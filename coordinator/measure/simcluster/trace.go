package simcluster

import (
	"compress/gzip"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
)

// A Trace is the share of its usual rate that a transfer reaches, in equal steps of time.
type Trace struct {
	step, every float64 // seconds of a value, and from one launch to the next
	launches    [][]float64
}

// The noise that is drawn here matches two published data sets of repeated transfers between idle nodes. Its shapes are assumptions.
//
//   - github.com/DanieleDeSensi/cloud_noise_data (De Sensi et al., "Noise in the Clouds", 2022): MPI ping-pongs of 16 MiB.
//   - github.com/DanieleDeSensi/blink, branch sc24 (De Sensi et al., "Exploring GPU-to-GPU Communication", SC24): NCCL on Leonardo.
//
// A sample takes 50 ms, or on Leonardo 90 ms or more. Losses are against the median of a series. Quiet and busy are model-labelled.
//
//	fabric                                       samples  robust deviation  lose over 5 %  lose over 15 %
//	quiet InfiniBand: Azure, DEEP-EST, Leonardo   55 614  up to 0.7 %       0              0
//	quiet Slingshot: Alps                        109 242  up to 0.7 %       10             3
//	quiet EFA: AWS                                59 450  0.4 to 2.9 %      359            5
//	busy Aries: Piz Daint                         88 203  0.2 to 18 %       15 %           6 %
//	busy InfiniBand: Leonardo, across switches     5 000  0.1 to 28 %       31 %           15 %
//
// So a loss of 15 %, from which a pair test lags, is far outside the noise of a quiet fabric. No source has 400 Gb/s ports or many
// flows on ECMP, or shows which paths are disturbed together.

// AddQuietNoise gives all pairs the noise of the least steady quiet fabrics: each launch has its own level, and a few samples dip.
func (d *Delivery) AddQuietNoise() {
	const launches, steps, spread, dipChance, maxDip = 500, 70, 0.007, 0.02, 0.06
	r, t := d.source(100), &Trace{step: 0.02, every: 7}
	for range launches {
		shares, level := make([]float64, steps), 1+spread*r.NormFloat64()
		for i := range shares {
			shares[i] = level
			if r.Float64() < dipChance {
				shares[i] -= between(r, 0, maxDip)
			}
		}
		t.launches = append(t.launches, shares)
	}
	d.Recorded = Recorded{WithinLeaf: t, AcrossLeaves: t}
}

// AddOtherTraffic puts other jobs on all uplinks. They leave as much as in one of four busy series of Leonardo.
func (d *Delivery) AddOtherTraffic() {
	r := d.source(101)
	t := drawBusyTrace(r, pick(r, 0.89, 0.85, 0.70, 0.54), between(r, 0.1, 0.85))
	d.Recorded = Recorded{AcrossLeaves: t, Collective: t, Together: pick(r, OnePath, AllRails, LeafToLeaf)}
}

// drawBusyTrace returns 100 s with a log-normal load, which leaves about a mean share. Consecutive steps have the correlation.
func drawBusyTrace(r *rand.Rand, mean, correlation float64) *Trace {
	const steps, sigma = 1000, 0.55
	shares, z := make([]float64, steps), r.NormFloat64()
	for i := range shares {
		z = correlation*z + math.Sqrt(1-correlation*correlation)*r.NormFloat64()
		shares[i] = math.Pow(mean, math.Exp(sigma*z-sigma*sigma/3))
	}
	return &Trace{step: 0.1, every: 0.1 * steps, launches: [][]float64{shares}}
}

// ReadTrace reads a recording, and panics if it cannot. The file is compressed with gzip. It has comments that begin with #, a line
// such as "step_ms 20 every_s 16.7", and a line of shares in thousandths for each launch.
func ReadTrace(path string) *Trace {
	t, err := readTrace(path)
	if err != nil {
		panic(fmt.Errorf("read the trace %s: %w", path, err))
	}
	return t
}

func readTrace(path string) (*Trace, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(z)
	if err != nil {
		return nil, err
	}
	t := &Trace{}
	for line := range strings.Lines(string(text)) {
		if err := t.parseLine(line); err != nil {
			return nil, err
		}
	}
	return t, nil
}

func (t *Trace) parseLine(line string) error {
	switch {
	case strings.HasPrefix(line, "#"):
		return nil
	case strings.HasPrefix(line, "step_ms"):
		_, err := fmt.Sscanf(line, "step_ms %g every_s %g", &t.step, &t.every)
		t.step /= 1000
		return err
	}
	var shares []float64
	for word := range strings.FieldsSeq(line) {
		thousandths, err := strconv.Atoi(word)
		if err != nil {
			return err
		}
		shares = append(shares, float64(thousandths)/1000)
	}
	t.launches = append(t.launches, shares)
	return nil
}
