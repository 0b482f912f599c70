package lineprefix

import (
	"slices"
	"strings"

	"busbw/reports/base/textio"
)

// Line is a line of a text after [StripAll].
type Line struct {
	Prefix        // the innermost prefix with a label; zero if there was none
	Text   string // without prefixes, with its indentation
}

// Candidate describes a kind of prefix that nearly all lines of a text seem to carry.
type Candidate struct {
	Kind  Kind
	Names []string // the distinct values of [Prefix.Name], in order of appearance
	Lines int      // lines with the prefix
	Total int      // lines that are not blank
}

// Repeated reports whether nine lines in ten have the prefix, and each name appears four times on average.
func (c Candidate) Repeated() bool {
	return c.Lines >= 4*len(c.Names) && c.Lines*10 >= c.Total*9
}

// Series reports whether there are several names that differ only in their numbers, as gpu01 and gpu02 do.
func (c Candidate) Series() bool {
	return len(c.Names) > 1 && !slices.ContainsFunc(c.Names, func(name string) bool {
		return textio.NamePattern(name) != textio.NamePattern(c.Names[0]) || !strings.ContainsAny(name, "0123456789")
	})
}

// Likely reports whether the candidate is a prefix rather than content. It is the default rule of [StripAll].
func (c Candidate) Likely() bool {
	first := c.Names[0]
	switch {
	case !c.Kind.Ambiguous():
		return true
	case c.Kind == Srun: // ranks start at 0; line numbers and the indexes of ip link do not
		return c.Repeated() || c.Series() && slices.ContainsFunc(c.Names, func(name string) bool { return strings.Trim(name, "0") == "" })
	case isDigit(first[0]) && strings.Count(first, ".") != 3: // a time or a PCI address, not an IPv4 address
		return false
	}
	return c.Series() || c.Kind == Host && c.Repeated()
}

// StripAll removes the prefixes from the lines of a whole text, outermost first, and returns one Line for each line.
//
// It removes a kind of prefix if nine in ten lines that are not blank have it, or all but one, and if accept agrees.
// A nil accept means [Candidate.Likely]. Quote marks, JSON wrappers and the UTC timestamps of docker and kubectl are
// removed from every line that has them. Lines of a kernel log keep their syslog header.
func StripAll(lines []string, accept func(Candidate) bool) []Line {
	if accept == nil {
		accept = Candidate.Likely
	}
	out := make([]Line, len(lines))
	for i, line := range lines {
		out[i].Text = stripUnconditional(line)
	}
	// Each kind is removed once, so that "State: " in the output of "gpu01: State: Active" is not taken for a host.
	kinds := []Kind{OpenMPI, Pod, Rank, Ray, Syslog, Timestamp, Srun, Host, Bracketed}
	for {
		i := slices.IndexFunc(kinds, func(kind Kind) bool {
			c, ok := survey(out, kind)
			return ok && accept(c)
		})
		if i < 0 {
			return out
		}
		kind := kinds[i]
		for j := range out {
			p, rest, _ := cutUnlessKernel(kind, out[j].Text)
			out[j].Text = rest
			if p.Label != "" {
				out[j].Prefix = p
			}
		}
		// After a prefix that names the process, whatever else looks like a name is content.
		named := kind != Timestamp && kind != Syslog && kind != Pod
		kinds = slices.DeleteFunc(kinds, func(k Kind) bool { return k == kind || named && k.Ambiguous() })
	}
}

// stripUnconditional removes the prefixes that no tool's own output begins with.
func stripUnconditional(line string) string {
	if strings.HasPrefix(line, `{"log":`) {
		line = strings.TrimSuffix(string(unwrapJSON([]byte(line))), "\n")
	}
	for strings.HasPrefix(line, ">") {
		_, line, _ = Quote.Cut(line)
	}
	if word, _, _ := strings.Cut(line, " "); strings.HasSuffix(word, "Z") {
		_, line, _ = Timestamp.Cut(line)
	}
	return line
}

// cutUnlessKernel is [Kind.Cut], except that it leaves the header of a kernel message, whose host and time matter.
func cutUnlessKernel(kind Kind, line string) (p Prefix, rest string, ok bool) {
	if (kind == Syslog || kind == Timestamp) && strings.Contains(line, " kernel: ") {
		return Prefix{}, line, false
	}
	return kind.Cut(line)
}

// survey counts the lines with a kind of prefix, and reports whether nearly all have it.
func survey(lines []Line, kind Kind) (c Candidate, ok bool) {
	const sample = 200 // lines after which a kind that fewer than half have is given up
	c.Kind = kind
	seen := map[string]bool{}
	for _, line := range lines {
		if strings.TrimSpace(line.Text) == "" {
			continue
		}
		c.Total++
		if c.Total == sample && c.Lines < sample/2 {
			return c, false
		}
		p, _, ok := cutUnlessKernel(kind, line.Text)
		if !ok {
			continue
		}
		c.Lines++
		if name := p.Name(); !seen[name] {
			seen[name] = true
			c.Names = append(c.Names, name)
		}
	}
	return c, c.Lines > 0 && (c.Lines*10 >= c.Total*9 || c.Lines >= c.Total-1) // the one line may be the command
}
