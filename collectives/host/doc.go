// Package host provides what ranks need from the machine that they run on: page-aligned buffers, CPU affinity,
// cache sizes, available memory and a measurement of the memory bandwidth.
//
// This package is not API. Other programs use package collectives.
package host
