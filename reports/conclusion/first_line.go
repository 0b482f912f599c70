package conclusion

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// maxStated bounds the reasons of one effect in the first line.
const maxStated = 3

// PartlyJudged follows a first line that states a pass, if the conclusion also names what was not judged.
const PartlyJudged = "not everything was judged"

// Stated returns the reasons that the first line states, in its order: what is wrong, or else the summaries with the worst verdict.
func (c *Conclusion) Stated() (stated []Reason) {
	for _, e := range effects() {
		stated = append(stated, c.ReasonsOf(e.kinds...)...)
	}
	if len(stated) > 0 {
		return stated
	}
	summaries := c.ReasonsOf(Summary, LimitsMet)
	for _, v := range record.Verdicts {
		if stated = sliceutil.Filter(summaries, func(r Reason) bool { return r.Verdict == v }); len(stated) > 0 {
			break
		}
	}
	return append(stated, sliceutil.Filter(summaries, func(r Reason) bool { return r.Verdict == "" })...)
}

// Reason returns the first line without its labels.
func (c *Conclusion) Reason() string { return strings.Join(textsOf(c.Stated()), "; ") }

// firstLine words the outcome.
func (c *Conclusion) firstLine() (line string) {
	stated := sliceutil.Filter(c.Stated(), func(r Reason) bool { return r.Text != "" })
	for _, group := range sliceutil.GroupBy(stated, Reason.label) {
		texts := sliceutil.Distinct(sliceutil.Map(group, c.word))
		if more := len(texts) - maxStated; more > 0 {
			texts = append(texts[:maxStated], fmt.Sprintf("and %d more", more))
		}
		if label := group[0].label(); label != "" {
			texts[0] = label + ": " + texts[0]
		}
		line = textfmt.Clauses(line, strings.Join(texts, "; "))
	}
	if len(stated) == 1 {
		line = textfmt.Clauses(line, stated[0].Aside)
	}
	statesPass := len(stated) > 0 && (stated[0].Verdict == record.Pass || stated[0].Verdict == record.Warn)
	if statesPass && c.Has(Omission) {
		line = textfmt.Clauses(line, PartlyJudged)
	}
	return line
}

func (r Reason) label() string {
	for _, e := range effects() {
		if slices.Contains(e.kinds, r.Kind) {
			return e.label
		}
	}
	return strings.ToUpper(string(r.Verdict))
}

func (c *Conclusion) word(r Reason) string {
	switch {
	case r.Kind != LimitsMet:
		return r.Text
	case c.Has(Omission):
		return "meets the limits of " + r.Text + " that could be checked"
	}
	return "meets all limits of " + r.Text + " for these tests and sizes"
}
