// Package recordtest builds result records for tests.
package recordtest
