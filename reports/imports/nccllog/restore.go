package nccllog

import (
	"cmp"
	"fmt"
	"strings"

	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// Restore returns the log of results on NCCL, as far as they have stored it. Its findings follow the same rules as those of a text.
func Restore(results []*record.Result) *Log {
	l := New()
	l.storedDifferences, l.hasRows, l.finished = map[string]string{}, true, true
	type entry struct{ key, value string }
	seen := map[entry]bool{} // most are equal for all sizes
	for _, r := range results {
		l.GPU = cmp.Or(l.GPU, r.GPUModelName())
		l.AddTest(r)
		l.finished = l.finished && r.Error == ""
		for _, entries := range []map[string]string{r.Config, r.Effective} {
			for key, value := range entries {
				if !seen[entry{key, value}] {
					seen[entry{key, value}] = true
					l.restore(key, value)
				}
			}
		}
	}
	return l
}

func (l *Log) restore(key, value string) {
	switch key {
	case record.NCCLTransports:
		for c := range ncclpath.ParseChannels(value) {
			l.addChannel(c, 0)
			if c.Transport == ncclpath.Net {
				l.network.Text = string(c.Network)
			}
		}
	case record.NCCLWarnings:
		for message := range strings.SplitSeq(value, record.WarningSeparator) {
			l.Parse([]byte("NCCL "+levelWarn+message), 0)
		}
	case record.NCCLSharedCPUs:
		var c crowding
		if _, err := fmt.Sscanf(value, "%d GPUs share %d", &c.gpus, &c.cpus); err == nil {
			l.crowded = c
		}
	case record.HostsOnSockets, record.HostsWithoutGPUDirect, record.HostsOnSharedMemory, record.HostsWithFewerPorts,
		record.HostsOnOtherNetwork, record.NetworksOfHosts:
		l.storedDifferences[key] = value
	default:
		if strings.HasPrefix(key, "NCCL_") {
			l.SetEnv(key, value)
		}
	}
}
