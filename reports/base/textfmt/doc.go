// Package textfmt formats values for messages and tables: sizes, times, bandwidths, plurals and lists of names.
// It also sanitizes untrusted text.
package textfmt
