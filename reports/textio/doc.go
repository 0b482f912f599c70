// Package textio normalizes input files into clean text, and parses tables and variable settings in such text. All
// parsers of the module read through it, so none of them depends on how a file was saved.
//
// Clean text is UTF-8 without a byte-order mark. Compressed files (gzip, zstd, bzip2) are decompressed. UTF-16,
// UTF-32 and common code pages are decoded, and other invalid bytes are read as Windows-1252. Terminal escape
// sequences, NUL bytes and other control characters are removed. Lines end in a newline, without trailing blanks.
// No-break and wide spaces become plain blanks, except in JSON.
//
// The code pages are Windows-1252, 437, 850 and Mac Roman, and for Cyrillic Windows-1251, KOI8-R, 866, Mac Cyrillic and ISO 8859-5.
package textio
