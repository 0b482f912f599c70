package nvidia

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

// nvlinkCounterNames maps the names of nvidia-smi and dcgmi, in lower case and without "errors", to those of record.NVLink.
var nvlinkCounterNames = map[string]string{
	"replay": "replay", "recovery": "recovery", "crc": "crc", "crc flit": "crc_flit", "crc data": "crc_data", "ecc": "ecc", "ecc data": "ecc",

	// NVLink 5. The total of recoveries includes the successful ones.
	"malformed packet": "malformed_packets", "buffer overrun": "buffer_overruns", "tx discards": "xmit_discards",
	"rx": "rcv_errors", "rx remote": "rcv_remote_errors", "rx general": "rcv_general_errors",
	"local link integrity": "local_link_integrity", "link integrity": "local_link_integrity",
	"effective": "effective_errors", "symbol": "symbol_errors", "rx symbol": "symbol_errors",
	"total link recovery events": "recovery_events", "link recovery successful events": "recovery_events",
	"link recovery failed events": "recovery_failed",
}

var (
	errorsSuffix = lazyregexp.New(` errors?(?: count)?$`)
	// nvlinkTraffic matches the values of a link that are not about errors.
	nvlinkTraffic = lazyregexp.New(`^(?:[tr]x (?:packets|bytes)|(?:data|raw) [tr]x|[tr]x\d|remote device.*)$`)
	// nvlinkCorrections matches what healthy links count and correct, and the rates that follow from judged counters.
	nvlinkCorrections = lazyregexp.New(`^(?:fec errors|raw errors|raw ber|plr |effective ber|symbol ber)`)
)

// nvlinkCounters collects the NVLink counters in the output of one program.
type nvlinkCounters map[int]*gpuCounters // by the GPU's index, or unnamedGPU

// unnamedGPU has the counters of an excerpt without the line that names their GPU.
const unnamedGPU = -1

type gpuCounters struct {
	known           map[int]map[string]uint64 // by link
	unknown, unused rdma.Counters             // the largest of any link; unused ones are known, but decide nothing
}

// add stores a counter under its printed name. value may be "N/A", or a rate such as "15e-255".
func (all nvlinkCounters) add(gpu, link int, printed, value string) {
	name := errorsSuffix.ReplaceAllString(strings.ToLower(printed), "")
	if nvlinkTraffic.MatchString(name) {
		return
	}
	if all[gpu] == nil {
		all[gpu] = &gpuCounters{map[int]map[string]uint64{}, rdma.Counters{}, rdma.Counters{}}
	}
	g, counter := all[gpu], nvlinkCounterNames[name]
	n, err := strconv.ParseUint(value, 10, 64)
	switch {
	case nvlinkCorrections.MatchString(name), value == "N/A":
		g.unused[printed] = 0
	case counter == "" || gpu == unnamedGPU || err != nil:
		g.unknown[printed] = max(g.unknown[printed], n, uint64(math.Round(section.Float(value))))
	default:
		if g.known[link] == nil {
			g.known[link] = map[string]uint64{}
		}
		g.known[link][counter] = max(g.known[link][counter], n)
	}
}

// judge judges the counters, and reports those that were not understood.
func (all nvlinkCounters) judge(node string, from judge.Origin) (out []record.Finding) {
	var gpus []record.GPU
	for _, index := range slices.Sorted(maps.Keys(all)) {
		g, gpu := all[index], record.GPU{Index: index, Vendor: record.NVIDIA}
		for link, errors := range g.known {
			gpu.NVLinks = append(gpu.NVLinks, record.NVLink{Link: link, Errors: errors})
		}
		gpus = append(gpus, gpu)
		subject := "NVLinks of GPU " + strconv.Itoa(index)
		if index == unnamedGPU {
			subject = "NVLinks of a GPU that is not named"
		}
		if len(g.known) == 0 {
			maps.Copy(g.unknown, g.unused)
		}
		unread := judge.UnreadCounters(g.unknown, node, subject, from)
		if len(g.known) == 0 { // nothing at all was judged
			unread[0].Verdict = record.Warn
		}
		out = append(out, unread...)
	}
	return append(judge.ErrorCounters(judge.GPUCounters(gpus, from, node)), out...)
}
