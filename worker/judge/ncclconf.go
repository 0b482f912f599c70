package judge

import (
	"cmp"
	"slices"
	"strings"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Setting is one variable of a configuration file.
type Setting struct{ Name, Value string }

// NCCLFile is a configuration file that NCCL applies to every job.
type NCCLFile struct {
	Origin
	Name     string
	Set      []Setting
	Unlisted []string // GPUs that are missing from the NCCL_TOPO_FILE
}

// siteSettings describe a site's network and machines, and so belong in a configuration file. Cloud images ship
// with them.
var siteSettings = []string{
	"NCCL_TOPO_FILE", "NCCL_IGNORE_CPU_AFFINITY", "NCCL_IB_PCI_RELAXED_ORDERING", "NCCL_IB_HCA",
	"NCCL_IB_GID_INDEX", "NCCL_IB_ROCE_VERSION_NUM", "NCCL_IB_TC", "NCCL_IB_SL", "NCCL_IB_TIMEOUT",
	"NCCL_IB_RETRY_CNT", "NCCL_IB_QPS_PER_CONNECTION", "NCCL_IB_SPLIT_DATA_ON_QPS",
	"NCCL_IB_ADAPTIVE_ROUTING", "NCCL_SOCKET_IFNAME", "NCCL_SOCKET_FAMILY", "NCCL_DEBUG", "NCCL_DEBUG_FILE",
}

// NCCLSettings judges a configuration file. Other settings than siteSettings get a warning: they are easy to
// overlook, and apply to every job whose environment does not set them (NCCL src/misc/param.cc, src/os/linux.cc).
func NCCLSettings(c NCCLFile) record.Finding {
	f := record.Finding{ID: findingid.NCCLConf, Subject: c.Name, Verdict: record.Pass}
	slices.SortFunc(c.Set, func(a, b Setting) int { return cmp.Compare(a.Name, b.Name) })
	var all, overrides []string
	for _, s := range c.Set {
		all = append(all, s.Name+"="+s.Value)
		if !slices.Contains(siteSettings, s.Name) {
			overrides = append(overrides, s.Name)
		}
	}
	f.Got = strings.Join(all, ", ")
	f.Evidence = []record.Evidence{c.evidence("", f.Got)}
	switch {
	case len(overrides) > 0:
		f.Verdict, f.Want = record.Warn, "only settings that describe the site's network and hardware"
		f.Remedy = "NCCL applies " + joinNames(overrides) +
			" to every job whose environment does not set it: remove it from the file, or keep the file identical on all nodes"
	case len(c.Unlisted) > 0:
		f.Verdict, f.Want = record.Warn, "a topology file that lists this machine's GPUs"
		f.Got += "; the topology file is unreadable or does not list GPU " + joinNames(c.Unlisted)
		f.Remedy = "install the topology file for this machine type, or remove NCCL_TOPO_FILE; " +
			"without it NCCL assumes that GPUs and NICs are far apart (NCCL_NET_GDR_LEVEL=SYS keeps GPUDirect on as a workaround)"
	}
	return f
}
