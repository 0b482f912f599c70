package section

import (
	"slices"
	"strings"
	"unicode"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
)

// This file names nodes after the words in which their headings differ: "gpu03" for "=== Checking gpu03 ===".

// maxSeries limits the kinds of headings that name nodes in one text.
const maxSeries = 32

var capitalizedWord = lazyregexp.New(`^[A-Z][a-z]+$`)

// A series is the headings that one line of a loop prints.
type series struct {
	example  chapter
	from, to int // the words that vary
}

// canName reports whether the two headings of a repeat are alike, apart from a name.
func (t contents) canName(r repeat) bool {
	a, b := t.chapters[r.first], t.chapters[r.second]
	if a.style != b.style || len(a.words) != len(b.words) || slices.Equal(a.words, b.words) {
		return false
	}
	if a.isComponent() || b.isComponent() {
		return false
	}
	if a.words[0] == b.words[0] || !slices.Equal(a.words[1:], b.words[1:]) {
		return true
	}
	// A first word such as "Devices" or "Final" is more likely a topic than a host.
	isTopicA, isTopicB := capitalizedWord.MatchString(a.words[0]), capitalizedWord.MatchString(b.words[0])
	return isTopicA == isTopicB && (!isTopicA || r.identity == differentIDs)
}

// newSeries returns the series of example. other is a different heading with as many words.
func newSeries(example, other chapter) series {
	s := series{example: example, to: len(example.words)}
	for example.words[s.from] == other.words[s.from] {
		s.from++
	}
	for example.words[s.to-1] == other.words[s.to-1] {
		s.to--
	}
	return s
}

// has reports whether a heading has the fixed words of the series, and others that resemble those of its example.
func (s series) has(c chapter) bool {
	if c.style != s.example.style || c.isInline != s.example.isInline || len(c.words) != len(s.example.words) {
		return false
	}
	for i, word := range c.words {
		like := s.example.words[i]
		isFixed := i < s.from || i >= s.to
		isAlike := strings.ContainsFunc(word, unicode.IsDigit) == strings.ContainsFunc(like, unicode.IsDigit) &&
			strings.ContainsFunc(word, unicode.IsUpper) == strings.ContainsFunc(like, unicode.IsUpper)
		if isFixed && word != like || !isAlike {
			return false
		}
	}
	return !c.isComponent() && WithoutMoment(c.text()) != ""
}

// nodeOf returns the node in a heading of the series. A number keeps the word before it, as in "Node 3".
func (s series) nodeOf(c chapter) string {
	if hosts := sliceutil.Filter(c.words[s.from:s.to], isHostWord); len(hosts) == 1 { // beside a time or a counter
		return bareWord(hosts[0])
	}
	from := s.from
	if from > 0 && strings.Trim(c.words[from], "#0123456789:") == "" {
		from--
	}
	if s.to-from == 1 {
		return bareWord(c.words[from])
	}
	return strings.TrimRight(strings.Join(c.words[from:s.to], " "), ":.")
}

func (t contents) findSeries(repeats []repeat) (all []series) {
	for _, r := range repeats {
		if !t.canName(r) {
			continue
		}
		a, b := t.chapters[r.first], t.chapters[r.second]
		for _, s := range []series{newSeries(a, b), newSeries(b, a)} {
			covers := func(old series) bool { return old.from <= s.from && old.to >= s.to && old.has(s.example) }
			if len(all) < maxSeries && !slices.ContainsFunc(all, covers) {
				all = append(all, s)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b series) int { return (b.to - b.from) - (a.to - a.from) }) // the longest name counts
	return all
}

// nameNodes gives a node to the headings of the repeats and to those like them, below which the command may have failed.
// It returns the node of each chapter.
func (t contents) nameNodes(repeats []repeat) (nodes []string) {
	all, isNode := t.findSeries(repeats), map[string]bool{}
	for i := 1; i < len(t.chapters); i++ {
		c := &t.chapters[i]
		at := slices.IndexFunc(all, func(s series) bool {
			isSubheading := t.count[c.text()] > t.count[s.example.text()] && !c.mentionsHost()
			return s.has(*c) && !isSubheading
		})
		switch {
		case c.role == namesNode:
		case at >= 0:
			c.role, c.Node = impliesNode, all[at].nodeOf(*c)
		case !t.isJob && c.isSiblingOf(t.chapters[c.named]):
			c.role, c.Node = impliesNode, c.Title
		}
		isNode[c.Node] = c.Node != ""
	}
	var owner chapter
	for i := range t.chapters {
		c := &t.chapters[i]
		at := slices.IndexFunc(c.words, func(w string) bool { return isNode[bareWord(w)] })
		switch {
		case c.role != keepsNode, owner.role == namesNode:
		case at >= 0 && len(all) > 0:
			c.role, c.Node = impliesNode, bareWord(c.words[at])
		case owner.role == impliesNode && t.count[c.text()] == 1 && !c.isComponent(): // the loop did not print it for each node
			c.role = endsNode
		}
		if c.role != keepsNode {
			owner = *c
		}
		nodes = append(nodes, owner.Node)
	}
	return nodes
}

// isSiblingOf reports whether a heading differs from a host's only in its suffix. That of a pod is random, and may lack a digit.
func (c chapter) isSiblingOf(host chapter) bool {
	stem := host.Node[:strings.LastIndex(host.Node, "-")+1]
	isAlike := c.style == host.style && len(c.words) == 1 && len(c.Title) == len(host.Node)
	return isAlike && stem != "" && strings.HasPrefix(c.Title, stem)
}
