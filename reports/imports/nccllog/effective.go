package nccllog

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// Effective parses a log written with NCCL_DEBUG=INFO and returns entries for a record's Effective map: the network,
// the number of channels of each transport, NICs without GPUDirect RDMA, the warnings, the variables that
// NCCL read, and [Log.Surroundings].
func Effective(r io.Reader) map[string]string {
	l := New()
	l.skipHints = true // a runner reads its log after each size
	var noGDR, warnings []string
	eachLine(r, func(line []byte, number int) {
		l.Parse(line, number)
		if w := warningOf(line); w != "" && len(warnings) < maxKept {
			warnings = textfmt.AppendUnique(warnings, w)
		}
	})
	for _, x := range l.gdr.disabled {
		if !x.TooFar { // true of most pairs of a healthy node
			noGDR = append(noGDR, x.String())
		}
	}
	effective := l.Surroundings()
	effective[record.NCCLNetwork] = l.network.Text
	effective[record.NCCLTransports] = l.Transports()
	effective["nccl GPUDirect RDMA off"] = strings.Join(noGDR, ", ")
	effective[record.NCCLWarnings] = strings.Join(warnings, record.WarningSeparator)
	if ports := l.hosts[l.LastHost].Ports; ports > 0 {
		effective[record.NCCLPorts] = strconv.Itoa(ports)
	}
	maps.DeleteFunc(effective, func(_, v string) bool { return v == "" })
	maps.Copy(effective, l.Env)
	return effective
}

// Transports returns the number of channels of each transport, such as "NET/IB/0/GDRDMA × 4, P2P/CUMEM × 32".
func (l *Log) Transports() string { return ncclpath.FormatChannels(l.channels) }

// maxWarning is the size in bytes of the buffer in which NCCL formats a line (src/debug.cc).
const maxWarning = 1024

// warningOf returns the message of a warning, without time, host, process and place in NCCL's source. It returns ""
// for other lines.
func warningOf(line []byte) string {
	_, level, message := split(line)
	if level != levelWarn {
		return ""
	}
	return textfmt.Clean(string(message), maxWarning)
}

// LastWarnings returns the messages of the last three distinct warnings of a log, oldest first.
func LastWarnings(r io.Reader) (last []string) {
	eachLine(r, func(line []byte, _ int) {
		if w := warningOf(line); w != "" && !slices.Contains(last, w) {
			last = append(last[max(0, len(last)-2):], w)
		}
	})
	return last
}

// eachLine calls f for each of NCCL's lines, until the end of the text or an error.
func eachLine(r io.Reader, f func(line []byte, number int)) {
	const maxLine = 64 << 10
	text, err := textio.New(r, "NCCL's log")
	if err != nil {
		return
	}
	defer text.Close()
	for {
		line, err := text.Next(maxLine)
		if err != nil {
			return
		}
		if bytes.Contains(line, []byte(" NCCL ")) {
			f(line, text.Line)
		}
	}
}

// Tuning returns the algorithm, protocol and channel count that NCCL chose, as entries for a record's Effective map.
// Several choices are joined: "Ring/Tree". With NCCL_DEBUG_SUBSYS=TUNING, rank 0 logs one line per collective since
// NCCL 2.20, and the channels since 2.24:
//
//	2.20  8192 Bytes -> Algo 1 proto 2 time 12.5
//	2.23  AllReduce: 8192 Bytes -> Algo 1 proto 2 time 12.5
//	2.24  AllReduce: 8192 Bytes -> Algo RING proto SIMPLE channel{Lo..Hi}={0..23}
//	2.27  AllReduce [Symmetric]: 8192 Bytes -> Kernel AllReduce_AGxLL_R nchannels 8 nthreads 512 nWorks 1
//	2.28  AllGather [Copy Engine]: 8192 Bytes -> cudaMemcpy
func Tuning(r io.Reader) map[string]string {
	chosen := map[string]string{}
	var previous []byte
	add := func(key, value string) {
		switch old := chosen[key]; {
		case value == "":
		case old == "":
			chosen[key] = value
		case !slices.Contains(strings.Split(old, "/"), value) && len(old) < 100:
			chosen[key] = old + "/" + value
		}
	}
	eachLine(r, func(line []byte, _ int) {
		_, choice, ok := bytes.Cut(line[:min(len(line), 1024)], []byte(" Bytes -> "))
		if !ok || bytes.Equal(choice, previous) { // a group repeats its line for each collective
			return
		}
		previous = append(previous[:0], choice...)
		words := strings.Fields(string(choice))
		for i, word := range words {
			next := ""
			if i+1 < len(words) {
				next = words[i+1]
			}
			switch {
			case word == "Algo":
				add(record.NCCLAlgorithm, canonicalName(next, algorithms))
			case word == "proto":
				add(record.NCCLProtocol, canonicalName(next, protocols))
			case word == "Kernel":
				add(record.NCCLAlgorithm, "symmetric "+safeWord(next))
			case strings.HasPrefix(word, "cudaMemcpy"):
				add(record.NCCLAlgorithm, CopyEngine)
			case word == "nchannels":
				add(record.NCCLChannels, safeWord(next))
			case strings.HasPrefix(word, "channel{Lo..Hi}={"):
				var lo, hi int
				if n, _ := fmt.Sscanf(word, "channel{Lo..Hi}={%d..%d}", &lo, &hi); n == 2 && lo >= 0 && hi >= lo && hi < 1024 {
					add(record.NCCLChannels, strconv.Itoa(hi-lo+1))
				}
			}
		}
	})
	return chosen
}

// CopyEngine is the recorded algorithm of a collective that NCCL runs without a kernel.
const CopyEngine = "copy engine"

// Algorithms and protocols, indexed by their number in NCCL's src/include/nccl_tuner.h.
var (
	algorithms = []string{"Tree", "Ring", "CollNetDirect", "CollNetChain", "NVLS", "NVLSTree", "PAT"}
	protocols  = []string{"LL", "LL128", "Simple"}
)

// canonicalName converts a number or a name such as NVLS_TREE to the spelling of NCCL_ALGO and NCCL_PROTO.
func canonicalName(word string, names []string) string {
	joined := strings.ReplaceAll(word, "_", "")
	for i, name := range names {
		if word == strconv.Itoa(i) || strings.EqualFold(joined, name) {
			return name
		}
	}
	return safeWord(word)
}

// safeWord returns word if it is short and printable, and "" otherwise.
func safeWord(word string) string {
	if len(word) > 60 || strings.ContainsFunc(word, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return ""
	}
	return word
}
