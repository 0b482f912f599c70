package record

import (
	"runtime"
	"strings"
	"testing"
)

func TestSecretsWithinValues(t *testing.T) {
	for value, isSecret := range map[string]bool{
		"password=hunter2": true, "mode=1,password=hunter2,x=2": true, "opts=api_key=hunter2": true, "curl -u bob:hunter2 x": true,
		"curl --user=bob:hunter2": true, "mode=hunter2,p_key=3": false, "docker run -u 1000:hunter2": false,
	} {
		for _, got := range []string{RedactValue("NCCL_OPTS", value), RedactSetting("NCCL_OPTS=" + value)} {
			if strings.Contains(got, "hunter2") == isSecret || RedactValue("NCCL_OPTS", got) != got {
				t.Errorf("%q becomes %q", value, got)
			}
		}
	}
}

// A log is outside text, and its values are redacted before they are cut.
func TestManyOptionsWithinAValue(t *testing.T) {
	allocations := func(options int) float64 {
		value := strings.Repeat("a=", options) + "password=hunter2"
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if strings.Contains(RedactValue("NCCL_OPTS", value), "hunter2") {
			t.Error("the password is left")
		}
		runtime.ReadMemStats(&after)
		return float64(after.TotalAlloc - before.TotalAlloc)
	}
	if few, many := allocations(500), allocations(5000); many > 30*few {
		t.Errorf("ten times the options take %.0f times the memory", many/few)
	}
}
