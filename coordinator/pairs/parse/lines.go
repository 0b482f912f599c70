package parse

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textio"
	"busbw/reports/stats"
)

var (
	logStart       = lazyregexp.New(`^[\sA-Z-]*\[ *\d+/\d+\]`)
	railLine       = lazyregexp.New(`(?i)^\W*rail\W*(\d{1,3})\W*$`)
	unitWord       = lazyregexp.New(`(?i)(?:\b|_)([GMK])(i?)(B|b|bit|bits|byte|bytes)(?:_?(?:/s|ps|/sec)|_per_s(?:ec)?)\b`)
	numberWithUnit = lazyregexp.New(`^((?:\d+(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d{1,3})?)([A-Za-z/]*)$`)
	timeWord       = lazyregexp.New(`(?i)\b(?:us|usec|ms|ns|latency)\b|\B[µμ\x{fffd}]s\b`) // µ may have been lost
	fillerWord     = lazyregexp.New(
		`(?i)^(?:busbw|algbw|bw|bandwidth|avg|average|peak|mean|median|with|and|to|from|between|vs|node|host|pair|test` +
			`|retest|result|info|notice|debug|warn|warning|:|-|\d{4}-\d\d-\d\d\S*|\d\d:\d\d:\d\d\S*)$`)
	matrixWord = lazyregexp.New(`(?i)matrix|P2P=|\(row\)|^running `)
	fraction   = lazyregexp.New(`^\d*\.\d+$`)
	lastNumber = lazyregexp.New(`\d+$`)
	separators = strings.NewReplacer(",", " ", ";", " ", "|", " ", "\t", " ", "=", " ", "<->", " ", "->",
		" ", "→", " ", "↔", " ", "–", " ", "<=>", " ", `"`, " ", "(", " ", ")", " ", "[", " ", "]", " ")
)

// parseLine parses a line outside of tables with a header: two nodes and a value, the rail of the following lines,
// or a title.
func (p *textParser) parseLine(n int, text string) error {
	p.seen++
	if m := railLine.FindStringSubmatch(text); m != nil {
		rail, _ := strconv.Atoi(m[1]) // at most three digits
		if rail >= pairs.MaxRails {
			return fmt.Errorf("line %d: rail %d: expected at most %d", n, rail, pairs.MaxRails-1)
		}
		p.rail = rail
		return nil
	}
	p.inSummary = p.inSummary || !hasDigit(text) && summaryHeading.MatchString(text)
	body, remark, f := p.splitLine(n, text)
	from, to, rest := splitEnds(f)
	gbps, ok := p.lineBandwidth(f, rest)
	if remark != "" && p.expectsNodes() && (!ok || remark[0] != '#') { // after a value, ### begins a comment
		p.table("").loseErrorCell(from, to, strings.Fields(separators.Replace("#" + remark))[0])
	}
	ok = ok && !isTotalOrXML(from, to) && couldBePair(from, to, rest)
	failed := (ok && gbps == 0) || (!ok && len(rest) > 0 && textio.IsFailure(rest[0]))
	failed = failed && p.ambiguousNumber(body, rest, gbps) == "" // 45,0 is no failure
	if p.expectsNodes() && failed && p.table("").looksLikeNodes(from, to) {
		p.taken++
		if err := p.addFailed(p.table(""), entry{from: from, to: to, rail: p.rail, annotation: strings.TrimSpace(remark)}); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
		return nil
	}
	if ok && !numberWithUnit.MatchString(rest[0]) && len(rest) > 3 && !p.table("").looksLikeNodes(from, to) { // prose
		ok = false
	}
	if p.strict && !p.table("").looksLikeNodes(from, to) {
		ok = false
	}
	if !ok || !p.expectsNodes() {
		p.passOver(n, text, f)
		return p.checkSeparator(n, body)
	}
	if number := p.ambiguousNumber(body, rest, gbps); number != "" && !p.isSummaryLine(body, from, to) {
		return errAmbiguous(n, number)
	}
	return p.addLine(n, text, body, entry{from, to, gbps, p.rail, strings.TrimSpace(remark), endsWithFailure(rest)}, rest)
}

// isTotalOrXML reports whether the first two words of a line are those of a row of totals, or of XML.
func isTotalOrXML(from, to string) bool {
	return fraction.MatchString(from) || fraction.MatchString(to) || strings.HasPrefix(from, "<")
}

