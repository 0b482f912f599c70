// Package compare tests whether two sets of results differ significantly (busbw compare), and ranks the settings of
// a sweep (busbw sweep).
//
// A change compares the medians of the launches' speeds. With an even number of launches, it differs from the ratio of the
// times if the two middle launches lie far apart. For example, 78 and 154 µs give a time of 116 µs, but the speed of 104 µs.
package compare
