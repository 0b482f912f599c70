package logs

import (
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

// driverMessage matches a line of a GPU or NIC driver: bare, or as written by dmesg (also with -r, -x or ISO
// times), /dev/kmsg and syslog.
var driverMessage = lazyregexp.New(`^(?:<\d+>)?(?:mlx[45]_core \w{4}:|NVRM: )|^(?:(?:<\d+>|kern +:\w+ *: )?(?:(?:\[[^\]]{1,30}\]){1,2}` +
	`|[\d-]+T[\d:]+,\S+) +|\d+,\d+,\d+,[^;]*;` +
	`|(?:.*? )?kernel:(?: \[[^\]]*\])? +)(?:mlx[45]_|NVRM:|nvidia|infiniband )`)

var errorWords = lazyregexp.New(`(?i)NVRM:|\berr|fail|timeout|timed out|unable|cannot|can't|\bnot?\b|invalid|lost|warn|\bfault`)

// harmlessMessage matches the lines of a driver's start, and those that only accompany a known line.
// The FBHUB interrupt is a leftover of the VBIOS, which the driver clears before it starts (open-gpu-kernel-modules,
// gpuClearFbhubPoisonIntrForBug2924523_GA100).
var harmlessMessage = lazyregexp.New(`taint|NVRM: loading|NVRM: GPU at|(?i:serial number)|NVRM: Persistence mode is deprecated` +
	`|installed in this system|off the bus and is not|crash dump|nvidia-bug-report|kernel module is unloaded` +
	`|FBHUB Interrupt detected\. Clearing it`)

// appendWithoutNumbers drops what differs between the repetitions of a message: times, addresses and counts. Such a number is
// hexadecimal and has a digit. A regular expression would take most of the time of a check.
func appendWithoutNumbers(out []byte, line string) []byte {
	kept, inNumber := len(out), false // the bytes after kept may begin a number
	for _, c := range []byte(line) {
		isHexLetter := c|0x20 >= 'a' && c|0x20 <= 'f'
		switch {
		case c >= '0' && c <= '9':
			out, inNumber = out[:kept], true
		case inNumber && (isHexLetter || c == 'x'):
		case isHexLetter:
			out = append(out, c)
		default:
			out, kept, inNumber = append(out, c), len(out)+1, false
		}
	}
	return out
}

// driverName matches where the message begins, after the time and the host.
var driverName = lazyregexp.New(`(?:mlx[45]_|NVRM:|nvidia|infiniband ).*`)

func namesDriver(line string) bool {
	return section.ContainsAny(line, []string{"mlx", "NVRM", "nvidia", "infiniband"})
}

func isDriverMessage(line string) bool { return namesDriver(line) && driverMessage.MatchString(line) }

// looksLikeError reports whether a line is a driver's message that may describe an error.
func looksLikeError(line string) bool {
	return isDriverMessage(line) && errorWords.MatchString(line) && !harmlessMessage.MatchString(line) && !restOfMismatch.MatchString(line)
}

// maxUnknownMessages bounds the findings of UnknownMessages, because healthy nodes log such lines too.
const maxUnknownMessages = 5

// UnknownMessages returns the messages of GPU and NIC drivers that look like errors, but that ParseKernel does not know. They are
// shown because they may name the cause of a failure. Repetitions count once. Of too many, it returns the first and the latest.
func UnknownMessages(lines []string, node string) (out []record.Finding) {
	seen, seenLines := map[string]bool{}, map[string]bool{}
	var bare []byte
	for line := range section.SplitLines(joinWrapped(lines)) {
		if !namesDriver(line) {
			continue
		}
		bare = appendWithoutNumbers(bare[:0], line)
		if seenLines[string(bare)] { // a storm repeats a few lines
			continue
		}
		seenLines[string(bare)] = true
		if !looksLikeError(line) {
			continue
		}
		message := string(appendWithoutNumbers(nil, driverName.FindString(line)))
		if seen[message] {
			continue
		}
		seen[message] = true
		if xids, known := ParseKernel(line, "", ""); len(xids)+len(known) > 0 {
			continue
		}
		if len(out) == maxUnknownMessages {
			out = slices.Delete(out, 1, 2)
		}
		out = append(out, record.Finding{ID: findingid.KernelLog, Node: node, Subject: "kernel log", Verdict: record.Unknown,
			Got:    "unrecognized driver message: " + section.Shorten(line),
			Device: record.Device{PCI: strings.ToLower(pciAddress.FindString(line))}})
	}
	return out
}
