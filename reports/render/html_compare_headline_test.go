package render

import (
	"fmt"
	"html"
	"math"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// A seededCurve has the times of a setting, in seconds, at curveSizes.
type seededCurve []float64

var curveSizes = []int64{8, 4 << 10, 256 << 10, 16 << 20, 1 << 30}

// seededCurves returns a baseline and a variant. The variant's latency and bandwidth are equal or clearly different, and it may
// have a dip, so that what is significant follows from the curves.
func seededCurves(random *rand.Rand) (base, variant seededCurve) {
	factor := func() float64 { return []float64{0.4, 0.8, 1, 1.25, 1.6}[random.IntN(5)] }
	latency, rate := 1e-5*(1+5*random.Float64()), 1e10*(1+20*random.Float64())
	small, large := factor(), factor()
	for i, size := range curveSizes {
		base = append(base, latency+float64(size)/rate)
		variant = append(variant, base[i]*[]float64{small, small, factor(), large, large}[i]*(1+0.002*float64(i)))
	}
	return base, variant
}

// trial returns launches of a curve, whose median is the curve.
func (c seededCurve) trial(name string, launches int) compare.Trial {
	trial := compare.Trial{Name: name, Lines: []string{"export " + name}}
	for launch := range launches {
		for i, size := range curveSizes {
			r := recordtest.Sample(record.GlobalScope, "ring", 8, size, c[i]*(1+1e-4*float64(launch-launches/2)))
			r.Run, r.Launch, r.Engine = name, launch, record.NCCLEngine
			r.Effective = map[string]string{record.NCCLAlgorithm: name, record.NCCLProtocol: "Simple"}
			trial.Results = append(trial.Results, r)
		}
	}
	return trial
}

// figuresOf returns what a conclusion must say of a variant, in this order.
func figuresOf(base, variant seededCurve, isTested bool) []string {
	busbw := func(c seededCurve, i int) string {
		return textfmt.PreciseRate(1.75 * float64(curveSizes[i]) / c[i] / 1e9)
	}
	want := []string{
		fmt.Sprintf("bandwidth %s against %s GB/s at 1 GiB (", busbw(variant, 4), busbw(base, 4)),
		fmt.Sprintf("latency %s against %s at 8 B (", textfmt.Time(variant[0]), textfmt.Time(base[0])),
	}
	var longer []float64
	for i := range base {
		longer = append(longer, variant[i]/base[i])
	}
	if most := slices.Max(longer); most > 1.1 {
		i := slices.Index(longer, most)
		loss := fmt.Sprintf("%.1f %% slower", 100*(1-1/most))
		switch {
		case isTested:
		case curveSizes[i] <= 32<<10:
			loss = textfmt.Time(variant[i]) + " against " + textfmt.Time(base[i])
		default:
			loss = busbw(variant, i) + " against " + busbw(base, i) + " GB/s"
		}
		want = append(want, "largest loss: "+loss+" at "+textfmt.Size(curveSizes[i]))
	}
	return want
}

// conclusionsOf returns the conclusion on the screen and on the page, each as one line of text.
func conclusionsOf(t *testing.T, o *compare.Overview) map[string]string {
	var screen, page strings.Builder
	if err := o.Conclusion.Write(&screen); err != nil {
		t.Fatal(err)
	}
	if err := WriteComparison(&page, o); err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(page.String(), "<h1>")
	section, _, _ = strings.Cut(section, "</section>")
	section = html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(section, ""))
	oneLine := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	return map[string]string{"screen": oneLine(screen.String()), "page": oneLine(section)}
}

