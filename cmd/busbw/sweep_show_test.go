package main

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"busbw/worker/nccl/tuner"
)

func TestTunerLinesRunInAShell(t *testing.T) {
	const file = "my results/$(echo it's)/nccl_tuner.conf"
	script := strings.Join(tunerLines(file), "\n") + "\nprintenv NCCL_TUNER_PLUGIN NCCL_TUNER_CONFIG_FILE"
	out, err := exec.Command("sh", "-c", script).Output()
	absolute, _ := filepath.Abs(file)
	if want := tuner.Packaged + "\n" + absolute + "\n"; err != nil || string(out) != want {
		t.Errorf("got %q, %v; expected %q", out, err, want)
	}
}
