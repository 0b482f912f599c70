package simcluster

import (
	"bytes"
	"compress/gzip"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
)

// Leonardo's busy series have a spread of up to 28 %, and 15 % of their samples lose over 15 % against their median.
func TestBusyTraceIsLikeTheMeasuredOnes(t *testing.T) {
	lost, all := 0, 0
	for _, mean := range []float64{0.99, 0.89, 0.85, 0.70, 0.54} {
		shares := drawBusyTrace(rand.New(rand.NewPCG(1, 2)), mean, 0.5).launches[0]
		if got := sliceutil.Sum(shares) / float64(len(shares)); math.Abs(got-mean) > 0.02 || slices.Max(shares) > 1 {
			t.Errorf("a mean of %.3f, expected %g", got, mean)
		}
		usual := stats.Median(shares)
		lost, all = lost+sliceutil.Count(shares, func(share float64) bool { return share < 0.85*usual }), all+len(shares)
	}
	if share := float64(lost) / float64(all); share < 0.12 || share > 0.18 {
		t.Errorf("%.3f of the samples lose over 15 %%", share)
	}
}

func TestReadTrace(t *testing.T) {
	var b bytes.Buffer
	z, path := gzip.NewWriter(&b), filepath.Join(t.TempDir(), "trace.gz")
	if _, err := z.Write([]byte("# made up\nstep_ms 20 every_s 7\n1000 500\n250\n")); err != nil || z.Close() != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, b.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := ReadTrace(path); !reflect.DeepEqual(got, &Trace{step: 0.02, every: 7, launches: [][]float64{{1, 0.5}, {0.25}}}) {
		t.Errorf("%+v", got)
	}
}
