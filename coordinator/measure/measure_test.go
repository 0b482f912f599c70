package measure

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/settings"
	"busbw/reports/record"
	"busbw/reports/store"
)

// errInjected is a failure that no node is known to have caused.
var errInjected = errors.New("injected failure")

// parallelTests holds the tests for which simulate has called Parallel.
var parallelTests sync.Map

// simulate runs a subtest on a simulated clock. The subtests of one test run in order, but in parallel with other tests.
// A test that changes the environment or the directory calls synctest.Test instead.
func simulate(t *testing.T, name string, test func(*testing.T)) {
	if _, isParallel := parallelTests.LoadOrStore(t, true); !isParallel && !strings.Contains(t.Name(), "/") {
		t.Parallel()
	}
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

// newCluster returns a healthy simulated cluster. At the end of the test, all of its launches must be closed.
func newCluster(t *testing.T, nodes, ranks int) *simcluster.Cluster {
	c := &simcluster.Cluster{Nodes: nodes, Ranks: ranks}
	t.Cleanup(func() {
		if c.Running != 0 || len(c.Launches) > 0 && !c.Closed {
			t.Errorf("%d launches are still running; cluster closed: %t", c.Running, c.Closed)
		}
	})
	return c
}

// setupOn returns a Setup that measures a simulated cluster.
func setupOn(c *simcluster.Cluster, errs io.Writer) Setup {
	return Setup{Errs: errs, Gather: func(context.Context) (Cluster, []cluster.Member, error) { return c, c.Workers(), nil }}
}

// newRequest returns a request for a global all_reduce of three small sizes, under the given NCCL variables.
func newRequest(t *testing.T, verb string, env ...string) *bench.Request {
	t.Helper()
	values, _, err := settings.Parse(env)
	if err != nil {
		t.Fatal(err)
	}
	return &bench.Request{
		Verb: verb, Ops: []schedule.Op{schedule.AllReduce}, Algorithms: []string{"ring"}, Scopes: []string{record.GlobalScope},
		Sizes: []int64{1 << 10, 4 << 10, 16 << 10}, Dtype: reduce.Float, Redop: reduce.Sum, InPlace: []bool{false},
		Iterations: 10, Time: time.Millisecond, Warmup: 1, Aggregate: 1, Checks: 1, Mode: record.Barrier, Settings: values,
	}
}

// failNth returns a Fail function that calls fail for the nth command of a kind, counted from 1.
func failNth(kind string, n int, fail func(simcluster.Command) error) func(simcluster.Command) error {
	seen := 0
	return func(c simcluster.Command) error {
		if c.Kind != kind {
			return nil
		}
		seen++
		if seen != n {
			return nil
		}
		return fail(c)
	}
}

// crash returns a Fail function that fails every launch that includes a node.
func crash(node int) func(simcluster.Command) error {
	return func(c simcluster.Command) error { return simcluster.NodeFailure(c.Spec, node) }
}

// interruptAt returns a context that is canceled when the cluster receives the nth command of a kind.
func interruptAt(t *testing.T, c *simcluster.Cluster, kind string, n int) context.Context {
	ctx, cancel := context.WithCancel(t.Context())
	c.Fail = failNth(kind, n, func(simcluster.Command) error {
		cancel()
		return nil
	})
	return ctx
}

// slowSender returns a Bandwidth function in which a node sends at half the rate, starting after the given time.
func slowSender(node int, after time.Duration) func(from, to, rail int) float64 {
	onset := time.Now().Add(after)
	return func(from, _, _ int) float64 {
		if from == node && !time.Now().Before(onset) {
			return simcluster.LineRate / 2
		}
		return simcluster.LineRate
	}
}

func readResults(t *testing.T, path string) []record.Result {
	t.Helper()
	results, _, err := store.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return results
}

func isUsageError(err error) bool { return errors.As(err, new(UsageError)) }
