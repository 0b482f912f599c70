package runner

import (
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/worker/gpu"
	"busbw/worker/node"
)

// inventory returns this node's models and versions. It has GPUs and CUDA only if the launch has opened the driver.
func (r *runner) inventory() map[string]string {
	if r.gpus.driver == nil {
		return node.Inventory(r.root, nil)
	}
	all, _ := r.gpus.driver.Devices() // findGPUs has reported any error
	names := sliceutil.Map(all, func(g gpu.Info) string { return g.Name })
	items := node.Inventory(r.root, names)
	items[record.ItemCUDA] = gpu.Version(r.gpus.driver.Version)
	return items
}
