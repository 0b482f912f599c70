package lazyregexp

import (
	"regexp"
	"sync"
	"unsafe"
)

// Pattern is a regular expression with some of the methods of [regexp.Regexp]. It is safe for concurrent use. Do
// not rely on (?i) to match the Kelvin sign for k, or the long s for s.
type Pattern struct {
	get       func() *regexp.Regexp
	prefilter func() *prefilter
}

// New returns a Pattern. Its first use panics if expr is invalid. expr must be a constant, so that this package's
// test finds it and compiles it.
func New(expr string) *Pattern {
	return &Pattern{
		sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) }),
		sync.OnceValue(func() *prefilter { return newPrefilter(expr) }),
	}
}

// mayMatch applies the prefilter to b, of which that keeps nothing.
func (p *Pattern) mayMatch(b []byte) bool {
	return p.prefilter().passes(unsafe.String(unsafe.SliceData(b), len(b)))
}

func (p *Pattern) MatchString(s string) bool {
	return p.prefilter().passes(s) && p.get().MatchString(s)
}

func (p *Pattern) Match(b []byte) bool { return p.mayMatch(b) && p.get().Match(b) }

func (p *Pattern) FindString(s string) string {
	if !p.prefilter().passes(s) {
		return ""
	}
	return p.get().FindString(s)
}

func (p *Pattern) FindStringSubmatch(s string) []string {
	if !p.prefilter().passes(s) {
		return nil
	}
	return p.get().FindStringSubmatch(s)
}

func (p *Pattern) FindAllStringSubmatch(s string, n int) [][]string {
	if !p.prefilter().passes(s) {
		return nil
	}
	return p.get().FindAllStringSubmatch(s, n)
}

func (p *Pattern) FindIndex(b []byte) []int {
	if !p.mayMatch(b) {
		return nil
	}
	return p.get().FindIndex(b)
}

func (p *Pattern) FindSubmatch(b []byte) [][]byte {
	if !p.mayMatch(b) {
		return nil
	}
	return p.get().FindSubmatch(b)
}

func (p *Pattern) FindSubmatchIndex(b []byte) []int {
	if !p.mayMatch(b) {
		return nil
	}
	return p.get().FindSubmatchIndex(b)
}

func (p *Pattern) FindAll(b []byte, n int) [][]byte {
	if !p.mayMatch(b) {
		return nil
	}
	return p.get().FindAll(b, n)
}

func (p *Pattern) FindAllSubmatch(b []byte, n int) [][][]byte {
	if !p.mayMatch(b) {
		return nil
	}
	return p.get().FindAllSubmatch(b, n)
}

func (p *Pattern) ReplaceAllString(s, to string) string {
	if !p.prefilter().passes(s) {
		return s
	}
	return p.get().ReplaceAllString(s, to)
}

func (p *Pattern) ReplaceAllStringFunc(s string, replace func(string) string) string {
	if !p.prefilter().passes(s) {
		return s
	}
	return p.get().ReplaceAllStringFunc(s, replace)
}

func (p *Pattern) Split(s string, n int) []string { return p.get().Split(s, n) }
