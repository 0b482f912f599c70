// Package textfmt formats values for messages and tables: sizes, times, bandwidths, plurals and lists of names.
// It also sanitizes untrusted text.
//
// This package is not API. Other programs use package reports.
package textfmt
