// Package settings collects NCCL variables from the environment, nccl.conf files, job scripts and the matrix of a
// sweep. Package ncclenv defines the variables that the native engine supports.
//
// Job scripts are parsed with mvdan.cc/sh, and never executed. The files shell_*.go follow a script's syntax tree to the
// commands that start its job. Where the script does not decide a condition, they follow both branches. A value that
// differs between them is undecided, as is one from a command or an unknown variable.
package settings
