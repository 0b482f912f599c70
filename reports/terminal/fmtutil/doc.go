// Package fmtutil has what all writers of reports share: the names and tables of output formats, and the encoding of
// CSV and Markdown cells. The writers of results are in package render.
package fmtutil
