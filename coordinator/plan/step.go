package plan

import (
	"errors"
	"fmt"
	"io"
	"time"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// Step is a training step: a computation, and Buckets consecutive collectives with Bytes in total.
type Step struct {
	Bytes   int64
	Buckets int
	Compute time.Duration
	// Overlap is the fraction of the communication, 0 to 1, that can run during the computation. It is free while
	// the computation lasts.
	Overlap float64
}

// Check returns an error if a field is out of range.
func (t Step) Check() error {
	switch {
	case t.Bytes < 1:
		return errors.New("a step must communicate at least 1 byte")
	case t.Buckets < 1 || int64(t.Buckets) > t.Bytes || t.Buckets > 1_000_000:
		return fmt.Errorf("%d buckets: expected 1 to 1000000, with at least a byte in each", t.Buckets)
	case !(t.Overlap >= 0 && t.Overlap <= 1):
		return fmt.Errorf("overlap %g: expected 0 to 1", t.Overlap)
	case t.Compute < 0:
		return fmt.Errorf("compute time %v: must not be negative", t.Compute)
	}
	return nil
}

// Exposed returns the seconds of communication that the step waits for.
func (t Step) Exposed(communication float64) float64 {
	hidden := min(t.Overlap*communication, t.Compute.Seconds())
	return communication - hidden
}

// of returns the step whose collectives each take the predicted time.
func (t Step) of(p *Prediction) *record.ModelStep {
	exposed := func(seconds float64) float64 { return t.Exposed(seconds * float64(t.Buckets)) }
	return &record.ModelStep{
		Bytes: t.Bytes, Buckets: t.Buckets, Compute: t.Compute.Seconds(), Overlap: t.Overlap,
		Exposed: record.Estimate{Likely: exposed(p.Seconds), Low: exposed(p.Low), High: exposed(p.High)},
	}
}

func (t Step) title(s *Series) string {
	return fmt.Sprintf("training step: %s of %s in %s, computation %v, %s of the communication can overlap it",
		s.title(), textfmt.Size(t.Bytes), textfmt.Count(t.Buckets, "bucket"), t.Compute, textfmt.Percent(t.Overlap))
}

// writeTable prints the step's time for each prediction.
func (t Step) writeTable(w io.Writer, s *Series) error {
	fmt.Fprintln(w, t.title(s))
	var rows [][]string
	for _, p := range s.Predictions {
		of := func(f func(float64) float64) Range {
			return Range{Low: f(p.Low * float64(t.Buckets)), High: f(p.High * float64(t.Buckets))}
		}
		all := p.Seconds * float64(t.Buckets)
		step := func(c float64) float64 { return t.Compute.Seconds() + t.Exposed(c) }
		share := func(c float64) float64 { return t.Exposed(c) / step(c) }
		rows = append(rows, []string{fmt.Sprint(p.Nodes), fmt.Sprint(p.Ranks), p.Algorithm,
			textfmt.Time(all) + p.mark(), textfmt.Time(t.Exposed(all)),
			textfmt.Time(step(all)), rangeText(of(step), textfmt.Time), textfmt.Percent(share(all)),
			rangeText(of(share), textfmt.Percent), p.bottlenecks()})
	}
	heads := []string{"NODES", "RANKS", "ALGORITHM", "COMMUNICATION", "EXPOSED", "STEP", "STEP RANGE", "SHARE", "SHARE RANGE", "BOUND BY"}
	if err := terminal.Draw(w, heads, "rrlrrrlrll", rows); err != nil {
		return err
	}
	_, err := fmt.Fprintln(w, "EXPOSED: communication that the step waits for. SHARE: EXPOSED / STEP.")
	return err
}
