// Package compare tests whether two sets of results differ significantly (busbw compare), and ranks the settings of
// a sweep (busbw sweep).
//
// This package is not API. Other programs use package reports.
package compare
