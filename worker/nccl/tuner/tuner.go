// Package tuner locates busbw's NCCL tuner plugin. The plugin itself is tuner.c, which build.sh compiles.
package tuner

import (
	"os"
	"path/filepath"
)

// Library is the plugin's file name.
const Library = "libnccl-tuner-busbw.so"

// Packaged is the plugin's path in the packages and the container image.
const Packaged = "/usr/lib/busbw/" + Library

// Find returns the path of the plugin that was installed or built with a busbw executable.
func Find(executable string) (path string, ok bool) {
	bin := filepath.Dir(executable)
	for _, dir := range []string{filepath.Join(bin, "..", "lib", "busbw"), bin} {
		path := filepath.Join(dir, Library)
		if _, err := os.Stat(path); err == nil {
			return path, true
		}
	}
	return "", false
}
