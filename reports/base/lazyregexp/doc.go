// Package lazyregexp provides regular expressions that are compiled on first use. The parsers have hundreds of
// patterns. Compiling them all would dominate busbw's start-up time, and every launch starts a process.
//
// The methods first apply a prefilter, which rejects most lines that cannot match.
package lazyregexp
