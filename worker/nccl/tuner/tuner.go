// Package tuner locates busbw's NCCL tuner plugin. The plugin itself is tuner.c, which build.sh compiles.
package tuner

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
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

// Installed returns the path of this program's plugin.
func Installed() (path string, ok bool) {
	executable, err := os.Executable()
	if err != nil {
		return "", false
	}
	return Find(executable)
}

// maxFileBytes is MAX_FILE_BYTES of tuner.c.
const maxFileBytes = 1 << 20

// CheckRules returns an error unless a job's text can be nothing but rules. It becomes a file on the node, which must
// be of no use as a library, or as another file that a variable names.
func CheckRules(text string) error {
	if len(text) > maxFileBytes || strings.Trim(text, "abcdefghijklmnopqrstuvwxyz0123456789_-,\n") != "" {
		return errors.New("tuner rules: expected at most 1 MiB of lines with lowercase words and numbers, separated by commas")
	}
	return nil
}
