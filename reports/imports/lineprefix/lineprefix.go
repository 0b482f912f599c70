// Package lineprefix removes what launchers, container engines, log collectors and mail programs put in front of the
// lines of a program's output: srun -l, mpirun --tag-output, torchrun, kubectl, syslog, Ray, pdsh and others.
//
// Some prefixes look like content: "gpu01: " may be a host or a key, and "0: " a rank or an index. The three entry
// points recognize the same prefixes and differ in how they resolve this. [Cut] leaves it to the caller. [Strip] works
// on a stream and asks the caller about the rest of the line. [StripAll] has the whole text and removes a prefix that
// nearly all lines carry.
package lineprefix

import (
	"bytes"
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"
	"unsafe"

	"busbw/reports/base/lazyregexp"
)

// Kind identifies the format of a prefix.
type Kind int

// The kinds of prefix, in the order in which they are tried.
const (
	None      Kind = iota
	Quote          // "> " of mail and Markdown
	OpenMPI        // "[1,0]<stdout>:" of mpirun --tag-output
	Pod            // "[pod/name/container] " of kubectl --prefix
	Rank           // "[0] " of MPICH's Hydra, "[rank0]:" and "[default0]:" of torchrun
	Ray            // "(task pid=4321, ip=10.0.0.1) "
	Syslog         // "Nov 30 10:00:00 host program[1234]: "
	Timestamp      // "2026-11-30T10:00:00Z ", "[10:00:00] ", "Nov 30 10:00:00 "
	Srun           // "0: " of srun -l
	Host           // "host: " of pdsh and clush, "file:" of grep, "service  | " of docker compose
	Bracketed      // "[host] " of scripts
)

// Ambiguous reports whether ordinary output often begins like a prefix of this kind.
func (k Kind) Ambiguous() bool { return k == Srun || k == Host || k == Bracketed }

// Prefix is one prefix of a line.
type Prefix struct {
	Kind  Kind
	Label string // names the process or host as printed, such as "1,0" or "pod/w-0/main"; empty for quotes and timestamps
}

// Name returns the short form of the label: the rank of an Open MPI tag, the name of a pod, or else the label itself.
// It is empty only if the label is.
func (p Prefix) Name() string {
	switch p.Kind {
	case OpenMPI:
		return cmp.Or(p.Label[strings.LastIndexByte(p.Label, ',')+1:], p.Label)
	case Pod, Bracketed:
		name, _, _ := strings.Cut(strings.TrimPrefix(p.Label, "pod/"), "/")
		return cmp.Or(name, p.Label)
	}
	return p.Label
}

// maxPrefix is the number of bytes at the start of a line that Cut and StripAll examine.
const maxPrefix = 512

// Cut removes one prefix from line, judging by syntax alone. The rest keeps its indentation.
// If there is no prefix, Cut returns the kind None and the whole line.
func Cut(line string) (p Prefix, rest string) {
	for kind := Quote; kind <= Bracketed; kind++ {
		if p, rest, ok := kind.Cut(line); ok {
			return p, rest
		}
	}
	return Prefix{}, line
}

// Cut removes a prefix of kind k from line. The rest keeps its indentation.
func (k Kind) Cut(line string) (p Prefix, rest string, ok bool) {
	text := line
	if k == Srun { // srun pads its labels on the left
		text = strings.TrimLeft(line, " ")
	}
	if text == "" {
		return Prefix{}, line, false
	}
	label, n := k.match(unsafe.Slice(unsafe.StringData(text), min(len(text), maxPrefix))) // it only reads, and each line has many kinds
	if n == 0 {
		return Prefix{}, line, false
	}
	return Prefix{k, string(label)}, text[n:], true
}

var (
	podPrefix       = lazyregexp.New(`^\[(pod/[^\]]{1,250})\](?: |$)`)
	rankPrefix      = lazyregexp.New(`^\[((?:rank|default)?\d{1,7})\](?:: ?| |$)`)
	rayPrefix       = lazyregexp.New(`^\(([^()]{0,100}pid=\d+[^()]{0,100})\)(?: |$)`)
	bracketedPrefix = lazyregexp.New(`^\[([A-Za-z0-9][^\]\s]*)\][ \t]?`)
	syslogPrefix    = lazyregexp.New(`^[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d (\S+) [\w./-]+(?:\[\d+\])?:(?: |$)`)
	// With an ISO time the process id is required, or else "Link layer: " after a timestamp would match.
	isoSyslogPrefix  = lazyregexp.New(`^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:?\d\d)? (\S+) [\w./-]+\[\d+\]:(?: |$)`)
	syslogTimePrefix = lazyregexp.New(`^[A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d(?: |$)`)
	// containerd adds the stream's name and a flag for full or partial lines.
	timePrefix = lazyregexp.New(`^\[?(?:\d{4}[-/]\d\d[-/]\d\d[T ]?)?(?:\d\d:\d\d:\d\d(?:[.,]\d+)?)?(?:Z|[+-]\d\d:?\d\d)?` +
		`\]?(?:\s+(?:stdout|stderr)\s+[FP])?(?:\s|$)`)
)

