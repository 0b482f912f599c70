package section

import (
	"bytes"
	"compress/flate"
	"strings"

	"busbw/reports/lazyregexp"
)

// Each function in this file serves one odd kind of input. Do not add more: refuse such input clearly instead.

var (
	// machineHeading matches a heading that may distinguish one machine from another.
	machineHeading = lazyregexp.New(`(?i)\d|^[a-z]\b|\b[a-hj-z]$|\b(?:node|host|server|client|machine|pod|worker|master` +
		`|vm|good|bad|before|after)s?\b|节点|机器|主机|服务器`)
	// proseHeading matches several words, characters that host names do not have, or a common chapter title.
	proseHeading = lazyregexp.New(`(?i)\S \S|[^ -~]|^(?:topology|nvlink|status|environment|description|summary|problem` +
		`|setup|hardware|software|output|details|notes` +
		`|adapters|ports|gpus|nics|infiniband|drivers?|configuration|results?):?$`)
)

// outputMarkers each occur in one kind of output. Two chapters with the same marker may describe two machines.
var outputMarkers = []string{"CA '", "hca_id", "Infiniband device", "hysical state", "physical_state", " ==> ", "CPU Affinity",
	"Driver Version", "Product Name",
	" GB/s", "<inactive>", "LnkSta", "ACSCtl", "NCCL INFO", "NCCL WARN", "NVRM", "/dev/shm", " dev ", "> mtu ", "GID", "gpuId",
	"Settings for ", "locked memory", " X "}

// mergeChapters assigns the text below a prose heading to the node named by the enclosing heading, or to no node.
// If the same kind of output repeats, only the headings distinguish its copies, so they remain node names.
//
// Input: a bug report in Markdown with headings such as "## What we saw", in English or Chinese.
func mergeChapters(all []Section) []Section {
	owners := make([]string, len(all))
	var above Section
	hasProse := false
	for i, s := range all {
		if s.depth == 0 || machineHeading.MatchString(s.Heading) || !proseHeading.MatchString(s.Node) {
			above, owners[i] = s, s.Node
			continue
		}
		hasProse = true
		if s.depth <= above.depth || above.isSet {
			above = Section{}
		}
		owners[i] = above.Node
	}
	if !hasProse {
		return all
	}
	type output struct{ owner, marker string }
	seen := map[output]bool{}
	repeats := map[string]bool{}
	for i, s := range all {
		text := s.Text()
		for _, word := range outputMarkers {
			if strings.Contains(text, word) {
				key := output{owners[i], word}
				repeats[owners[i]] = repeats[owners[i]] || seen[key]
				seen[key] = true
			}
		}
	}
	for i, owner := range owners {
		if !repeats[owner] {
			all[i].Node = owner
		}
	}
	return all
}

// Program output is repetitive. Logs compress to a tenth and prose to a half, whereas base64 and compressed files
// shrink by at most a quarter.
const (
	maxUnchecked        = 8 << 20 // texts up to this size are always parsed
	sampleBytes         = 64 << 10
	incompressibleRatio = 0.65
)

// LooksEncoded reports whether a long text is incompressible in all of eight samples, and so is not program output.
//
// Input: megabytes of base64 or of a compressed file, which would take long to search.
func LooksEncoded(text []byte) bool {
	if len(text) <= maxUnchecked {
		return false
	}
	for k := range 8 {
		var out bytes.Buffer
		w, err := flate.NewWriter(&out, flate.BestSpeed)
		if err != nil {
			return false
		}
		at := k * (len(text) - sampleBytes) / 7
		_, err = w.Write(text[at : at+sampleBytes])
		if err != nil || w.Close() != nil || float64(out.Len()) < incompressibleRatio*sampleBytes {
			return false
		}
	}
	return true
}
