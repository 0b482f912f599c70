// Package ncclmodel predicts, in closed form, how long NCCL takes for a collective.
//
// A prediction has three steps. [System.Choose] picks the algorithm and protocol with NCCL's own cost estimates.
// [System.Estimate] times that choice with constants fitted to published measurements. [System.Predict] adds an
// interval from the errors on clusters that were left out of the fit. docs/evidence/accuracy.md describes the model.
//
// This package is not API.
package ncclmodel
