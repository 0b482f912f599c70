package rdma

import (
	"cmp"

	"busbw/collectives/ncclenv"
)

const maxQPs = ncclenv.MaxQPs

// ParseSettings parses the NCCL_IB_* variables in values; one that is absent or empty gets its default.
// It also returns the effective value of each, by name.
func ParseSettings(values map[string]string) (ncclenv.IB, map[string]string, error) {
	effective := map[string]string{}
	for _, v := range ncclenv.All() {
		if v.Group == ncclenv.GroupRDMA {
			effective[v.Name] = cmp.Or(values[v.Name], v.Default)
		}
	}
	c, err := ncclenv.Parse(effective)
	if err != nil {
		return c.IB, nil, err
	}
	return c.IB, effective, nil
}
