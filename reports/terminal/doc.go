// Package terminal writes text for people: tables and paragraphs that fit the width, colors, notices and progress bars.
//
// This package is not API. Other programs use package reports.
package terminal
