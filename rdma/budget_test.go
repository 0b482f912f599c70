//go:build linux && cgo

package rdma

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/collectives/transport"
	"busbw/rdma/verbstest"
)

// load is one way to move data: a link test, a collective's sends, or perftest.
type load struct {
	name             string
	size, qps, ports int
	run              func(*testing.B, load) // if nil, name is a perftest program
}

func loads() []load {
	return []load{
		{"link_test", 4 << 10, 1, 1, writes}, {"ib_write_bw", 4 << 10, 1, 1, nil}, {"link_test", 4 << 10, 8, 1, writes},
		{"ib_write_bw", 4 << 10, 8, 1, nil},
		{"collective", 4 << 10, 1, 1, spans}, {"collective", 512 << 10, 1, 1, spans}, {"collective", 512 << 10, 8, 1, spans},
		{"collective", 512 << 10, 8, 4, spans}, {"collective", 2 << 20, 8, 4, spans},
	}
}

func (l load) String() string { return fmt.Sprintf("%s_%d_%d_%d", l.name, l.size, l.qps, l.ports) }

// writes runs the sending side of busbw link. The other side has nothing to do.
func writes(b *testing.B, l load) {
	ps := pairs(b, PairConfig{QPs: l.qps, Depth: 128, MaxSize: l.size})
	if _, err := ps[0].stream(Test{Verb: Write, Size: l.size, Count: b.N}, true); err != nil {
		b.Fatal(err)
	}
}

// messenger returns a function that sends and receives one message, like a rank of a ring. One thread drives both
// ends, so neither waits for the other.
func messenger(t testing.TB, l load) func() {
	bs := bundles(t, 2, l.ports, l.qps, LinkConfig{Ring: max(defaultRing, 8*l.size)}) // a chunk is an eighth of NCCL_BUFFSIZE
	from, to := registered(t, bs[0], l.size), registered(t, bs[1], l.size)
	x, y, sent := bs[0].Link(), bs[1].Link(), uint64(0)
	return func() {
		sent++
		must(t, errors.Join(y.(transport.Expecter).Expect(0, 0, to), x.Poll(), x.Send(1, from), x.WaitSent(1, sent), y.Recv(0, to)))
	}
}

func spans(b *testing.B, l load) {
	message := messenger(b, l)
	for range b.N {
		message()
	}
}

// BenchmarkMessages moves one message per iteration.
func BenchmarkMessages(b *testing.B) {
	for _, l := range loads() {
		if l.run != nil {
			b.Run(l.String(), func(b *testing.B) { l.run(b, l) })
		}
	}
}

// TestBudget prints the instructions that busbw and perftest execute per message, as counted by valgrind, without the driver's.
// The fake libibverbs delivers at once, so there is no waiting. Startup costs cancel out between two runs.
// docs/evidence/speed.md calculates from these counts how many ports one core can fill.
func TestBudget(t *testing.T) {
	if os.Getenv("BUSBW_BUDGET") == "" {
		t.Skip("make rdma-budget")
	}
	verbstest.Need(t)
	lib, before, root := verbstest.Library(t, "."), verbstest.Preload(t, "."), t.TempDir()
	verbstest.Write(t, root, fourPorts())
	bus := filepath.Join(root, "sys/bus/pci/devices") // perftest exits if a device lacks one of these files
	must(t, errors.Join(os.RemoveAll(bus), os.Mkdir(bus, 0o755)))
	count := func(l load, messages int) (instructions, calls float64) {
		file := filepath.Join(t.TempDir(), "counts")
		line := "valgrind --tool=callgrind --fair-sched=yes --collect-systime=yes --compress-strings=no --callgrind-out-file=" + file
		program, done := os.Args[0], "ns/op"
		if l.run == nil { // the server cannot signal that it is listening; -N disables per-message timing
			program, done = l.name, "BW average"
			test := fmt.Sprintf("%s -d mlx5_0 -F -N --use_old_post_send -t 128 -s %d -q %d -n %d", l.name, l.size, l.qps, messages/l.qps)
			line = fmt.Sprintf("export LD_PRELOAD=%s; timeout 600 %s >/dev/null & sleep 1; %s %s 127.0.0.1", before, test, line, test)
		} else {
			line = fmt.Sprintf("LD_LIBRARY_PATH=%s GOMAXPROCS=1 GOGC=off GODEBUG=asyncpreemptoff=1 %s %q -test.run=- "+
				"'-test.bench=Messages/^%s$' -test.benchtime=%dx",
				lib, line, program, l, messages)
		}
		if out, err := verbstest.Command(root, "sh", "-c", line).CombinedOutput(); err != nil || !bytes.Contains(out, []byte(done)) {
			t.Fatalf("%s: %v\n%s", l, err, out)
		}
		return ownCost(t, file, program)
	}
	for _, l := range loads() {
		const few = 1600
		messages := min(1_000_000, 4<<30/l.size)
		if l.name == "collective" {
			messages = min(messages, 50_000) // each takes fifty times as many instructions
		}
		start, startCalls := count(l, few)
		all, calls := count(l, few+messages)
		each := (all - start) / float64(messages)
		perMiB := 1 << 20 / float64(l.size)
		const wire = 50e9 // B/s: 400 Gb/s
		fmt.Printf("| %s | %d KiB | %d × %d | %.0f | %.0f | %.2f | %.2f |\n", l.name, l.size>>10, l.ports, l.qps,
			each, each*perMiB, max(0, calls-startCalls)/float64(messages)*perMiB, each*wire/float64(l.size)/1e9)
	}
}

// ownCost sums callgrind's counts for a program without its libraries. It omits the system calls of Go's runtime,
// which depend on time, and valgrind is slow.
func ownCost(t *testing.T, file, program string) (instructions, calls float64) {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var object, function, before string
	for line := range strings.SplitSeq(string(text), "\n") {
		key, value, _ := strings.Cut(line, "=")
		switch {
		case key == "ob":
			object = value
		case key == "fn":
			function = value
		case before == "calls": // the callee's cost, which has its own lines
		case strings.IndexAny(line, "0123456789+-*") == 0 && filepath.Base(object) == filepath.Base(program):
			var place string
			var n, sys float64
			_, _ = fmt.Sscan(line, &place, &n, &sys) // trailing zeros are omitted
			instructions += n
			if !strings.HasPrefix(function, "runtime.") {
				calls += sys
			}
		}
		before = key
	}
	return instructions, calls
}
