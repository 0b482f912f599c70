package simcluster

import (
	"context"
	"errors"

	"busbw/coordinator/cluster"
	"busbw/reports/record"
	"busbw/reports/store/filetree"
)

// CheckAndRecord is CheckNodes.
func (c *Cluster) CheckAndRecord(ctx context.Context, members []cluster.Member) (record.Checks, error) {
	return c.CheckNodes(ctx, members, 0, 0, nil)
}

// Recording always fails.
func (c *Cluster) Recording(context.Context, cluster.Member) (*filetree.Tree, error) {
	return nil, errors.New("a simulated node has no files")
}
