// Package launch defines the protocol between coordinator and workers, and implements the coordinator's side. A
// Client starts a launch: one runner process on each node. A Session sends it commands, and a Job, a pure state
// machine, finds the root cause of a failure. Package bench decides what a launch measures.
//
// This package is not API.
package launch
