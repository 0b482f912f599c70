package hardware

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const fabricService = "nvidia-fabricmanager"

func TestOnlyABoardIsToldToStartTheFabricManager(t *testing.T) {
	for name, want := range map[string]bool{"NVIDIA H100 80GB HBM3": true, "NVIDIA B200": true, "NVIDIA A800-SXM4-80GB": true,
		"NVIDIA GB200": false, "NVIDIA GB300": false, "NVIDIA GH200 480GB": false, "NVIDIA Graphics Device": false, "": false} {
		if remedy := GPUOf(name).FabricRemedy(); strings.Contains(remedy, fabricService) != want {
			t.Errorf("%q: %s", name, remedy)
		}
	}
}

// Any other text that named the service could reach a tray.
func TestOnlyFabricRemedyNamesTheService(t *testing.T) {
	var naming []string
	err := filepath.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != "../.." && strings.HasPrefix(d.Name(), ".") {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		text, err := os.ReadFile(path)
		if strings.Contains(string(text), fabricService) || strings.Contains(string(text), `"start the fabric manager`) {
			naming = append(naming, path)
		}
		return err
	})
	if err != nil || len(naming) != 1 || filepath.Base(naming[0]) != "fabric.go" {
		t.Errorf("named in %q, %v", naming, err)
	}
}
