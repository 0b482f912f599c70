// Package textio normalizes input files into clean text, and parses tables and variable settings in such text. All
// parsers of the module read through it, so none of them depends on how a file was saved.
//
// Clean text is UTF-8 without a byte-order mark. Compressed files (gzip, zstd, bzip2) are decompressed. A byte-order
// mark selects UTF-16. A byte that is not UTF-8 becomes U+FFFD, which [CheckName] refuses in a name. Terminal escape
// sequences, NUL bytes and other control characters are removed. Lines end in a newline, without trailing blanks.
// No-break and wide spaces become plain blanks, except in JSON.
package textio
