package nvidiatest

import (
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// fetched returns the path of a file that fetch.sh downloaded.
func fetched(t *testing.T, name string) string {
	t.Helper()
	dir := os.Getenv("BUSBW_NVIDIA")
	if dir == "" {
		t.Skip("make nvidia runs it")
	}
	return filepath.Join(dir, name)
}

// sass is a kernel's machine code.
type sass struct {
	registers, spills int // registers per thread; spilled bytes
	code              []string
	labels            map[string]int
}

var (
	reProperties  = regexp.MustCompile(`Function properties for (\w+)\n.*?(\d+) bytes stack frame, (\d+) bytes spill stores.*\n.*Used (\d+) registers`)
	reLabel       = regexp.MustCompile(`^(\.L\w+):`)
	reInstruction = regexp.MustCompile(`^\s+/\*[0-9a-f]{4,}\*/\s+(.*?)\s*;`)
	reBranch      = regexp.MustCompile("BRA.*`\\((\\.L\\w+)\\)")
	reStore       = regexp.MustCompile(`^(@!?P\d )?STG?\.E\.128`)
	reLoad        = regexp.MustCompile(`LDG?\.E\.128\S* R(\d+),`)
)

// assemble runs ptxas and nvdisasm on the kernels for a capability.
func assemble(t *testing.T, sm int) map[string]*sass {
	t.Helper()
	cubin := filepath.Join(t.TempDir(), "kernels.cubin")
	out, err := exec.Command(fetched(t, "bin/ptxas"), "-v", fmt.Sprintf("-arch=sm_%d", sm), "-o", cubin, fmt.Sprintf("../gpu/kernels/sm_%d.ptx", sm)).CombinedOutput()
	if err != nil {
		t.Fatalf("ptxas: %v\n%.3000s", err, out)
	}
	all := map[string]*sass{}
	for _, m := range reProperties.FindAllStringSubmatch(string(out), -1) {
		k := &sass{labels: map[string]int{}}
		k.spills, _ = strconv.Atoi(m[3])
		k.registers, _ = strconv.Atoi(m[4])
		all[m[1]] = k
	}
	text, err := exec.Command(fetched(t, "bin/nvdisasm"), "-c", cubin).Output()
	if err != nil {
		t.Fatalf("nvdisasm: %v", err)
	}
	var k *sass
	for line := range strings.Lines(string(text)) {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), ".text."); ok {
			k = all[strings.TrimSuffix(name, ":")]
		} else if m := reLabel.FindStringSubmatch(line); m != nil && k != nil {
			k.labels[m[1]] = len(k.code)
		} else if m := reInstruction.FindStringSubmatch(line); m != nil && k != nil {
			k.code = append(k.code, m[1])
		}
	}
	return all
}

// loop returns the main loop of a two-source pass: the second that loads and stores 16 bytes at a time. The first is
// that of further segments. divides counts the instructions that only an average runs. rolled reports inner loops, with
// which the length does not predict the time.
func (k *sass) loop() (data []string, divides int, rolled bool) {
	first := true
	for end, text := range k.code {
		from, ok := k.target(text)
		if !ok || from > end {
			continue
		}
		data = k.code[from : end+1]
		if !slices.ContainsFunc(data, reLoad.MatchString) || !slices.ContainsFunc(data, reStore.MatchString) {
			continue
		}
		if first {
			first = false
			continue
		}
		for i, text := range data {
			if to, ok := k.target(text); ok && i < len(data)-1 {
				rolled = rolled || to >= from && to <= from+i
				if to <= end {
					divides = max(divides, to-from-i-1)
				}
			}
		}
		return data, divides, rolled
	}
	return nil, 0, false
}

// target returns the destination of a branch.
func (k *sass) target(text string) (int, bool) {
	m := reBranch.FindStringSubmatch(text)
	if m == nil {
		return 0, false
	}
	at, ok := k.labels[m[1]]
	return at, ok
}

// together reports whether the second source is loaded before the first is used.
func together(data []string) bool {
	first := slices.IndexFunc(data, reLoad.MatchString)
	r, _ := strconv.Atoi(reLoad.FindStringSubmatch(data[first])[1])
	uses := regexp.MustCompile(fmt.Sprintf(`\bR(%d|%d|%d|%d)\b`, r, r+1, r+2, r+3))
	for _, s := range data[first+1:] {
		if reLoad.MatchString(s) {
			return true
		}
		if uses.MatchString(s) {
			return false
		}
	}
	return false
}

