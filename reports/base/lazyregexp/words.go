package lazyregexp

import (
	"math/bits"
	"strings"
	"sync"
)

// AnyWord returns a function that reports whether a line contains any of the words, ignoring case, in a single
// pass. The words must be ASCII and have at least two characters.
func AnyWord(words ...string) func(line string) bool {
	set := sync.OnceValue(func() *wordSet { return newWordSet(words) })
	return func(line string) bool { return set().in(line) }
}

// A wordSet finds the places at which a word may begin with the shift-or algorithm, on pairs of characters.
type wordSet struct {
	// misfits has a byte for each of the first pairs of a word. A group's bit in it is set if none of its words has the pair there.
	misfits [32 * 32]uint64
	groups  [8][]string
}

// usedPairs is the number of pairs at the start of a word that select its places.
const usedPairs = 5

// pair hashes two characters, ignoring case.
func pair(a, b byte) int { return int(a%32)*32 + int(b%32) }

func newWordSet(words []string) *wordSet {
	s := &wordSet{}
	var beyondEnd uint64 // any pair fits there
	for i, w := range words {
		group := min(len(w)-1, usedPairs) - 1 // short words stay apart, because their groups fit more often
		if len(w) > usedPairs {
			group += i % (len(s.groups) - group)
		}
		s.groups[group] = append(s.groups[group], w)
		for at := range usedPairs {
			if bit := uint64(1) << (8*at + group); at+1 < len(w) {
				s.misfits[pair(w[at], w[at+1])] |= bit
			} else {
				beyondEnd |= bit
			}
		}
	}
	for i, fits := range s.misfits {
		s.misfits[i] = ^(fits | beyondEnd) & (1<<(8*usedPairs) - 1)
	}
	return s
}

func (s *wordSet) in(line string) bool {
	var misfit uint64 // its lowest byte has the groups of which no word begins at i
	for i := len(line) - 2; i >= 0; i-- {
		misfit = misfit>>8 | s.misfits[pair(line[i], line[i+1])]
		if groups := ^uint8(misfit); groups != 0 && s.begins(line[i:], groups) {
			return true
		}
	}
	return false
}

// begins reports whether text begins with a word of one of the groups, which are bits.
func (s *wordSet) begins(text string, groups uint8) bool {
	for ; groups != 0; groups &= groups - 1 {
		for _, w := range s.groups[bits.TrailingZeros8(groups)] {
			if len(text) >= len(w) && strings.EqualFold(text[:len(w)], w) {
				return true
			}
		}
	}
	return false
}
