// Package nccl runs collectives through NCCL, which is loaded at run time. The ranks of a communicator may be
// threads or processes; each needs its GPU's context current on its thread (worker/gpu). reports/imports/nccllog parses
// NCCL's log.
package nccl
