// Package host provides what ranks need from the machine that they run on: page-aligned buffers, CPU affinity,
// cache sizes, available memory and a measurement of the memory bandwidth.
package host