// expectsNodes reports whether the current section has bandwidths between nodes.
func (p *textParser) expectsNodes() bool { return !p.gpus && !p.inLatencies }

// splitLine returns a line without its date and remark, the remark, and the words of the former.
func (p *textParser) splitLine(n int, text string) (body, remark string, f []string) {
	body, remark, _ = strings.Cut(text, "#")
	if p.markDate(n) {
		_, body = textio.CutDate(body)
	}
	body = logStart.ReplaceAllString(body, "")
	return body, remark, p.words(body)
}

// passOver handles a line that is not a pair. It may be a title, and is reported if one of its words f is a bandwidth.
func (p *textParser) passOver(n int, text string, f []string) {
	if from, to, _ := splitEnds(f); p.expectsNodes() && p.table("").looksLikeNodes(from, to) {
		p.table("").drop(from, to)
	}
	p.takeTitle(text)
	isBandwidth := func(w string) bool {
		_, ok := p.wordGBps(w)
		return ok
	}
	if !p.gpus && slices.ContainsFunc(f, isBandwidth) && !unitWord.MatchString(text) {
		p.skipLine(n, text, "not two nodes and a value")
	}
}

// checkSeparator refuses a line of two nodes that is no pair, if a dash or an arrow between them was not UTF-8.
func (p *textParser) checkSeparator(n int, body string) error {
	if !p.expectsNodes() || !textio.IsDamaged(body) {
		return nil
	}
	from, to, rest := splitEnds(p.words(strings.ReplaceAll(body, "\ufffd", " ")))
	if len(rest) > 0 && p.table("").looksLikeNodes(from, to) {
		return textio.CheckName(n, strings.TrimSpace(body))
	}
	return nil
}

// addLine adds the pair of a line, unless it is a summary or has no bandwidth. rest are the words after the nodes.
func (p *textParser) addLine(n int, text, body string, e entry, rest []string) error {
	from, to := e.from, e.to
	if p.isSummaryLine(body, from, to) {
		p.skipLine(n, text, "a summary, not a pair")
		return nil
	}
	if e.gbps <= 0 {
		p.table("").drop(from, to)
		p.skipLine(n, text, "not a bandwidth")
		return nil
	}
	p.taken++
	t := p.table("")
	if len(rest) > 1 && !slices.ContainsFunc(rest, func(w string) bool { return !fraction.MatchString(w) }) {
		p.skipped.Add("", fmt.Sprintf("line %d has several values, and only the first is used: name the columns in a header", n))
	}
	p.keepValues(t, from, to, e.gbps, rest)
	if _, wrong, _ := parseNCCLRow(rest); wrong {
		e.gbps, t.WrongData = pairs.FailedGBps, append(t.WrongData, [2]string{from, to})
	}
	two := strings.Contains(body, "<->") || strings.Contains(body, "<=>") || strings.Contains(body, "↔")
	t.arrows += stats.Bit(!two && (strings.Contains(body, "->") || strings.Contains(body, "→")))
	if err := t.add(e); err != nil {
		return fmt.Errorf("line %d: %w", n, err)
	}
	return nil
}

// splitEnds returns the two nodes that a line begins with, and the remaining words.
func splitEnds(f []string) (a, b string, rest []string) {
	if len(f) > 3 { // "retest between a and b: busbw 48"
		f = slices.DeleteFunc(slices.Clone(f), fillerWord.MatchString)
	}
	if len(f) < 2 {
		return "", "", nil
	}
	// "1-2 25"
	if a, b, ok := splitPair(f[0]); ok && numberWithUnit.MatchString(f[1]) &&
		(len(f) == 2 || !numberWithUnit.MatchString(f[2]) || !numberWithUnit.MatchString(f[1])) {
		return a, b, f[1:]
	}
	return f[0], f[1], f[2:]
}

