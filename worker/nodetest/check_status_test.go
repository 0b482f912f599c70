package nodetest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckDoesNotPassGPUsThatItCannotRead(t *testing.T) {
	m := New(platform("hgx-h100"), 1)
	dir := install(t, m)
	if _, out, _ := runIn(t, dir, m, strings.Fields("check --watch 0 --profile hgx-h100-ndr")...); strings.Contains(out, "\nnot judged") ||
		!strings.Contains(out, "status      passed") {
		t.Errorf("with its libraries:\n%s", out)
	}
	for _, library := range []string{"libcuda.so.1", "libnvidia-ml.so.1"} {
		if err := os.Remove(filepath.Join(dir, "lib", library)); err != nil {
			t.Fatal(err)
		}
	}
	for command, want := range map[string]string{
		"check --watch 0 --format status":                        "unverified ",
		"check --watch 0 --format status --profile hgx-h100-ndr": "unverified ",
		"check --watch 0 --profile hgx-h100-ndr":                 "not judged  GPU driver; ",
	} {
		if code, out, errs := runIn(t, dir, m, strings.Fields(command)...); code != 1 || !strings.Contains(out, want) {
			t.Errorf("%s: exit %d, want 1 and %q\n%s%s", command, code, want, errs, out)
		}
	}
}
