package main

import (
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"busbw/collectives/ncclenv"
	"busbw/collectives/reduce"
	"busbw/rdma"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
	"busbw/worker/gpu"
)

func versionCommand() *cobra.Command {
	var format string
	cmd := &cobra.Command{
		Use:     "version",
		Short:   "Print the version and the RDMA and GPU support on this machine",
		Example: "  busbw version",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := cmd.OutOrStdout()
			if format == fmtutil.JSONFormat {
				return json.NewEncoder(out).Encode(map[string]string{
					"version": version, "go": runtime.Version(), "platform": runtime.GOOS + "/" + runtime.GOARCH,
					"kernels": reduce.ISAs()[0], "rdma": rdmaState(os.DirFS("/")), "gpus": gpuState(),
				})
			}
			verbs := strings.TrimPrefix(rdmaState(os.DirFS("/")), "RDMA is ") // the label has the name
			text := fmt.Sprintf("busbw %s (%s, %s/%s)\nreduction kernels: %s\nRDMA: %s\nGPUs: %s\n",
				version, runtime.Version(), runtime.GOOS, runtime.GOARCH, reduce.ISAs()[0], verbs, gpuState())
			_, err := io.WriteString(out, terminal.OnScreen(out).WrapLongLines(text))
			return err
		},
	}
	checkedFormatFlag(cmd, &format, tableOrJSON())
	return cmd
}

// gpuState describes the CUDA driver and its GPUs, or why it cannot be used.
func gpuState() string {
	d, all, err := gpu.OpenAndList()
	if err != nil {
		return err.Error()
	}
	names := []string{"driver for CUDA " + gpu.Version(d.Version)}
	for _, g := range all {
		names = append(names, g.String())
	}
	return strings.Join(names, "; ")
}

// rdmaState describes libibverbs and the RDMA ports.
func rdmaState(root fs.FS) string {
	state := "libibverbs can be used"
	if err := rdma.Available(); err != nil {
		state = err.Error()
	}
	hcas, err := rdma.HCAs(root)
	if err == nil {
		err = rdma.MarkHidden(root, hcas)
	}
	if err != nil {
		return state + "; the devices cannot be read: " + err.Error()
	}
	rails, passed := rdma.Rails(hcas, ncclenv.IB{})
	for _, r := range rails {
		passed = append(passed, fmt.Sprintf("%s: active, %s, %s", r, r.Port.LinkLayer, r.Port.Rate))
	}
	if len(passed) == 0 {
		return state + "; no RDMA device"
	}
	return state + "; " + strings.Join(passed, "; ")
}
