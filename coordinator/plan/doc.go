// Package plan predicts the time of collectives on a cluster that cannot be measured. Its input is a description in
// YAML, measurements of a smaller cluster, or both. It only simulates schedules and never contacts a node.
//
// This package is not API.
package plan
