package imports

import (
	"io"

	"busbw/reports/nccllog"
)

// NCCLEffect returns the network, transports and variables that NCCL's own log shows.
//
// Deprecated: use [nccllog.Effective].
func NCCLEffect(r io.Reader) map[string]string { return nccllog.Effective(r) }

// NCCLWarnings returns the last three distinct warnings in NCCL's own log.
//
// Deprecated: use [nccllog.LastWarnings].
func NCCLWarnings(r io.Reader) []string { return nccllog.LastWarnings(r) }

// NCCLChoice returns the algorithm, protocol and channel count that NCCL's own log shows.
//
// Deprecated: use [nccllog.Tuning].
func NCCLChoice(r io.Reader) map[string]string { return nccllog.Tuning(r) }

// World is the former name of Run.
//
// Deprecated: use [Run].
type World = Run
