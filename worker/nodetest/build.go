package nodetest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// Build builds busbw and the fakes of NVML, CUDA, NCCL, libmlx5 and libibverbs in the directory to. root is the path
// of the repository. A library that is a symbolic link in to is kept, so that two builds can share their libraries.
func Build(root, to string, goFlags ...string) error {
	nvmlInclude, err := nvmlHeaders()
	if err != nil {
		return err
	}
	mlx5Versions := filepath.Join(root, "rdma/testdata/fakemlx5/versions")
	verbsVersions := filepath.Join(root, "rdma/testdata/fakeverbs/versions")
	commands := [][]string{slices.Concat([]string{"go", "build", "-ldflags=-w", "-tags=quicklimits"}, goFlags,
		[]string{"-o", filepath.Join(to, "busbw"), filepath.Join(root, "cmd/busbw")})}
	for _, lib := range []struct {
		name, sources string
		flags         []string
	}{
		{"libnvidia-ml.so.1", "worker/nvml/testdata/fakenvml.c", []string{"-DWHOLE", "-I" + nvmlInclude}},
		{"libcuda.so.1", "worker/gpu/testdata/fakecuda/*.c", nil},
		{"libnccl.so.2", "worker/nccl/testdata/fakenccl/*.c", nil},
		{"libmlx5.so.1", "rdma/testdata/fakemlx5/*.c", []string{"-Wl,--version-script=" + mlx5Versions}},
		// GBPS is a rate that two busy cores can sustain. It is compiled in, because runners get a clean environment.
		{"libibverbs.so.1", "rdma/testdata/fakeverbs/*.c", []string{"-DGBPS=1", "-Wl,--version-script=" + verbsVersions}},
	} {
		path := filepath.Join(to, lib.name)
		if _, err := os.Readlink(path); err == nil {
			continue
		}
		sources, _ := filepath.Glob(filepath.Join(root, lib.sources)) // gcc reports missing files
		gcc := []string{"gcc", "-w", "-O1", "-fPIC", "-shared", "-Wl,-soname," + lib.name, "-o", path}
		commands = append(commands, slices.Concat(gcc, lib.flags, sources, []string{"-lpthread", "-ldl"}))
	}
	for _, c := range commands {
		if out, err := exec.Command(c[0], c[1:]...).CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w\n%s", strings.Join(c, " "), err, out)
		}
	}
	return nil
}

// nvmlHeaders returns the directory of nvml.h.
func nvmlHeaders() (string, error) {
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/NVIDIA/go-nvml").Output()
	if err != nil {
		return "", fmt.Errorf("locate go-nvml: %w", err)
	}
	return filepath.Join(strings.TrimSpace(string(dir)), "pkg/nvml"), nil
}
