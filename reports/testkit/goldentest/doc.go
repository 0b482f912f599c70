// Package goldentest compares test output with golden files, and defines the -update flag that rewrites them.
package goldentest
