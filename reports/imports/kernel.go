package imports

import (
	"bytes"
	"slices"

	"busbw/reports/base/lazyregexp"
)

// A kernel log can be far longer than the job's log that it is saved with, and none of the parsers reads its messages.

// mayBeOfJob finds what a program may have printed with the same prefix, as cloud-init does on a console.
var mayBeOfJob = lazyregexp.AnyWord("]: ", "ccl", "cuda", "mpi", "test", "_perf", "error", "fail", "fault")

// drivers begin the messages of which a faulty GPU, NIC or slot logs thousands. Most have the word "error" or "fault".
var drivers = []string{"NVRM: ", "nvidia 0", "nvidia-nvswitch", "amdgpu 0", "mlx5_core 0", "infiniband mlx", "pcieport 0"}

// isKernelMessage reports whether a line is from the kernel's log, and says nothing about a job.
func isKernelMessage(line []byte) bool {
	message := cutKernelPrefix(line)
	beginsWithLetter := len(message) > 0 && message[0]|0x20 >= 'a' && message[0]|0x20 <= 'z' // unlike the rows and headings of a test
	isOfDriver := func(name string) bool { return bytes.HasPrefix(message, []byte(name)) }
	return slices.ContainsFunc(drivers, isOfDriver) || beginsWithLetter && !mayBeOfJob(string(message))
}

// IsKernelLog reports whether each line of a text has the form of the kernel's log. dmesg and journalctl indent the further lines
// of a message by the width of their prefix, and journalctl adds lines such as "-- Boot 1f2e --".
func IsKernelLog(text []byte) bool {
	indent := bytes.Repeat([]byte(" "), len("[    0.000000] "))
	for line := range bytes.Lines(text) {
		isAdded := bytes.HasPrefix(line, indent) || bytes.HasPrefix(line, []byte("-- ")) || len(bytes.TrimSpace(line)) == 0
		if !isAdded && cutKernelPrefix(line) == nil {
			return false
		}
	}
	return true
}

// kernelTag precedes the kernel's messages in a system log.
const kernelTag = " kernel: "

// maxSyslogHeader is the bytes of a time, a host and a program.
const maxSyslogHeader = 128

// cutKernelPrefix returns what follows the prefix of dmesg, syslog or journalctl, or nil if the line has none.
func cutKernelPrefix(line []byte) []byte {
	if at := bytes.Index(line[:min(len(line), maxSyslogHeader)], []byte(kernelTag)); at >= 0 {
		line = line[at+len(kernelTag):]
		if !bytes.HasPrefix(line, []byte("[")) {
			return line
		}
	}
	if len(line) == 0 || line[0] != '[' {
		return nil
	}
	stamp, message, _ := bytes.Cut(line[1:], []byte("] "))
	seconds, micros, _ := bytes.Cut(bytes.TrimLeft(stamp, " "), []byte("."))
	isUptime := len(micros) == len("000000") && isDigits(seconds) && isDigits(micros)
	isDate := len(stamp) == len("Mon Nov 30 10:00:00 2026") && stamp[3] == ' ' && stamp[13] == ':' && isDigits(stamp[20:]) // dmesg -T
	if !isUptime && !isDate {
		return nil
	}
	return message
}

func isDigits(t []byte) bool {
	return len(t) > 0 && !slices.ContainsFunc(t, func(c byte) bool { return c < '0' || c > '9' })
}
