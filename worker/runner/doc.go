// Package runner is the process that holds a node's ranks for one launch. It reads commands from standard input and
// writes events to standard output. Package agent starts it, and handles gossip and HTTPS.
//
// This package is not API.
package runner
