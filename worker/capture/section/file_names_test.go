package section

import (
	"strings"
	"testing"
)

func TestNodesOfFiles(t *testing.T) {
	for files, want := range map[string]string{
		"gpu1-ibstat.txt gpu1-nvidia-smi.txt":                  "gpu1,gpu1",
		"o/ibstat_a.txt o/nvidia-smi_topo_-m_a.txt o/b.ibstat": "a,a,b",
		"g-1.lspci-vvv.gz g-1_notes.txt g-1-b.txt g-10.dmesg":  "g-1,g-1,g-1-b,g-10",
		"gpu1/ibstat.txt gpu1/smi.txt gpu1/notes.txt":          ",,",
		"o/a/ibstat.txt o/a/rank0.log o/b/ibstat.txt":          "a,a,b",
		"ibstat/a.txt ibstat/b.txt dmesg/a.txt":                "a,b,a",
		"nccl-worker-0.log nccl-worker-1.log":                  "nccl-worker-0,nccl-worker-1",
		"job7.out job7.err job8.out":                           "job7,job7,job8",
		"ibstat1.txt ibstat2.txt -":                            "ibstat1,ibstat2,-",
		"iblinkinfo.txt castor.txt pollux.txt":                 "iblinkinfo,castor,pollux",
	} {
		if got := strings.Join(NodesOfFiles(strings.Fields(files)), ","); got != want {
			t.Errorf("%s: %q, want %q", files, got, want)
		}
	}
}

func TestDevicesInFileNames(t *testing.T) {
	for files, want := range map[string]string{
		"gpu1-mlxlink-mlx5_0.txt gpu1-mlxlink-mlx5_10.txt gpu1-ibstat.txt": "gpu1/mlx5_0 gpu1/mlx5_10 gpu1/",
		"mlx5_0_gpu1.json mlx5_0_gpu2.json":                                "gpu1/mlx5_0 gpu2/mlx5_0",
		"out/mlx5_0.txt out/mlx5_1.txt":                                    "/mlx5_0 /mlx5_1",
		"a/mlx5_0/mlxlink b/mlx5_1/mlxlink":                                "a/mlx5_0 b/mlx5_1",
		"a_ethtool_-S_ens1f0np0.txt a_mlxlink_0000:1a:00.0.txt":            "a/ens1f0np0 a/0000:1a:00.0",
		"pod-ib0.txt pod-ib1.txt mlx5_0-mlx5_1.log":                        "pod-ib0/ pod-ib1/ mlx5_0-mlx5_1/",
	} {
		got := NodesOfFiles(strings.Fields(files))
		for i, file := range strings.Fields(files) {
			got[i] += "/" + DeviceOfFile(file)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %s", files, got, want)
		}
	}
}
