package section

import (
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
)

// This file finds the headings that stand for different nodes although they are not host names. A node has only one device
// of each name, so a name that repeats shows another node, or the same node at another moment.

var (
	paddedNumber = lazyregexp.New(`[A-Za-z]0\d+$`)
	timeOfDay    = lazyregexp.New(`\d:\d\d:\d\d`)
	option       = lazyregexp.New(`^--?[A-Za-z][A-Za-z-]*$`)
)

// A chapter is a heading or banner, and the lines up to the next one. The first chapter of a text has no heading.
type chapter struct {
	Section // without lines

	at       int      // index of the heading's line
	style    string   // how the heading is decorated; empty for a banner
	words    []string // of the start of the heading
	isInline bool     // the heading does not divide the text, unless the node changes there
	role     role

	named   int    // index of the last chapter up to here that names a node; 0 if there is none
	moment  string // such as "before", from this heading or an earlier one
	devices []device
}

// role is what a heading says about the node of the lines below it.
type role int

const (
	keepsNode role = iota
	namesNode
	impliesNode // by the devices that repeat
	endsNode    // the lines may be those of another node
)

func (c chapter) text() string { return strings.Join(c.words, " ") }

func (c chapter) mentionsHost() bool { return slices.ContainsFunc(c.words, isHostWord) }

func isHostWord(word string) bool { return parseHostName(bareWord(word)) != "" }

func (c chapter) hostWords() []string { return sliceutil.Filter(c.words, isHostWord) }

// options returns those of a command in the heading. With others it is another command, as "topo -mp" after "topo -m".
func (c chapter) options() string {
	return strings.Join(sliceutil.Filter(c.words, option.MatchString), " ")
}

// isComponent reports whether the heading is a part of a node, such as "GPU 0". Only hosts are numbered like "GPU01".
func (c chapter) isComponent() bool {
	return componentName.MatchString(strings.ReplaceAll(strings.Join(c.words, ""), "_", "")) && !paddedNumber.MatchString(c.text())
}

// ownMoment returns the moment in the heading: "after" for "gpu01 after", "pre-flight" for "pre-flight castor", and all of
// "after the reboot".
func (c chapter) ownMoment() string {
	word := bareWord(momentWord.FindString(c.Title))
	switch {
	case word == "", !strings.HasPrefix(c.Title, word), c.mentionsHost():
		return word
	case c.words[0] != word:
		return c.words[0]
	}
	return c.Title
}

func bareWord(word string) string { return strings.Trim(word, ` -_.:;'"[]()<>`) }

// identity is what GUIDs and UUIDs show about two outputs. A greater value overrides a lesser one.
type identity int

const (
	noIDs identity = iota
	sameIDs
	differentIDs
)

func compareIDs(a, b string) identity {
	switch {
	case a == "" || b == "":
		return noIDs
	case a == b:
		return sameIDs
	}
	return differentIDs
}

// A repeat is two headings, by index, below which a device has the same name at the same moment.
type repeat struct {
	first, second int
	identity      identity
}

// contents are the chapters of a text.
type contents struct {
	chapters []chapter
	count    map[string]int // of each heading's text
	isJob    bool
}

// inferNodes sets the role and the node of the headings that are not host names.
func (o outline) inferNodes(chapters []chapter) {
	if len(chapters) < 3 || !slices.ContainsFunc(chapters[1:], func(c chapter) bool { return c.role == keepsNode }) {
		return
	}
	t := contents{chapters: chapters, count: map[string]int{}, isJob: o.isJob}
	for i := 1; i < len(chapters); i++ {
		c, end := &chapters[i], len(o.lines)
		if i+1 < len(chapters) {
			end = chapters[i+1].at
		}
		c.devices = findDevices(o.lines[c.at+1 : end])
		t.count[c.text()]++
		c.named, c.moment = chapters[i-1].named, chapters[i-1].moment
		if c.role == namesNode {
			c.named, c.moment = i, ""
		} else if moment := c.ownMoment(); moment != "" {
			c.moment = moment
		}
	}
	repeats := t.findRepeats(make([]string, len(chapters)))
	named := contents{chapters: slices.Clone(chapters), count: t.count, isJob: t.isJob}
	if nodes := named.nameNodes(repeats); t.separates(nodes, repeats) {
		copy(chapters, named.chapters)
		if len(repeats) == 0 && !t.isJob {
			t.doubtEmptyHosts()
		}
		return
	}
	for _, r := range repeats {
		if c := &chapters[r.second]; c.role == keepsNode {
			c.role, c.unclear = endsNode, c.Heading
		}
	}
}

