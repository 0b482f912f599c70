package lazyregexp

import (
	"encoding/binary"
	"regexp/syntax"
	"slices"
	"sync"
	"sync/atomic"
	"unicode/utf8"
)

// maxStates bounds an automaton, because each count of a repetition is a state. A state takes 1 KiB.
const maxStates = 96

// An automaton follows a pattern along a line with one lookup for each character, which is ten times as fast as a match. It builds
// only the states that lines reach. It may pass too many: it ignores word boundaries, and gives up at a character that is not ASCII.
type automaton struct {
	prog       *syntax.Prog
	isAnchored bool
	first      *state
	giveUp     *state

	mu     sync.Mutex
	states map[string]*state // by their instructions
}

// A state is the set of instructions that can consume the next character.
type state struct {
	takers []uint32
	passes bool // whatever follows
	mayEnd bool // the line passes if it ends here
	next   [utf8.RuneSelf]atomic.Pointer[state]
}

func newAutomaton(re *syntax.Regexp) *automaton {
	a := &automaton{isAnchored: isAnchored(re), giveUp: &state{passes: true}, states: map[string]*state{}}
	a.first = a.giveUp
	if prog, err := syntax.Compile(re.Simplify()); err == nil {
		a.prog = prog
		a.first = a.stateAt([]uint32{uint32(prog.Start)})
	}
	return a
}

// isAnchored reports whether every match begins at the start of the text.
func isAnchored(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpConcat, syntax.OpCapture:
		return isAnchored(re.Sub[0])
	case syntax.OpAlternate:
		return !slices.ContainsFunc(re.Sub, func(sub *syntax.Regexp) bool { return !isAnchored(sub) })
	}
	return re.Op == syntax.OpBeginText
}

func (a *automaton) mayMatch(line string) bool {
	at := a.first
	for i := range len(line) {
		c := line[i]
		if at.passes || c >= utf8.RuneSelf {
			return true
		}
		if len(at.takers) == 0 && a.isAnchored {
			return false
		}
		next := at.next[c].Load()
		if next == nil {
			next = a.addTransition(at, c)
		}
		at = next
	}
	return at.passes || at.mayEnd
}

func (a *automaton) addTransition(from *state, c byte) *state {
	var after []uint32
	if !a.isAnchored {
		after = append(after, uint32(a.prog.Start))
	}
	for _, pc := range from.takers {
		if inst := &a.prog.Inst[pc]; inst.MatchRune(rune(c)) {
			after = append(after, inst.Out)
		}
	}
	slices.Sort(after)
	a.mu.Lock()
	defer a.mu.Unlock()
	to := a.stateAt(slices.Compact(after))
	from.next[c].Store(to)
	return to
}

// stateAt returns the state from which some instructions come next. Beyond maxStates, it gives up.
func (a *automaton) stateAt(next []uint32) *state {
	var key []byte
	for _, pc := range next {
		key = binary.LittleEndian.AppendUint32(key, pc)
	}
	if len(a.states) >= maxStates && len(next) > 0 && a.states[string(key)] == nil {
		return a.giveUp
	}
	if a.states[string(key)] == nil {
		a.states[string(key)] = newState(a.prog, next)
	}
	return a.states[string(key)]
}

// newState follows the instructions that consume no character.
func newState(prog *syntax.Prog, todo []uint32) *state {
	s, seen := &state{}, make([]bool, len(prog.Inst))
	for ; len(todo) > 0; todo = todo[1:] {
		pc := todo[0]
		if seen[pc] {
			continue
		}
		seen[pc] = true
		switch inst := &prog.Inst[pc]; {
		case inst.Op == syntax.InstMatch:
			s.passes = true
		case inst.Op == syntax.InstFail:
		case inst.Op == syntax.InstAlt, inst.Op == syntax.InstAltMatch:
			todo = append(todo, inst.Out, inst.Arg)
		case inst.Op == syntax.InstEmptyWidth && syntax.EmptyOp(inst.Arg)&syntax.EmptyEndText != 0:
			s.mayEnd = true
		case inst.Op == syntax.InstCapture, inst.Op == syntax.InstEmptyWidth, inst.Op == syntax.InstNop:
			todo = append(todo, inst.Out)
		default:
			s.takers = append(s.takers, pc)
		}
	}
	return s
}
