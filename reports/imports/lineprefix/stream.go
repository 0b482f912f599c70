package lineprefix

import (
	"bytes"
	"encoding/json"

	"busbw/reports/base/textio"
)

// maxLayers is the number of prefixes that are removed from one line.
const maxLayers = 5

// Stripped is the result of [Strip].
type Stripped struct {
	Label  string // of the innermost prefix that names a process; lines with the same label belong together
	Text   []byte // without prefixes and indentation; may share memory with the line
	Inline bool   // the label also appeared inside the line and was removed there
}

// Strip removes all prefixes from one line of a stream. isContent reports whether a text begins like the output that
// the caller parses. A [Host] prefix is removed only in front of such text, and a [Bracketed] prefix never.
func Strip(line []byte, isContent func(text []byte) bool) Stripped {
	s := stripOutputTags(unwrapPythonBytes(unwrapJSON(line)), isContent)
	for range maxLayers {
		s.Text = trimIndent(s.Text)
		if len(s.Text) == 0 {
			break
		}
		if item, ok := unwrapListItem(s.Text); ok {
			s.Text = item
			continue
		}
		label, n := matchInStream(s.Text, isContent)
		if n == 0 {
			break
		}
		if label != nil {
			s.Label = string(label)
		}
		s.Text = s.Text[n:]
	}
	s.Text = trimIndent(s.Text)
	if s.Label != "" {
		s.removeInlineLabels(isContent)
	}
	return s
}

func trimIndent(t []byte) []byte { return bytes.TrimLeft(t, " \t") }

// matchInStream returns the label and the length of the prefix that Strip removes next.
func matchInStream(t []byte, isContent func([]byte) bool) (label []byte, n int) {
	for kind := Quote; kind <= Host; kind++ {
		label, n := kind.match(t)
		switch {
		case n == 0, kind == Host && !isContent(t[n:]):
		case kind == Syslog: // the host that logged a line need not be the one that printed it
			return nil, n
		default:
			return label, n
		}
	}
	return nil, 0
}

// stripOutputTags removes Open MPI's tags. mpirun tags every write of a process, so a line may have several.
func stripOutputTags(line []byte, isContent func([]byte) bool) Stripped {
	first, ok := findOutputTag(line)
	if !ok {
		return Stripped{Text: line}
	}
	s := Stripped{Label: string(first.label)}
	if before := bytes.TrimLeft(line[:first.start], " \t>"); len(before) > 0 && matchTimestamp(before) == 0 && isContent(before) {
		s.Text = bytes.Clone(before)
	}
	rest := line[skipBlank(line, first.end):]
	for {
		tag, ok := findOutputTag(rest)
		if !ok {
			break
		}
		s.Text = append(s.Text, rest[:tag.start]...)
		s.Inline = true
		if first.padded() {
			tag.end = skipBlank(rest, tag.end)
		}
		rest = rest[tag.end:]
	}
	if s.Text == nil {
		s.Text = rest
	} else {
		s.Text = append(s.Text, rest...)
	}
	return s
}

// removeInlineLabels removes the labels inside a row of numbers. srun -l and Hydra label every write of a process,
// and nccl-tests writes a row in three pieces.
func (s *Stripped) removeInlineLabels(isContent func([]byte) bool) {
	if len(s.Text) == 0 || !isDigit(s.Text[0]) || !bytes.ContainsAny(s.Text, ":[") || !isContent(s.Text) {
		return
	}
	row := bytes.ReplaceAll(s.Text, []byte("["+s.Label+"] "), []byte(" "))
	row = bytes.ReplaceAll(row, []byte(" "+s.Label+": "), []byte(" "))
	// srun pads only to the width of the largest rank, so its label may touch the number before it. The second blank
	// is the padding of the next column, which tells the label from the end of a host name in an error message.
	row = bytes.ReplaceAll(row, []byte(s.Label+":  "), []byte(" "))
	if len(row) < len(s.Text) {
		s.Text = row
		s.Inline = true
	}
}

// CutHost removes a [Host] prefix from a line without indentation, whatever follows it.
func CutHost(line []byte) (host string, rest []byte, ok bool) {
	if len(line) == 0 {
		return "", line, false
	}
	label, n := Host.match(line)
	return string(label), line[n:], n > 0
}

// IsJSONLog reports whether line is a JSON object in which a container engine or a log collector wrapped a line.
func IsJSONLog(line []byte) bool { return !bytes.Equal(unwrapJSON(line), line) }

// unwrapJSON returns the text inside such an object, and any other line unchanged.
func unwrapJSON(line []byte) []byte {
	if len(line) == 0 || line[0] != '{' {
		return line
	}
	var entry struct{ Log, Msg, Message, Line, TextPayload string } // keys match in any case
	if json.Unmarshal(line, &entry) != nil {
		return line
	}
	for _, text := range [...]string{entry.Log, entry.Msg, entry.Message, entry.Line, entry.TextPayload} {
		if text != "" {
			return textio.Clean([]byte(text))
		}
	}
	return line
}
