// Package logs checks saved logs and the settings of a job: kernel logs, NCCL logs, the errors of launchers, Node Health
// Check, resource limits, and handwritten tables of settings.
//
// This package is not API.
package logs
