package measure

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"busbw/coordinator/bench"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// A hostChange is a run or sweep on one node that resumes under another host name, as in a new container. The node keeps its
// stored name, so that reports show one run.
type hostChange struct {
	from, to  string
	inventory record.Inventory // of the stored results
}

// noteHostChange has the launches verify and record that they continue the stored results on another host, if they do.
func (l *launcher) noteHostChange(stored []record.Result) {
	if l.NewHostName == "" {
		return
	}
	l.hostChange = &hostChange{from: l.members[0].Host, to: l.NewHostName, inventory: record.NodeInventories{}.Inventory(stored)}
}

// admit returns ErrCannotResume unless an opened launch has the stored models. The launch then stores a note.
func (c *hostChange) admit(b *bench.Bench) error {
	if c == nil {
		return nil
	}
	from, to := textfmt.SanitizeNode(c.from), textfmt.SanitizeNode(c.to)
	refuse := func(what, had, has string) error {
		return UsageError{fmt.Errorf("%w on %s: the %s is %s, but was %s on %s; resume on such a node, or start again without --resume",
			ErrCannotResume, to, what, has, had, from)}
	}
	for _, item := range []string{record.ItemGPU, record.ItemNIC} {
		if had, has := modelsIn(c.inventory, item), modelsIn(b.Inventory(), item); had != "" && had != has {
			return refuse(item, had, cmp.Or(has, "none"))
		}
	}
	b.ResumedOn = c.to
	return nil
}

// modelsIn lists the models of an item without their counts, which depend on what a container is given.
func modelsIn(inventory record.Inventory, name string) string {
	models := map[string]int{}
	for _, item := range inventory {
		if item.Name != name {
			continue
		}
		for _, v := range item.Values {
			counts := textfmt.ParseCounts(v.Value)
			if len(counts) == 0 {
				counts[v.Value] = 1
			}
			maps.Copy(models, counts)
		}
	}
	return textfmt.SanitizeText(textfmt.And(slices.Sorted(maps.Keys(models))))
}
