package accept

import (
	"strings"
	"testing"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestThrottlingAndRateUnderLoad(t *testing.T) {
	quiet, hot, atTarget := strings.Repeat(".", 16), strings.Repeat("F", 16), strings.Repeat("t", 16)
	warm := strings.Repeat("w", 16)
	for _, c := range []struct {
		rule, readings string  // F fails, w is a thermal slowdown that warns, and t is the temperature target
		seconds        int     // between readings
		later, peer    float64 // the rate after two readings of 100, and that of a second GPU
		want           string  // throttling and rate
	}{
		{"lost boost", quiet, 5, 85.1, 0, "pass pass"},
		{"a clear fall", quiet, 5, 84.9, 0, "pass warn"},
		{"its peer is as slow", quiet, 5, 50, 50, "pass warn"},
		{"its peer confirms it", quiet, 5, 50, 100, "pass fail"},
		{"throttling confirms it", hot, 5, 50, 50, "fail fail"},
		{"a brake from the start", hot, 5, 100, 0, "fail pass"},
		{"a moment confirms nothing", "F" + quiet, 5, 50, 0, "warn warn"},
		{"three over 10 s", "FFF" + quiet, 5, 100, 0, "fail pass"},
		{"three over 8 s", quiet + "FFF", 4, 100, 0, "warn pass"},
		{"two in a row", "FF.F" + quiet, 60, 100, 0, "warn pass"},
		{"a quarter", "F...F...", 5, 100, 0, "fail pass"},
		{"less", "F...F....", 5, 100, 0, "warn pass"},
		{"one of two", "F.", 5, 100, 0, "warn pass"},
		{"heat at full speed", warm, 5, 99, 100, "warn pass"},
		{"heat and lost boost", warm, 5, 85.1, 0, "warn pass"},
		{"heat and a clear fall", warm, 5, 84.9, 0, "fail fail"},
		{"heat, and its peer is as slow", warm, 5, 80, 80, "fail fail"},
		{"heat, and its peer is faster", warm, 5, 89, 100, "fail fail"},
		{"a moment of heat", "w" + quiet, 5, 50, 0, "warn warn"},
		{"a moment of failure in that heat", "F" + warm, 5, 100, 0, "warn pass"},
		{"alone at its target", atTarget, 5, 50, 0, "warn warn"},
		{"the warmer of two cards", atTarget, 5, 75.1, 100, "warn warn"},
		{"too slow for that", atTarget, 5, 74.9, 100, "warn fail"},
	} {
		var log BurnLog
		idle := record.Finding{ID: findingid.GPUThrottle, Node: "a", Verdict: record.Pass, Device: record.GPUDevice(3, "0000:1a:00.0")}
		unloaded := idle
		unloaded.Verdict, unloaded.Device = record.Fail, record.GPUDevice(0, "0000:3c:00.0")
		for i, reading := range c.readings {
			r, f := BurnReading{Node: "a", Device: "GPU 0", PCI: idle.Device.PCI, GFLOPS: 100}, idle
			if i >= 2 {
				r.GFLOPS = c.later
			}
			switch reading {
			case 'F':
				f.Verdict = record.Fail
			case 'w':
				f.Verdict, f.State = record.Warn, record.ThermalSlowdown
			case 't':
				f.Verdict, f.State = record.Warn, record.AtTemperatureTarget
			}
			log.Add(r)
			log.Add(BurnReading{Node: "a", Device: "GPU 1", PCI: "0000:2b:00.0", GFLOPS: c.peer})
			log.AddCheck(f, time.Duration(i*c.seconds)*time.Second)
			log.AddCheck(unloaded, 0)
		}
		checks := log.UpdateChecks([]record.Finding{idle})
		expectThat(t, c.rule, "1 "+c.want, len(checks), checks[0].Verdict, log.Findings()[1].Verdict)
	}
}

func TestIdleClockIsNotTheLowestUnderLoad(t *testing.T) {
	var log BurnLog
	log.Add(BurnReading{})
	for _, mhz := range []float64{345, 1900, 1700, 345, 1800} {
		f := record.Finding{ID: findingid.GPUClocks, Verdict: record.Pass, Measured: record.Measured{Value: mhz}}
		if mhz == 345 {
			f.Verdict = record.NA
		}
		log.AddCheck(f, 0)
	}
	expectThat(t, "MHz", "1700", log.UpdateChecks(nil)[0].Measured.Value)
}

func TestClockOfAGPUThatIsNeverBusyDoesNotPass(t *testing.T) {
	var log BurnLog
	log.Add(BurnReading{})
	log.AddCheck(record.Finding{ID: findingid.GPUClocks, Verdict: record.NA}, 0)
	checks := log.UpdateChecks([]record.Finding{{ID: findingid.GPUClocks, Verdict: record.Pass}})
	if len(checks) != 1 || checks[0].Verdict != record.NA {
		t.Errorf("%+v, want one finding that does not apply", checks)
	}
}
