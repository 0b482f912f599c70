package measure

import (
	"fmt"
	"slices"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

const (
	// maxSuspects bounds the nodes that are left out at once, to see whether a launch works without them.
	maxSuspects = 8
	// failuresPerSuspect bounds the launches that fail until the faulty end of a link is known. Four is usual.
	failuresPerSuspect = 6
)

// A search finds the nodes that make launches fail, while their workers answer. After an error, all suspects take part
// again. Only if it returns are some left out. A launch that works costs a whole stage, so few of those are needed.
//
// An error of NCCL names no peer, nor does a time-out unless TCP has stalled. If the error returns, it leaves out the nodes
// that noticed it, until the stage works. Then it adds them all back. If the error returns again, it tries half of them
// at a time. For example, if four nodes time out twice, the stage runs without the four, then with them, and after
// another time-out with two of them.
type search struct {
	suspects  []*suspect
	incidents []incident
	failures  int
	parted    map[parting]bool
}

func newSearch() *search { return &search{parted: map[parting]bool{}} }

// A parting is a launch that worked with one end of a link and without the other.
type parting struct{ out, kept *suspect }

// An incident is one suspicion of a failed launch.
type incident struct {
	kind  launch.SuspicionKind
	nodes []*suspect
	err   error
}

// A suspect is a node that an incident has named.
type suspect struct {
	cluster.Member
	standing standing
	apart    *suspect   // the other end of its broken link, which is left out now; may be nil
	warned   bool       // it has lost another partner once since then
	partners []*suspect // if it is guilty of broken links: their other ends
	err      error      // that made it guilty
}

type standing int

// The first two take part in the next launch.
const (
	suspected standing = iota
	addedBack          // the last launch that worked was without it
	leftOut            // until a launch works
	presumed           // an error returned when it was added back; guilty if the next launch works
	guilty             // it fails once a launch has worked without it
	undecided          // an end of a link that breaks whenever both take part, and only then
)

// with returns the suspects that have one of the standings.
func (s *search) with(standings ...standing) []*suspect {
	return slices.DeleteFunc(slices.Clone(s.suspects), func(x *suspect) bool { return !slices.Contains(standings, x.standing) })
}

func (s *search) move(from, to standing) {
	for _, x := range s.with(from) {
		x.standing = to
	}
}

// absent returns the members that the next launch does without.
func (s *search) absent() []cluster.Member {
	return membersOfSuspects(s.with(leftOut, presumed, guilty, undecided))
}

func membersOfSuspects(suspects []*suspect) []cluster.Member {
	return sliceutil.Map(suspects, func(x *suspect) cluster.Member { return x.Member })
}

// checkWorthTrying returns an error unless a launch on taking of all nodes is. If most nodes must be left out, they are
// not the cause.
func (s *search) checkWorthTrying(taking, all, minNodes int) error {
	tooMany := all-taking > 1 && (2*taking < all || all-taking > maxSuspects)
	switch {
	case tooMany, s.failures > failuresPerSuspect*(1+min(maxSuspects, all/2)):
		return &commonError{s.incidents[0].err, fmt.Sprintf("%d of %d nodes failed in turn", len(s.suspects), all)}
	case taking >= minNodes:
		return nil
	case taking < all:
		return &commonError{s.incidents[0].err, "too few nodes are left to try without it"}
	}
	return fmt.Errorf("the test needs %s, and %d can be measured", textfmt.Count(minNodes, "node"), taking)
}

// addBack is called when a launch has worked. It returns the nodes that take part again; the search is over if there are none.
func (s *search) addBack() []cluster.Member {
	for _, x := range s.suspects {
		if x.apart != nil && (x.standing == suspected || x.standing == addedBack) {
			s.parted[parting{x.apart, x}] = true
		}
		x.apart, x.warned = nil, false
	}
	s.move(presumed, guilty)
	s.move(addedBack, suspected)
	s.move(leftOut, addedBack)
	return membersOfSuspects(s.with(addedBack))
}

// failed takes note of a launch on members that has failed.
func (s *search) failed(err error, suspicions []launch.Suspicion, members []cluster.Member) {
	s.failures++
	for _, suspicion := range suspicions {
		in := incident{kind: suspicion.Kind, err: err}
		for _, i := range suspicion.Nodes {
			in.nodes = append(in.nodes, s.suspectFor(members[i]))
		}
		likeliest := slices.Clone(in.nodes) // last; among equals it is the peer
		slices.SortStableFunc(likeliest, func(x, y *suspect) int { return s.timesNamed(x, in.kind) - s.timesNamed(y, in.kind) })
		switch x := likeliest[len(likeliest)-1]; {
		case s.timesNamed(x, in.kind) == 0: // it may not return
		case in.kind == launch.OwnFault:
			x.standing, x.partners, x.err = guilty, nil, err
		case in.kind == launch.BrokenLink:
			s.partEnds(x, likeliest[0], err)
		default:
			s.halve(x, err)
		}
		s.incidents = append(s.incidents, in)
	}
}

func (s *search) suspectFor(m cluster.Member) *suspect {
	i := slices.IndexFunc(s.suspects, func(x *suspect) bool { return x.ID == m.ID })
	if i < 0 {
		i, s.suspects = len(s.suspects), append(s.suspects, &suspect{Member: m})
	}
	return s.suspects[i]
}

// timesNamed counts a suspect's incidents of a kind that no guilty node explains.
func (s *search) timesNamed(x *suspect, kind launch.SuspicionKind) (n int) {
	for _, in := range s.incidents {
		explained := slices.ContainsFunc(in.nodes, func(y *suspect) bool { return y.standing == guilty })
		if in.kind == kind && slices.Contains(in.nodes, x) && !explained {
			n++
		}
	}
	return n
}

// partEnds goes on with one end of a link that broke again. An end is guilty if it then loses another partner twice.
func (s *search) partEnds(likelier, other *suspect, err error) {
	switch {
	case likelier.apart != nil && likelier.apart != other:
		s.convict(likelier, other, err)
	case other.apart != nil && other.apart != likelier:
		s.convict(other, likelier, err)
	case !s.parted[parting{other, likelier}]:
		other.standing, likelier.apart = leftOut, other
	case !s.parted[parting{likelier, other}]:
		likelier.standing, other.apart = leftOut, likelier
	default:
		likelier.standing, other.standing = undecided, undecided
	}
}

// convict makes x guilty of its broken links. That clears their other ends, also one that seemed guilty because it was
// between two faulty nodes.
func (s *search) convict(x, partner *suspect, err error) {
	if !x.warned { // this error may not return
		x.warned = true
		return
	}
	for _, y := range s.suspects {
		if y.standing == leftOut && y == x.apart || y.standing == guilty && slices.Contains(y.partners, x) {
			y.standing = suspected
		}
	}
	x.standing, x.partners, x.err = guilty, []*suspect{x.apart, partner}, err
	x.apart, x.warned = nil, false
}

// halve handles the return of an error whose witness may be healthy. It counts against the nodes that were added back,
// whoever noticed it. If there are none, the witness is left out.
func (s *search) halve(witness *suspect, err error) {
	switch back := s.with(addedBack); len(back) {
	case 0:
		s.move(presumed, leftOut) // the error does not need them
		witness.standing = leftOut
	case 1:
		back[0].standing, back[0].err = presumed, err
	default:
		for _, x := range back[:len(back)/2] { // those that were named first, which had been left out in vain
			x.standing = leftOut
		}
	}
}
