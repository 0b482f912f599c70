// Package store reads and writes results files (JSON lines, optionally zstd) and manages the directories that hold
// them: listing, lookup, pruning and archiving.
package store
