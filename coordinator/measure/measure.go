// Package measure orchestrates the commands that measure: it decides what to launch and when, handles failed nodes
// and time budgets, and stores the results.
//
// Each command has one entry point: Run, Link, Pairs, Accept, Sweep, Watch and Selftest. They return partial results
// along with an error. Flags and display belong in cmd/busbw; measuring one case belongs in package bench.
package measure

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/store/filetree"
)

// Cluster is the set of workers to measure on: a *launch.Client, or a *simcluster.Cluster in tests.
type Cluster interface {
	Reserve(context.Context, []cluster.Member) error // until Close
	Launch(context.Context, []cluster.Member, launch.Spec) (launch.Running, error)
	CheckNodes(ctx context.Context, members []cluster.Member, watch time.Duration, gbps float64,
		done func(node string, err error)) (record.Checks, error)
	CheckAndRecord(context.Context, []cluster.Member) (record.Checks, error)
	Recording(context.Context, cluster.Member) (*filetree.Tree, error) // after CheckAndRecord
	CheckAgain(ctx context.Context, m cluster.Member, gbps float64) ([]record.Finding, error)
	HoldDrivers(context.Context, []cluster.Member) // until the context ends
	Topology(context.Context, cluster.Member) (record.Topology, error)
	States(context.Context, []cluster.Member) []*launch.NodeState
	Ping(context.Context, []cluster.Member) []bool
	Workers() []cluster.Member
	LeftOut() []cluster.Member // by --nodelist or --exclude
	LostHosts() []string       // whose worker has died, also before the command
	Close() error
}

// Setup holds what all measurements need.
type Setup struct {
	// Gather joins or starts a cluster and waits for its workers. It is called after everything that can fail
	// without a cluster has been checked.
	Gather func(context.Context) (Cluster, []cluster.Member, error)
	Nodes  int       // the number of workers that the user has asked for; 0: all
	Ranks  int       // per node; 0: as many as each worker offers
	Source string    // "busbw VERSION"
	Errs   io.Writer // receives progress and notes

	// NewHostName is the own name of a single node that resumes a run or sweep under the name of another host; otherwise "".
	NewHostName string
}

// UsageError reports an option that cannot be used as given.
type UsageError struct{ error }

func (u UsageError) Unwrap() error { return u.error }

// ErrInterrupted is returned by a measurement that was interrupted before its first result.
var ErrInterrupted = errors.New("interrupted: nothing was measured")

// ErrCannotResume means that a resumed run or sweep would mix two settings, NCCL versions or kinds of node. Only a launch shows that.
var ErrCannotResume = errors.New("cannot resume")

// withCluster gathers the workers, calls do, and leaves the cluster in any case.
func (s Setup) withCluster(ctx context.Context, id string, do func(*launcher) error) error {
	c, members, err := s.Gather(ctx)
	if errors.Is(err, context.Canceled) {
		return ErrInterrupted
	}
	if err != nil {
		return err
	}
	defer func() {
		if err := c.Close(); err != nil { // does not affect the results
			fmt.Fprintln(s.Errs, "busbw: warning: leaving the cluster:", err)
		}
	}()
	return do(&launcher{Setup: s, Cluster: c, gathered: members, members: members, knownFor: members, runID: id})
}

// printNotes prints notes about settings that do not apply.
func (s Setup) printNotes(notes []string) {
	for _, n := range notes {
		fmt.Fprintln(s.Errs, "busbw: note:", n)
	}
}

// closeKeepingError closes c and stores the error in *err unless that is set already. It is meant for defer.
func closeKeepingError(c io.Closer, err *error) { *err = cmp.Or(*err, c.Close()) }

// NewID returns a random run ID.
func NewID() string {
	var b [4]byte
	rand.Read(b[:])
	return hex.EncodeToString(b[:])
}
