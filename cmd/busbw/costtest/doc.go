// Package costtest measures the CPU time and the peak memory of the commands that work on files and models (make bench-commands).
// Each runs on generated inputs of a usual size and of ten times that, so a cost that grows faster than its input shows.
package costtest
