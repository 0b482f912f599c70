package nodetest

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

const oneTest = " --engine nccl --op all_reduce --scope intra -n 1 -w 0 -c 0"

// GPUs of 64 MiB hold two buffers of 16 MiB, or one of 32 MiB.
func TestSmallGPUsLowerTheSizes(t *testing.T) {
	t.Parallel()
	u := newUser(t, smallMachine("workstation", 1))
	for i, c := range []struct {
		flags         string
		largest, from int64 // MiB
	}{
		{"-b 16M -e 1G -f 2", 16, 1024},
		{"-b 1G -e 2G -f 2", 16, 2048},
		{"-b 32M -e 32M --inplace in", 32, 0},
	} {
		file := fmt.Sprint(i, ".jsonl")
		out := u.enter("busbw run "+c.flags+oneTest+" --output "+file, 0)
		all := u.results(file)
		if r := all[0]; len(all) != 1 || r.Bytes != c.largest<<20 || r.LoweredFrom != c.from<<20 || r.Planned != 1 || r.Ranks != 2 {
			t.Errorf("%s: %d of %d results, %d B, %d ranks, from %d", c.flags, len(all), r.Planned, r.Bytes, r.Ranks, r.LoweredFrom)
		}
		if strings.Contains(out, "lowering -e") != (c.from > 0) {
			t.Errorf("%s: expected a note only if a size is left out", c.flags)
		}
	}
	expectAll(t, u.enter("busbw sweep --env NCCL_ALGO=Tree -b 16M --aa 0 --launches 2"+oneTest, 0), "lowering -e from 1 GiB to 16 MiB")

	// 0.jsonl was asked for 16 MiB to 1 GiB.
	for _, c := range []struct {
		limitFrom   string
		run, report int
	}{{"16M", 0, 0}, {"1G", 1, 1}, {"2G", 0, 0}} {
		const limit = "  - {test: all_reduce, scope: intra, bytes: %s, at_least: 0.00001, unit: GB/s, source: this test}\n"
		profile := "name: own\nlimits:\n" + fmt.Sprintf(limit, "1M") + fmt.Sprintf(limit, c.limitFrom)
		if err := os.WriteFile(u.dir+"/own.yaml", []byte(profile), 0o600); err != nil {
			t.Fatal(err)
		}
		u.enter("busbw run -b 16M -e 1G -f 2 --resume 0.jsonl --profile ./own.yaml"+oneTest, c.run)
		u.enter("busbw report --profile ./own.yaml 0.jsonl", c.report)
	}
}

// A second try can help if another process occupies the memory, but not if a listed size exceeds it.
func TestSmallGPUsRefuseASize(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ occupied, flags, kind string }{
		{"0", "--sizes 2M,64M", record.ErrorRefused},
		{"40", "-b 2M -e 1G", record.ErrorOccupied},
	} {
		u := newUser(t, smallMachine("workstation", 1, "FAKECUDA_OCCUPIED="+c.occupied))
		out := u.enter("busbw run --output r.jsonl "+c.flags+oneTest, 1)
		canHelp := c.kind == record.ErrorOccupied
		if r := u.results("r.jsonl")[1]; r.Error == "" || r.ErrorKind != c.kind || strings.Contains(out, "--resume") != canHelp {
			t.Errorf("%s: error %q of kind %q, then %q", c.flags, r.Error, r.ErrorKind, nextCommand(out))
		}
	}
}

// The size that is left fits with every algorithm. The steps are fine enough to expose a buffer that was not counted.
func TestSmallGPUsHoldWhatIsLeft(t *testing.T) {
	requireAllPlatforms(t)
	t.Parallel()
	u := newUser(t, smallMachine("hgx-h100", 1, "FAKECUDA_MEM=8"))
	for _, op := range schedule.Ops() {
		for _, algorithm := range schedule.Algorithms(op) {
			for _, placement := range []string{"out", "in"} {
				const line = "busbw run -g 4 --scope intra -b 2M -e 32M -i 1M -n 1 -w 0 -c 0 --op %s --algo %s --inplace %s"
				u.enter(fmt.Sprintf(line, op, algorithm, placement), 0)
			}
		}
	}
}
