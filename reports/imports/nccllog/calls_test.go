package nccllog

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record/workload"
)

func callsIn(log string) *Calls {
	c := new(Calls)
	for line := range strings.SplitSeq(log, "\n") {
		c.Parse([]byte(line))
	}
	return c
}

func callLine(origin, name string, count, datatype, comm, ranks int) string {
	return fmt.Sprintf("%s NCCL INFO %s: opCount 0 sendbuff 0x7f10 recvbuff (nil) count %d datatype %d op 0 root 0 comm 0x%x [nranks=%d] "+
		"stream 0x55e0\n", origin, name, count, datatype, comm, ranks)
}

func initLine(origin string, comm, ranks, nodes int) string {
	return fmt.Sprintf("%s NCCL INFO comm 0x%x rank 0 nRanks %d nNodes %d localRanks 1 localRank 0 MNNVL 0\n", origin, comm, ranks, nodes)
}

func TestCallsOfALog(t *testing.T) {
	const a, b = "a:7:7 [0]", "b:7:7 [0]"
	call := callLine(a, "AllReduce", 10, 7, 1, 4)
	row := func(nodes int, calls int64) workload.Case {
		return workload.Case{Op: "all_reduce", Dtype: "float", Bytes: 40, Ranks: 4, Nodes: nodes, Calls: calls}
	}
	changed := func(old, text string) string { return strings.Replace(call, old, text, 1) }
	for name, c := range map[string]struct {
		log    string
		want   workload.Table
		doubts int
	}{
		"hosts are no nodes":   {call + call + changed(a, b), workload.Table{row(0, 2)}, 0},
		"threads add up":       {call + changed(":7 ", ":8 "), workload.Table{row(0, 2)}, 0},
		"devices do not":       {call + changed("[0]", "[1]"), workload.Table{row(0, 1)}, 0},
		"another host's INIT":  {initLine(b, 1, 4, 2) + call, workload.Table{row(0, 1)}, 0},
		"address reused":       {initLine(a, 1, 4, 2) + call + call + initLine(a, 1, 4, 4) + call, workload.Table{row(2, 2), row(4, 1)}, 0},
		"its later INIT lost":  {initLine(a, 1, 8, 2) + call, workload.Table{row(0, 1)}, 0},
		"INIT cut in a number": {a + " NCCL INFO comm 0x1 rank 0 nRanks 4 nNodes 1\n" + call, workload.Table{row(0, 1)}, 0},
		"one thread, two GPUs": {
			initLine(a, 1, 4, 2) + initLine("a:7:9 [1]", 2, 4, 2) + call + changed("comm 0x1", "comm 0x2"), workload.Table{row(2, 1)}, 0,
		},
		"RCCL":          {strings.Replace(changed(" count", " acc (nil) count"), "\n", " task 0 globalrank 3", 1), workload.Table{row(0, 1)}, 0},
		"Ray's repeats": {changed("\n", " [repeated 7x across cluster]"), workload.Table{row(0, 1)}, 1},
		"no transfer":   {changed("nranks=4", "nranks=1") + changed("count 10", "count 0") + changed("AllReduce", "Recv"), nil, 0},
		"MSCCL":         {changed("AllReduce", "mscclFuncAllReduce"), nil, 1},
		"unknown type":  {changed("datatype 7", "datatype 12"), nil, 1},
		"cut in ranks":  {call[:strings.Index(call, "] stream")], nil, 1},
		"overflow":      {callLine(a, "AllGather", 1<<42, 8, 1, 1<<24), nil, 1},
	} {
		got := callsIn(c.log)
		if !slices.Equal(got.Table(), c.want) || len(got.Doubts()) != c.doubts {
			t.Errorf("%s: %+v with doubts %q, expected %+v", name, got.Table(), got.Doubts(), c.want)
		}
	}
}

