package settings

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestASweepVariesNoSecret(t *testing.T) {
	env := []string{"UCX_AUTH_TOKEN=planted-in-the-environment"}
	for _, c := range []struct {
		name, value      string
		asAxis, asInFile bool // it is accepted
	}{
		{"FI_AUTH_TOKEN", "planted", false, false},
		{"NCCL_PROFILER_URL", "https://me:planted@example.org", false, false},
		{"UCX_AUTH_TOKEN", "planted-in-the-environment", false, true},
		{"UCX_AUTH_TOKEN", "", true, true},
		{"OFI_NCCL_MR_KEY_SIZE", "4", true, true},
	} {
		axis := Matrix{Engine: record.NCCLEngine, Axes: []Axis{{Name: c.name, Values: []string{c.value}}}}
		file := Matrix{Engine: record.NCCLEngine, Named: []Variant{{Name: "job", Env: map[string]string{c.name: c.value, "NCCL_ALGO": "Tree"}}}}
		for m, want := range map[*Matrix]bool{&axis: c.asAxis, &file: c.asInFile} {
			if _, _, err := m.Variants(env); (err == nil) != want || err != nil && strings.Contains(err.Error(), "planted") {
				t.Errorf("%s=%s, %d axes: %v", c.name, c.value, len(m.Axes), err)
			}
		}
	}
}
