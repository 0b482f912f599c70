// Package schedule defines the collective operations and their algorithms as data. A Schedule is a pure function
// from a rank and a step number to a send, receive or combine of one chunk. The same schedule is proved and
// simulated by package sim, and executed by package collectives.
//
// The package also chooses an algorithm (Auto, Layout.Estimate), divides buffers into chunks (Pieces), and defines
// where each rank stores them (Place). To add an algorithm, add a row to the table in algorithms.go.
//
// This package is not API. Other programs use package collectives.
package schedule
