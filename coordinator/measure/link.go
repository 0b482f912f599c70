package measure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
)

// LinkOptions configure busbw link.
type LinkOptions struct {
	Members    []string // two names, or none to test all neighbours
	Tests      []launch.PairTest
	QPs, Depth int
	MTU        int  // upper bound in bytes; 0: none
	GPU        *int // see launch.OpenBody.LinkGPU
	Rails      []string
	Settings   map[string]string
	Given      []string            // the settings that flags have set; they override those of the nodes
	Notes      []string            // notes about the settings
	Output     string              // results file
	MinGBps    float64             // stored with the results, for their conclusion
	Row        func(record.Result) // called with each result
}

// Link runs every test on every round of pairs.
func Link(ctx context.Context, s Setup, o LinkOptions) (out Outcome, err error) {
	s.printNotes(o.Notes)
	id := NewID()
	file, err := openResults(id, o.Output, "")
	if err != nil {
		return out, err
	}
	defer closeKeepingError(file, &err)
	err = s.withCluster(ctx, id, func(l *launcher) (err error) {
		members, err := o.selectMembers(l.members)
		if err != nil {
			return err
		}
		l.storeDead(file, record.LinkVerb, l.deadHosts(o.Members))
		nodes, err := launch.Nodes(members, 1)
		if err != nil {
			return err
		}
		session, b, err := l.start(ctx, members, nodes, &bench.Request{Settings: o.Settings, Given: o.Given})
		if err != nil {
			return err
		}
		defer closeKeepingError(session, &err)
		links := &bench.LinkTester{Bench: *b, QPs: o.QPs, Depth: o.Depth, MTU: o.MTU, GPU: o.GPU}
		for _, t := range o.Tests {
			links.MaxSize = max(links.MaxSize, t.Size)
		}
		facts, err := links.Open(ctx, session, o.Settings, o.Rails)
		if err != nil {
			return err
		}
		for _, t := range facts {
			fmt.Fprintln(s.Errs, t)
		}
		out.Results, err = o.measure(ctx, links, file)
		return l.recordEnd(file, record.LinkVerb, err)
	})
	out.Stored, out.Incidents = file.StoredFile, file.incidents
	return out, err
}

func (f LinkOptions) measure(ctx context.Context, links *bench.LinkTester, file *resultFile) (all []record.Result, err error) {
	rounds := bench.NeighbourRounds(len(links.Nodes))
	planned := len(slices.Concat(rounds...)) * len(f.Tests)
	for _, round := range rounds {
		if err := links.Connect(ctx, round); err != nil {
			return all, err
		}
		for _, t := range f.Tests {
			got, err := links.Measure(ctx, t)
			for _, r := range got {
				r.Minimum, r.Planned = f.MinGBps, planned
				all = append(all, r)
				f.Row(r)
				if err := file.write(r); err != nil {
					return all, err
				}
			}
			if err != nil {
				if errors.Is(err, context.Canceled) {
					return all, err
				}
				return all, fmt.Errorf("%s of %d B: %w", t.Kind, t.Size, err)
			}
		}
	}
	return all, nil
}

// selectMembers returns the named members, or all if none is named.
func (f LinkOptions) selectMembers(members []cluster.Member) ([]cluster.Member, error) {
	if len(f.Members) == 0 {
		if len(members) < 2 {
			return nil, fmt.Errorf("a link test needs two workers, found %s", textfmt.Count(len(members), "worker"))
		}
		return members, nil
	}
	var out []cluster.Member
	index := nodename.NewIndex(sliceutil.Map(members, cluster.Member.Node))
	for _, name := range f.Members {
		host, _ := index.Find(nodename.Node{Name: name})
		var is []cluster.Member
		var have []string
		for _, m := range members {
			if m.Host == host || len(name) >= 4 && strings.HasPrefix(m.ID, name) {
				is = append(is, m)
			}
			have = append(have, m.String())
		}
		if len(is) != 1 {
			return nil, UsageError{fmt.Errorf("%d members are named %q; the members are %s", len(is), name, strings.Join(have, ", "))}
		}
		if slices.ContainsFunc(out, func(m cluster.Member) bool { return m.ID == is[0].ID }) {
			return nil, UsageError{fmt.Errorf("both ends of the link are %s", is[0])}
		}
		out = append(out, is[0])
	}
	return out, nil
}
