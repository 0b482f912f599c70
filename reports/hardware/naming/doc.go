// Package naming defines the names of link layers and link tests, for the packages that write results and those
// that judge them.
package naming