// match returns the label and the length of a prefix of kind k at the start of t, which must not be empty.
// The length is 0 if there is no such prefix. Cheap tests come before each pattern, because match runs on every line.
func (k Kind) match(t []byte) (label []byte, n int) {
	first := t[0]
	switch {
	case k == Quote && first == '>':
		return nil, skipBlank(t, 1)
	case k == OpenMPI && first == '[':
		if tag, ok := findOutputTag(t); ok && tag.start == 0 {
			if !tag.padded() {
				return tag.label, tag.end
			}
			return tag.label, skipBlank(t, tag.end)
		}
	case k == Pod && first == '[':
		return submatch(podPrefix, t)
	case k == Rank && first == '[':
		return submatch(rankPrefix, t)
	case k == Ray && first == '(':
		return submatch(rayPrefix, t)
	case k == Syslog && startsWithMonth(t):
		return submatch(syslogPrefix, t)
	case k == Syslog && len(t) > 20 && t[4] == '-' && t[10] == 'T':
		return submatch(isoSyslogPrefix, t)
	case k == Timestamp:
		return nil, matchTimestamp(t)
	case k == Srun && isDigit(first):
		return matchSrun(t)
	case k == Host && (isDigit(first) || isLetter(first)):
		return matchHost(t)
	case k == Bracketed && first == '[':
		return submatch(bracketedPrefix, t)
	}
	return nil, 0
}

// submatch returns the first group and the length of a match of p.
func submatch(p *lazyregexp.Pattern, t []byte) (label []byte, n int) {
	m := p.FindSubmatchIndex(t)
	if m == nil {
		return nil, 0
	}
	return t[m[2]:m[3]], m[1]
}

func startsWithMonth(t []byte) bool {
	return len(t) >= len("Nov 30 10:00:00") && t[3] == ' ' && t[6] == ' ' && t[9] == ':'
}

// matchTimestamp returns the length of a timestamp at the start of t, or 0.
func matchTimestamp(t []byte) int {
	const shortest = len("10:00:00 ")
	var m []int
	switch {
	case len(t) < shortest:
	case startsWithMonth(t):
		m = syslogTimePrefix.FindIndex(t)
	case t[0] == '[' && isDigit(t[1]), isDigit(t[0]) && (t[2] == ':' || t[4] == '-' || t[4] == '/'):
		m = timePrefix.FindIndex(t)
	}
	if m == nil || m[1] < shortest {
		return 0
	}
	return m[1]
}

// matchSrun matches a number and a colon.
func matchSrun(t []byte) (label []byte, n int) {
	for n < len(t) && n < 7 && isDigit(t[n]) {
		n++
	}
	if n == len(t) || t[n] != ':' {
		return nil, 0
	}
	end := skipBlank(t, n+1)
	after := t[n+1:]
	switch {
	case len(after) > 0 && isDigit(after[0]): // a time of day or a PCI address
		return nil, 0
	case len(after) > 2 && after[0] >= 'a' && after[0] <= 'f' && after[2] == ':': // a PCI address: 0000:c1:00.0
		return nil, 0
	case bytes.HasPrefix(t[end:], []byte("Test ")): // nccl-tests cuts a host name at its first dot: "10: Test CUDA failure"
		return nil, 0
	}
	return t[:n], end
}

// matchHost matches a name followed by a colon, or by blanks and a vertical bar. The host of an [Origin] is not a label.
func matchHost(t []byte) (label []byte, n int) {
	for n < len(t) && n < 250 {
		c, size := utf8.DecodeRune(t[n:])
		if !isInHostName(c) {
			break
		}
		n += size
	}
	mark := n
	for mark < len(t) && t[mark] == ' ' {
		mark++
	}
	if mark == len(t) || t[mark] != '|' && (mark > n || t[mark] != ':') {
		return nil, 0
	}
	if o := ParseOrigin(t[:bytes.IndexByte(t, '[')+1], ""); o.Host != nil && len(o.Before) == 0 {
		return nil, 0
	}
	return t[:n], skipBlank(t, mark+1)
}

// isInHostName accepts U+FFFD, so that a damaged name is found instead of overlooked.
func isInHostName(c rune) bool {
	return unicode.IsLetter(c) || c >= '0' && c <= '9' || c == '.' || c == '-' || c == '_' || c == utf8.RuneError
}

// outputTag is an occurrence of "[label]<stdout>:" or "[label]<stderr>:" in a line.
type outputTag struct {
	label      []byte
	start, end int
}

// padded reports whether a blank follows the tag. Open MPI 5 adds one, and its labels look like "prterun-host-1@1,0".
func (t outputTag) padded() bool { return bytes.IndexByte(t.label, '@') >= 0 }

// findOutputTag returns the first Open MPI tag anywhere in line.
func findOutputTag(line []byte) (tag outputTag, ok bool) {
	const maxLabel = 80
	for from := 0; ; {
		i := bytes.Index(line[from:], []byte("]<std"))
		if i < 0 {
			return outputTag{}, false
		}
		i += from
		from = i + 1
		if !bytes.HasPrefix(line[i:], []byte("]<stdout>:")) && !bytes.HasPrefix(line[i:], []byte("]<stderr>:")) {
			continue
		}
		start := bytes.LastIndexByte(line[:i], '[')
		label := line[start+1 : i]
		if start >= 0 && len(label) > 0 && len(label) <= maxLabel && !bytes.ContainsAny(label, "]<>") {
			return outputTag{label, start, i + len("]<stdout>:")}, true
		}
	}
}

// skipBlank returns i, or i+1 if t has a blank or a tab there.
func skipBlank(t []byte, i int) int {
	if i < len(t) && (t[i] == ' ' || t[i] == '\t') {
		return i + 1
	}
	return i
}

func isDigit(c byte) bool  { return c >= '0' && c <= '9' }
func isLetter(c byte) bool { return c|0x20 >= 'a' && c|0x20 <= 'z' }