// Whatever the prefixes and the damage, the table is the planted one, as long as one GPU's calls are whole.
func TestPlantedCallsSurviveDamage(t *testing.T) {
	ops := []struct {
		name, op  string
		isBlocked bool
	}{
		{"AllReduce", "all_reduce", false}, {"Broadcast", "broadcast", false}, {"Reduce", "reduce", false}, {"Send", "send", false},
		{"AllGather", "all_gather", true}, {"ReduceScatter", "reduce_scatter", true}, {"AlltoAll", "alltoall", true},
		{"Gather", "gather", true}, {"Scatter", "scatter", true},
	}
	types := strings.Fields("int8 uint8 int32 uint32 int64 uint64 half float double bfloat16 f8e4m3 f8e5m2")
	widths := []int{1, 1, 4, 4, 8, 8, 2, 4, 8, 2, 1, 1}
	shapes := []shape{{ranks: 2, nodes: 1}, {ranks: 2, nodes: 2}, {ranks: 128, nodes: 16}}
	prefixes := []string{
		"", " 3: ", "[default3]:", "[rank3]: ", "(RayTrainWorker pid=615, ip=192.0.2.6) ", "[1,3]<stdout>:", "[2026-09-01 10:00:00] ",
		"[pod/train-0/main] 2026-09-01T10:00:00.123456789Z ", `{"log":"`, "gpu1: ",
	}
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 2))
		const gpus = 6
		origin := func(gpu int) string { return fmt.Sprintf("gpu%d:%d:9 [%d]", gpu/2, 70+gpu%2, gpu%2) }
		comm := func(gpu, group int) int { return (group + gpu/2) % len(shapes) } // an address means another group on each host
		prefix, whole := prefixes[random.IntN(len(prefixes))], random.IntN(gpus)
		var inits, lines []string
		for gpu := range gpus {
			for group, s := range shapes {
				inits = append(inits, prefix+initLine(origin(gpu), comm(gpu, group), s.ranks, s.nodes))
			}
		}
		var want workload.Table
		for i := range 8 {
			op, datatype, group := ops[random.IntN(len(ops))], random.IntN(len(types)), random.IntN(len(shapes))
			count, s := 1000*i+1+random.IntN(999), shapes[group]
			c := workload.Case{
				Op: op.op, Dtype: types[datatype], Bytes: int64(count * widths[datatype]), Ranks: s.ranks, Nodes: s.nodes, Calls: 1 + random.Int64N(9),
			}
			if op.isBlocked {
				c.Bytes *= int64(s.ranks)
			}
			want = append(want, c)
			for n := range gpus * int(c.Calls) {
				gpu := n % gpus
				line := prefix + callLine(origin(gpu), op.name, count, datatype, comm(gpu, group), s.ranks)
				switch damage := random.IntN(6); {
				case damage == 0:
					line = "step 12 loss=0.25" + line
				case gpu == whole:
				case damage == 1:
					line = ""
				case damage == 2: // the next line follows at once
					line = line[:random.IntN(len(line))]
				case damage == 3:
					line = line[:random.IntN(len(line))] + "\n"
				}
				lines = append(lines, line)
			}
		}
		random.Shuffle(len(lines), func(i, j int) { lines[i], lines[j] = lines[j], lines[i] })
		want.Sort()
		if got := callsIn(strings.Join(slices.Concat(inits, lines), "")).Table(); !slices.Equal(got, want) {
			t.Errorf("seed %d, prefix %q:\n%+v\nexpected\n%+v", seed, prefix, got, want)
		}
	}
}

func FuzzCalls(f *testing.F) {
	f.Add(initLine("a:7:7 [0]", 1, 4, 2) + callLine("0: a:7:7 [0]", "AllGather", 10, 7, 1, 4) + callLine("1  xa:7:8 [1]", "Send", 3, 9, 1, 4))
	f.Add("a:7:7 [0] NCCL INFO ncclCommInitRank comm 0x1 rank 0 nranks 2 commId 0x5 - Init START\n" +
		"a:8:8 [0] NCCL INFO comm 0x1 rank 0 nranks 2 commId 0x6 - Init COMPLETE\n")
	f.Fuzz(func(t *testing.T, log string) {
		var all Processes
		isOneJob := callsIn(log).Processes.CheckOneJob() == nil
		if all.Take("log", &callsIn(log).Processes); isOneJob != (all.CheckOneJob() == nil) {
			t.Errorf("one job: %t, but not after Take", isOneJob)
		}
		var calls int64
		for _, c := range callsIn(log).Table() {
			if calls += c.Calls; c.Calls < 1 || c.Bytes < 1 || c.Bytes > maxCallBytes || c.Ranks < 2 || c.Nodes < 0 || c.Nodes > c.Ranks {
				t.Errorf("impossible case %+v", c)
			}
		}
		if lines := strings.Count(log, "opCount"); calls > int64(lines) {
			t.Errorf("%d calls in %d lines", calls, lines)
		}
		if caller := Caller([]byte(log)); caller != nil && !bytes.HasSuffix(caller, []byte("]")) {
			t.Errorf("caller %q", caller)
		}
	})
}
