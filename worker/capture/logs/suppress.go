package logs

import (
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

// ParseSettings returns the NCCL variables that are set in a section. The last assignment wins.
func ParseSettings(s section.Section) map[string]string {
	set := map[string]string{}
	for setting := range nccllog.Settings(s.Lines) {
		if len(set) < section.MaxItems {
			set[setting.Name] = setting.Value
		}
	}
	return set
}

// SuppressRequested marks findings as not applicable if one of the job's settings requested the behavior.
func SuppressRequested(found []record.Finding, set map[string]string) []record.Finding {
	for i := range found {
		f := &found[i]
		if f.Verdict != record.Warn && f.Verdict != record.Fail {
			continue
		}
		if r, ok := nccllog.RequestedBy(f.ID, func(name string) string { return set[name] }); ok {
			f.Verdict, f.Got, f.Want, f.Remedy = record.NA, f.Got+r.Remark(), "", ""
			f.Evidence = append(f.Evidence, record.Evidence{From: "setting", Value: r.Name + "=" + r.Value})
		}
	}
	return found
}

// SuppressOnOtherNetwork marks NCCL's reports of a missing RDMA device or library as not applicable if the job's traffic did not go
// over sockets, but over a plugin's network, such as EFA or Slingshot. Without libmlx5, NCCL's own IB network still works.
func SuppressOnOtherNetwork(s section.Section, found []record.Finding) []record.Finding {
	if !s.Mentions("Using network") || s.Mentions("rovider is tcp", "rovider is sockets") {
		return found
	}
	network := commonNetwork(s)
	why := "the job uses a network plugin, which needs no InfiniBand device"
	if s.Mentions("rovider is efa") {
		why = "the job uses EFA, which needs no InfiniBand device"
	}
	for i := range found {
		f := &found[i]
		missingLibrary := f.ID == findingid.RDMALibrary && isFromNCCL(*f, " NCCL ")
		switch {
		case nccllog.IsPlugin(network) && (missingLibrary || f.ID == findingid.RDMADevice && isFromNCCL(*f, "NET/IB")):
			f.Verdict, f.Got, f.Want, f.Remedy = record.NA, why, "", ""
		case network == "IB" && missingLibrary && isFromNCCL(*f, "libmlx5"):
			f.Verdict, f.Got, f.Want, f.Remedy = record.NA, "libmlx5 is missing, but the job uses RDMA without it", "", ""
		}
	}
	return found
}

var (
	listedRank     = lazyregexp.New(`Rank +\d+ .*\bon +(\S+) +device`)
	gpusPerProcess = lazyregexp.New(`_perf\b.* -g ?(\d{1,3})\b`)
)

// isSingleNode reports whether a job is known to have run on one node: either NCCL logs this for its largest
// communicator, or nccl-tests ran without a launcher. A log that names only one host is not proof.
func isSingleNode(s section.Section) bool {
	hosts := map[string]bool{}
	var largest, local, listed, gpus int
	for _, l := range s.Lines {
		if host := nccllog.Host(l); host != "" {
			hosts[host] = true
		}
		if m := listedRank.FindStringSubmatch(l); m != nil {
			hosts[m[1]] = true
			listed++
		}
		if m := gpusPerProcess.FindStringSubmatch(l); m != nil {
			gpus, _ = strconv.Atoi(m[1])
		}
		if ranks, nodes, ok := nccllog.ParseCommunicator(l); ok {
			largest = max(largest, ranks)
			if nodes == 1 {
				local = max(local, ranks)
			} else if nodes > 1 {
				return false
			}
		}
	}
	if gpus > 1 && gpus == listed && !s.Mentions("mpirun", "mpiexec", "srun") {
		local = max(local, gpus)
	}
	return len(hosts) == 1 && local > 0 && local >= largest && !s.Mentions("via NET/")
}

// SuppressOnSingleNode marks NCCL's reports of a missing RDMA device or library as not applicable in a single-node job.
func SuppressOnSingleNode(s section.Section, found []record.Finding) []record.Finding {
	missed := func(f record.Finding) bool {
		return (f.ID == findingid.RDMALibrary || f.ID == findingid.RDMADevice) && isFromNCCL(f, " NCCL ")
	}
	if !slices.ContainsFunc(found, missed) || !isSingleNode(s) {
		return found
	}
	for i := range found {
		if f := &found[i]; missed(*f) {
			what := "library"
			if f.ID == findingid.RDMADevice {
				what = "device"
			}
			f.Verdict, f.Got, f.Want, f.Remedy = record.NA,
				"an RDMA "+what+" is missing: this single-node job needs none, but a multi-node job would", "", ""
		}
	}
	return found
}

// isFromNCCL reports whether the log line that caused a finding contains marker, which only NCCL prints.
// Other programs cause findings with the same IDs.
func isFromNCCL(f record.Finding, marker string) bool {
	return len(f.Evidence) > 0 && strings.Contains(f.Evidence[0].Value, marker)
}
