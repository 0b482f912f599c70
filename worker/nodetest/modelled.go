package nodetest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// hook is a text replacement in one source file of the modelled binary. old must occur exactly once.
type hook struct{ file, old, new string }

// hooks returns the patches that connect the program to the timing model where no fake library can: where it
// reads the clock, and where it yields the CPU. They change no decision of the data path.
func hooks() []hook {
	const pause = "patience, sleepLimit := yieldFor, maxSleep"
	const rest = "func rest(idle time.Duration) bool {"
	const batch = "abort *transport.Abort) error {"
	const stream = "switch p := k.queues.pair; {"
	const now = "uint64_t rv_now(void) {"
	const backoff = "b.steps++"
	const deviceTest = "defer modelclock.DeviceTest()();"
	const copies = "queue func(*Stream) error) (out []float64, err error) {"
	const validateCopy = "run func() error) (err error) {"
	const countWrong = "countWrong() (wrong int64, err error) {"
	const checkPair = "checkPair(t rdma.Test) (*int64, error) {"
	const pairStream = "func (k *rank) runStream() error {"
	const round = "C.rv_stream_start(s)"
	const pingpong = "factor := 0.5"
	const poll = "&& ++polls % 256) {"
	const ping = "int r = rv_post(&p->qp, &p->send, 1);"
	const watch = "*p->watch != mark(p->i)"
	const include = "#include \"verbs.h\""
	const declare = include + "\nvoid modelclock_idle(void), modelclock_cross_wire(void); int modelclock_yield(void);"
	return []hook{
		// The model moves no payload, so there is nothing to validate. Tests on the plain fakes do that.
		{"worker/runner/validate.go", "range b.Rounds {", "range b.Rounds { if modelclock.NoPayload { break };"},
		{"worker/runner/stream_ends.go", countWrong, countWrong + "if modelclock.NoPayload { return 0, nil };"},
		{"worker/gpu/copies_validate.go", validateCopy, validateCopy + "if modelclock.NoPayload { return run() };"},
		{"worker/runner/link_gpu.go", checkPair, checkPair + "if modelclock.NoPayload { return nil, nil };"},
		{"worker/runner/streams.go", pairStream, pairStream + deviceTest},
		{"worker/gpu/copies.go", copies, copies + deviceTest},
		{"rdma/pair_run.go", round, deviceTest + round},
		{"rdma/pair_run.go", pingpong, deviceTest + pingpong},
		{"rdma/verbs_stream.c", include, declare},
		{"rdma/verbs_stream.c", "if (step < MIN_PAUSE_NS) return 0;", "return 0;"}, // preemption takes no modelled time
		{"rdma/verbs_stream.c", poll, poll + "modelclock_idle();"},
		{"rdma/verbs_pingpong.c", include, declare},
		// The fake copies a short write when it is posted, and the peer polls the memory.
		{"rdma/verbs_pingpong.c", ping, "if (p->watch) modelclock_cross_wire();" + ping},
		{"rdma/verbs_pingpong.c", watch, watch + " && modelclock_yield()"},
		{"worker/runner/timing.go", "//go:linkname machineClock runtime.nanotime\nfunc machineClock() time.Duration",
			"//go:linkname realClock runtime.nanotime\nfunc realClock() time.Duration\n" +
				"func machineClock() time.Duration { return modelclock.Now(realClock) }"},
		{"worker/runner/timing.go", batch, batch + "modelclock.Enter(k.global, b.Iterations); defer modelclock.Leave()"},
		{"worker/runner/link.go", stream, "modelclock.Enter(k.global, 1); defer modelclock.Leave();" + stream},
		{"worker/runner/open.go", "CPUs: runtime.NumCPU()", "CPUs: max(runtime.NumCPU(), 224)"}, // as the modelled node has
		{"collectives/wait.go", pause, "if modelclock.Yield() { w.count++; return nil };" + pause},
		{"rdma/queues_wait.go", rest, rest + "if modelclock.Yield() { return true }"},
		{"rdma/verbs.c", now, "uint64_t modelclock_now(void);\n" + now + "uint64_t m = modelclock_now(); if (m) return m;"},
		{"worker/gpu/transport_host.go", backoff, "if modelclock.Yield() { return nil };" + backoff},
	}
}

// BuildModelled is like Build, but adds the timing model in testdata/model. The program then reports modelled times.
func BuildModelled(root, to string) error {
	work, err := os.MkdirTemp("", "busbw-overlay-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	overlay, err := writeOverlay(root, work)
	if err != nil {
		return err
	}
	if err := Build(root, to, "-overlay", overlay); err != nil {
		return err
	}
	sources, err := filepath.Glob(filepath.Join(root, "worker/nodetest/testdata/model/*.c"))
	if err != nil {
		return err
	}
	args := []string{"-O2", "-Wall", "-Wextra", "-Werror", "-fPIC", "-shared", "-fvisibility=hidden", "-o", filepath.Join(to, "libbusbwmodel.so")}
	args = append(append(args, sources...), "-lm", "-lpthread", "-ldl")
	if out, err := exec.Command("gcc", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("build the timing model: %w\n%s", err, out)
	}
	return nil
}

// writeOverlay writes the patched files into dir, and returns the file to pass to go build -overlay.
func writeOverlay(root, dir string) (string, error) {
	const importClock = "import \"busbw/worker/nodetest/testdata/modelclock\"\n"
	replace := map[string]string{}
	for i, h := range hooks() {
		original, err := filepath.Abs(filepath.Join(root, h.file))
		if err != nil {
			return "", err
		}
		replace[original] = cmp.Or(replace[original], original)
		b, err := os.ReadFile(replace[original])
		if err != nil {
			return "", err
		}
		if n := strings.Count(string(b), h.old); n != 1 {
			return "", fmt.Errorf("%s contains %q %d times, expected once: update the hooks of the timing model", h.file, h.old, n)
		}
		text := strings.Replace(string(b), h.old, h.new, 1)
		if strings.Contains(h.new, "modelclock.") && !strings.Contains(text, importClock) {
			text = strings.Replace(text, "\nimport (", "\n"+importClock+"import (", 1)
		}
		replace[original] = filepath.Join(dir, fmt.Sprint(i, filepath.Base(h.file)))
		if err := os.WriteFile(replace[original], []byte(text), 0o600); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, text, 0o600)
}