func TestEveryConclusionHasBothFiguresAndTheLargestLoss(t *testing.T) {
	t.Setenv("LC_ALL", "C.UTF-8")
	for seed := range uint64(60) {
		base, variant := seededCurves(rand.New(rand.NewPCG(seed, 1)))
		launches := []int{1, 3, 7}[seed%3]
		name := []string{"Tree", "New"}[seed%2] // a tuner file can express only the first
		trials := []compare.Trial{base.trial("Ring", launches), variant.trial(name, launches)}
		sides := []compare.Input{compare.NewInput("Ring", trials[0].Results), compare.NewInput(name, trials[1].Results)}
		compared, err := compare.Compare(sides, compare.CompareOptions{Margin: 0.02})
		if err != nil {
			t.Fatal(err)
		}
		swept, err := compare.Tune(trials, nil, 0.02)
		if err != nil {
			t.Fatal(err)
		}
		swept.Advise(trials)
		isTested := launches >= 6
		want := figuresOf(base, variant, isTested)
		for command, o := range map[string]*compare.Overview{"compare": compared.Overview(), "sweep": swept.Overview()} {
			for medium, text := range conclusionsOf(t, o) {
				if lacks := func(s string) bool { return !strings.Contains(text, s) }; slices.ContainsFunc(want, lacks) ||
					lacks("largest loss") != (len(want) == 2) {
					t.Errorf("seed %d, %s, %s: expected %q in %s", seed, command, medium, want, text)
				}
				if advisesFile := swept.Advice != nil && swept.Advice.Setting == 0; command == "compare" || !advisesFile {
					expectRanges(t, text, base, variant, isTested)
				}
				if command == "compare" {
					expectFasterSides(t, text, name, base, variant, isTested)
				} else if advice := conclusion.SpeedLines(o.Conclusion.Advice)[0]; !strings.HasPrefix(strings.TrimPrefix(text, "advice "), advice) {
					t.Errorf("seed %d, %s: the sweep does not begin with its advice: %s", seed, medium, text)
				}
			}
		}
	}
}

// speedsByRange returns the variant's median speed in each range, relative to the baseline's.
func speedsByRange(base, variant seededCurve) map[string]float64 {
	at := func(i int) float64 { return base[i] / variant[i] }
	return map[string]float64{"small": math.Sqrt(at(0) * at(1)), "medium": at(2), "large": math.Sqrt(at(3) * at(4))}
}

// expectRanges checks the median change and the verdict of each range.
func expectRanges(t *testing.T, text string, base, variant seededCurve, isTested bool) {
	t.Helper()
	sizes := map[string]string{"small": "from 8 B to 4 KiB", "medium": "at 256 KiB", "large": "from 16 MiB to 1 GiB"}
	for class, speed := range speedsByRange(base, variant) {
		got := regexp.MustCompile(`(\S+) % ` + sizes[class] + `(?: \((faster|slower)\))?`).FindStringSubmatch(text)
		if got == nil {
			t.Fatalf("no change of %s messages in %s", class, text)
		}
		percent, err := strconv.ParseFloat(got[1], 64)
		isFaster, isSlower := isTested && speed > 1.1, isTested && speed < 0.9
		if err != nil || math.Abs(percent-100*(speed-1)) > 0.5 || (got[2] == "faster") != isFaster || (got[2] == "slower") != isSlower {
			t.Errorf("%s messages have %.3f times the speed: %s", class, speed, text)
		}
	}
}

// expectFasterSides checks that a comparison begins with its figures, and names the faster side in each range.
func expectFasterSides(t *testing.T, text, name string, base, variant seededCurve, isTested bool) {
	t.Helper()
	if !strings.HasPrefix(strings.TrimPrefix(text, "speed "), name+" against Ring: bandwidth") {
		t.Errorf("it does not begin with the bandwidth: %s", text)
	}
	covers := map[string]string{"small": "from 8 B", "medium": `(256 KiB|from 8 B to 1 GiB)`, "large": "to 1 GiB"}
	for class, speed := range speedsByRange(base, variant) {
		wins := func(side string) bool {
			own := regexp.MustCompile(side + `( is faster)?( (and )?(at|from|to) \d+ [KMG]?i?B)+`).FindString(text)
			return regexp.MustCompile(covers[class]).MatchString(own)
		}
		if wins(name) != (isTested && speed > 1.1) || wins("Ring") != (isTested && speed < 0.9) {
			t.Errorf("%s messages have %.3f times the speed: %s", class, speed, text)
		}
	}
}
