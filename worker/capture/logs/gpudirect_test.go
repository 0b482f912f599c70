package logs

import (
	"strings"
	"testing"

	"busbw/worker/capture/section"
)

func TestWhichModelsLackGPUDirect(t *testing.T) {
	for model, lacks := range map[string]bool{
		"NVIDIA GeForce RTX 4090": true, "NVIDIA TITAN V": true, "NVIDIA GB10": true,
		"NVIDIA RTX 6000 Ada Generation": false, "Quadro RTX 8000": false, "NVIDIA H200": false,
	} {
		lines := []string{"initializing CUDA", "[pid = 1, dev = 0] device name = [" + model + "]", "Couldn't allocate MR"}
		found := CheckGPURegistration(section.Section{Lines: lines})
		if len(found) != 1 || strings.Contains(found[0].Remedy, "use a data center") != lacks {
			t.Errorf("%s: %v; want another GPU as the fix: %t", model, found, lacks)
		}
	}
}