// doubtEmptyHosts marks a heading without devices that differs from one with devices only in the number of a host. Nothing repeats
// if a command works on only one node of a loop.
func (t contents) doubtEmptyHosts() {
	withDevices := map[string][]string{} // the hosts, by the pattern of their heading
	isUnnamedHost := func(c chapter) bool { return c.role == keepsNode && c.named == 0 && c.mentionsHost() }
	for _, c := range t.chapters {
		if isUnnamedHost(c) && len(c.devices) > 0 {
			withDevices[textio.NamePattern(c.text())] = c.hostWords()
		}
	}
	for i, c := range t.chapters {
		hosts := withDevices[textio.NamePattern(c.text())]
		if hosts != nil && isUnnamedHost(c) && len(c.devices) == 0 && !slices.Equal(hosts, c.hostWords()) {
			t.chapters[i].role, t.chapters[i].unclear = endsNode, c.Heading
		}
	}
}

// separates reports whether the nodes of the chapters account for all repeats.
func (t contents) separates(nodes []string, repeats []repeat) bool {
	lacksNode := func(r repeat) bool { return nodes[r.first] == "" || nodes[r.second] == "" }
	return len(repeats) == 0 || !slices.ContainsFunc(repeats, lacksNode) && len(t.findRepeats(nodes)) == 0
}

// findRepeats returns the repeats that show another node, among the chapters that have the same entry in nodes.
func (t contents) findRepeats(nodes []string) (all []repeat) {
	type key struct{ node, moment, options, device string }
	type sighting struct {
		chapter int
		id      string
	}
	last, index := map[key]sighting{}, map[repeat]int{}
	for i, c := range t.chapters {
		options := c.options()
		for _, d := range c.devices {
			k := key{nodes[i], c.moment, options, d.name}
			before, isSeen := last[k]
			last[k] = sighting{i, d.id}
			if !isSeen || before.chapter == i {
				continue
			}
			r := t.distinctHeadings(before.chapter, i)
			at, ok := index[r]
			if !ok {
				at, index[r] = len(all), len(all)
				all = append(all, r)
			}
			all[at].identity = max(all[at].identity, compareIDs(before.id, d.id))
		}
	}
	return slices.DeleteFunc(all, func(r repeat) bool { return !t.showsAnotherNode(r) })
}

// distinctHeadings goes up from two chapters, past the subheadings that a loop prints for each node.
func (t contents) distinctHeadings(first, second int) repeat {
	for up := range min(first, second-first, MaxItems) {
		a, b := &t.chapters[first-up], &t.chapters[second-up]
		if a.role == namesNode || b.role == namesNode || !slices.Equal(a.words, b.words) {
			return repeat{first: first - up, second: second - up}
		}
	}
	return repeat{first: first, second: second}
}

func (t contents) showsAnotherNode(r repeat) bool {
	first, second := t.chapters[r.first], t.chapters[r.second]
	owner := t.chapters[second.named]
	switch {
	case r.identity == sameIDs:
		return false
	case first.named != second.named: // they are apart already, but the first may lack a name
		return first.named == 0 && t.canName(r)
	case r.identity == differentIDs:
		return true
	case owner.namedBy == byTool, owner.namedBy == bySet, second.isComponent():
		return false
	case second.mentionsHost():
		return !slices.Equal(first.hostWords(), second.hostWords())
	case numberedMoment.MatchString(second.text()):
		return false
	case timeOfDay.MatchString(second.Heading) && textio.NamePattern(first.Heading) == textio.NamePattern(second.Heading):
		return false
	case t.isJob: // its steps often list the GPUs again
		return false
	}
	return owner.Node == "" || second.style == owner.style && (r.first == second.named || t.count[second.text()] == 1)
}