// boards lists multiprocessors, clock in GHz and memory bandwidth in GB/s (NVIDIA's data sheets; the clock is that
// of the published FP32 rate). A B200 runs the sm_90 kernels.
var boards = []struct {
	name     string
	sm, sms  int
	ghz, gbs float64
}{{"A100", 80, 108, 1.41, 2039}, {"H100", 90, 132, 1.98, 3350}, {"H200", 90, 132, 1.98, 4800}, {"B200", 90, 148, 1.98, 8000}}

const (
	block     = 512 // threads, as worker/gpu starts them
	registers = 65536
	most      = 2048   // threads of a multiprocessor
	latency   = 700e-9 // seconds from a load to its data, under load: assumed
	perLookup = 2      // shared-memory cycles: a 256-byte table has two words in each of 32 banks
	issue     = 64     // thread instructions per cycle: half the issue rate, as for integer units
)

// blocks returns the resident blocks per multiprocessor. Registers are allocated in units of 8 per thread.
func (k *sass) blocks() int { return min(most/block, registers/((k.registers+7)/8*8*block)) }

// TestKernels prints the kernels' register use and predicted speed. Three or four blocks must fit, nothing may
// spill, and sum, avg, min and max must reach the speed of a copy.
func TestKernels(t *testing.T) {
	fewest := map[int]int{70: 3, 80: 4, 90: 4} // blocks of a multiprocessor
	var slow []string
	fmt.Println("| kernel | target | registers | blocks | KiB in flight | instructions | A100 | H100 | H200 | B200 |\n|---|---|---|---|---|---|---|---|---|---|")
	for _, sm := range []int{70, 80, 90} {
		all := assemble(t, sm)
		if len(all) != 4*12+3 {
			t.Errorf("sm_%d: %d kernels", sm, len(all))
		}
		for _, name := range slices.Sorted(maps.Keys(all)) {
			k := all[name]
			if k.spills > 0 || k.blocks() < fewest[sm] {
				t.Errorf("sm_%d %s: %d registers, %d bytes spilt: %d blocks fit, want %d", sm, name, k.registers, k.spills, k.blocks(), fewest[sm])
			}
			op, dtype, isPass := strings.Cut(name, "_")
			if !isPass {
				fmt.Printf("| %s | sm_%d | %d | %d | | | | | | |\n", name, sm, k.registers, k.blocks())
				continue
			}
			data, divides, rolled := k.loop()
			if data == nil || op == "sum" && divides == 0 {
				t.Errorf("sm_%d %s: its loop is not found", sm, name)
				continue
			}
			flight := k.blocks() * block * 16
			if together(data) {
				flight *= 2
			}
			lookups := 0 // in a table of averages
			for _, s := range data {
				if strings.HasPrefix(s, "LDS") {
					lookups++
				}
			}
			type pass struct {
				name string
				n    int
			}
			passes := []pass{{name, len(data)}}
			if op == "sum" {
				passes = []pass{{name, len(data) - divides}, {"avg_" + dtype, len(data)}}
			}
			for _, p := range passes {
				if rolled {
					if fmt.Printf("| %s | sm_%d | %d | %d | %d | not counted: it has loops | | | | |\n", p.name, sm, k.registers, k.blocks(), flight>>10); op != "prod" {
						t.Errorf("sm_%d %s: its loop has others in it", sm, p.name)
					}
					continue
				}
				fmt.Printf("| %s | sm_%d | %d | %d | %d | %d |", p.name, sm, k.registers, k.blocks(), flight>>10, p.n)
				for _, b := range boards {
					if b.sm != sm {
						fmt.Print(" |")
						continue
					}
					rate := b.gbs * 1e9 / float64(b.sms) // bytes per second and multiprocessor
					turns := 12.0                        // L1 cycles per warp: 3 × 512 bytes, 128 at a time
					if strings.HasPrefix(p.name, "avg") {
						turns += float64(lookups * perLookup)
					}
					// A pass of two sources moves 48 bytes.
					share := min(1, float64(flight)/(rate*latency), 48*issue*b.ghz*1e9/(float64(p.n)*rate), 48*32*b.ghz*1e9/(turns*rate))
					fmt.Printf(" %.2f |", math.Floor(share*100)/100)
					if op != "prod" && share < 0.95 {
						slow = append(slow, fmt.Sprintf("%s on %s: %.2f of a copy's speed predicted, want 0.95", p.name, b.name, share))
					}
				}
				fmt.Println()
			}
		}
	}
	for _, s := range slow {
		t.Error(s)
	}
}
