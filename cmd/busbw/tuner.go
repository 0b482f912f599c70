package main

import (
	"os"
	"path/filepath"

	"busbw/reports/textfmt"
	"busbw/worker/nccl/tuner"
)

// tunerLines returns the shell lines that make NCCL apply a tuner file with busbw's plugin.
func tunerLines(file string) []string {
	if absolute, err := filepath.Abs(file); err == nil {
		file = absolute
	}
	lines := []string{"# Every node needs both files at these paths."}
	executable, err := os.Executable()
	plugin, found := tuner.Find(executable)
	if err != nil || !found {
		plugin = tuner.Packaged
		lines = append(lines, "# The plugin was not installed with this busbw: it comes with the packages and with make install.")
	}
	return append(lines, "export NCCL_TUNER_PLUGIN="+textfmt.ShellQuote(plugin), "export NCCL_TUNER_CONFIG_FILE="+textfmt.ShellQuote(file))
}
