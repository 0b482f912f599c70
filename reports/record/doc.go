// Package record defines the data that busbw stores and exchanges: Result (one measured size), Measurement (the
// launches of a case, merged), Finding, GPU and Topology. It also derives bandwidths and limits from them.
package record