// takeTitle records text as the title of what follows, and adopts its unit.
func (p *textParser) takeTitle(text string) {
	text = strings.Trim(text, "#= \t")
	if text == "" || p.titlePending && !matrixWord.MatchString(text) {
		return
	}
	p.titlePending = p.gpus && strings.Contains(text, "P2P=")
	p.title = text
	if m := testName.FindStringSubmatch(text); m != nil {
		p.test = m[1]
	} else if p.test != "" {
		p.title = p.test + ": " + text
	}
	f, ok := unitOf(text)
	switch {
	case ok:
		p.unit, p.hasUnit, p.inLatencies = f, true, false
	case timeWord.MatchString(text):
		if !p.inLatencies && len(p.notes) < 20 {
			p.notes = append(p.notes, fmt.Sprintf("skipped %.60q: it has latencies, and pairs are judged by bandwidth", text))
		}
		p.inLatencies = true
	}
}

// unitOf returns the factor that converts the unit named in s to GB/s.
func unitOf(s string) (float64, bool) {
	m := unitWord.FindStringSubmatch(s)
	if m == nil {
		return 0, false
	}
	k := strings.ToUpper(m[1])
	f := map[string]float64{"G": 1, "M": 1e-3, "K": 1e-6}[k]
	if m[2] != "" {
		f *= map[string]float64{"G": 1.073741824, "M": 1.048576, "K": 1.024}[k]
	}
	// gb_per_s is busbw's name for GB/s
	if m[3] == "b" && !strings.Contains(m[0], "gb_per_s") || strings.HasPrefix(strings.ToLower(m[3]), "bit") {
		f /= 8
	}
	return f, true
}

// endsWithFailure reports whether a line ends with a failure, rather than with a count such as "0 failed".
func endsWithFailure(words []string) bool {
	n := len(words)
	return n > 1 && textio.IsFailure(words[n-1]) && words[n-2] != "0" && words[n-2] != "no"
}

// lineBandwidth returns the GB/s of a line. rest are the words after the two nodes; scripts often print a whole
// benchmark row there.
func (p *textParser) lineBandwidth(words, rest []string) (float64, bool) {
	if v, _, ok := parseNCCLRow(rest); ok {
		p.hasUnit = true
		return v, true
	}
	if v, ok := parsePerftestRow(rest); ok {
		p.hasUnit = true
		return v, true
	}
	if bus := afterLabel(words, "busbw"); bus != nil && afterLabel(words, "algbw") != nil {
		rest = bus
	}
	gbps, at := p.pickBandwidth(rest)
	return gbps, at >= 0
}

// afterLabel returns the number after label, and the next word, which may be its unit.
func afterLabel(words []string, label string) []string {
	i := slices.IndexFunc(words, func(w string) bool { return strings.EqualFold(w, label) })
	if i < 0 || i+1 == len(words) || !numberWithUnit.MatchString(words[i+1]) {
		return nil
	}
	return words[i+1 : min(i+3, len(words))]
}

// parseNCCLRow returns the higher busbw of an nccl-tests row. It recognizes the row by algbw being size/time in
// both halves.
func parseNCCLRow(words []string) (gbps float64, wrong, ok bool) {
	if len(words) < 11 {
		return 0, false, false
	}
	v := numbersIn(words)
	for i := 3; i <= 5 && i+8 <= len(v); i++ { // some layouts lack redop and root
		if nearlyEqual(v[0]/1e3, v[i]*v[i+1]) && nearlyEqual(v[0]/1e3, v[i+4]*v[i+5]) {
			counted := !strings.Contains(words[i+7], "e") // old layouts print an error, which is 1e+00 for in-place alltoall
			return max(v[i+2], v[i+6]), counted && v[i+3]+v[i+7] >= 1, true
		}
	}
	return 0, false, false
}

// parsePerftestRow returns the average bandwidth of a perftest row. Size times message rate reveals its unit.
func parsePerftestRow(words []string) (gbps float64, ok bool) {
	if len(words) != 5 {
		return 0, false
	}
	v := numbersIn(words)
	for _, unit := range []float64{1.0 / 8, 1048576 / 1e9} {
		if nearlyEqual(v[3]*unit, v[0]*v[4]/1e3) {
			return v[3] * unit, true
		}
	}
	return 0, false
}

// numbersIn parses each word as a number, or as 0 if it is not one.
func numbersIn(words []string) []float64 {
	out := make([]float64, len(words))
	for i, w := range words {
		if v, ok := (textio.Form{}).Number(w); ok && numberWithUnit.MatchString(w) {
			out[i] = v
		}
	}
	return out
}

// nearlyEqual reports whether a and b differ only by rounding.
func nearlyEqual(a, b float64) bool { return math.Abs(a-b) < 0.03*a }
