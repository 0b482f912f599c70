// Package settings collects NCCL variables from the environment, nccl.conf files, job scripts and the matrix of a
// sweep. Package ncclenv defines the variables that the native engine supports.
//
// Job scripts are only scanned, never executed. They are read line by line and not with a shell parser, because the
// input also includes Kubernetes YAML, Helm templates, Python and pasted fragments of commands.
//
// This package is not API.
package settings
