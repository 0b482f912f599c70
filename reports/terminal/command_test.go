package terminal

import (
	"bytes"
	"strings"
	"testing"
)

func TestANumberKeepsItsUnit(t *testing.T) {
	for width := range 60 {
		var b bytes.Buffer
		Terminal{Width: width}.Wrap(&b, "", "", "at 1 GiB, the port reaches 21.0 GB/s (42 %) after 2.3 µs.")
		for _, want := range []string{"1 GiB,", "21.0 GB/s", "(42 %)", "2.3 µs."} {
			if !strings.Contains(b.String(), want) {
				t.Fatalf("at %d columns, %s is broken:\n%s", width, want, &b)
			}
		}
	}
}

func TestCommandsAreNotWrapped(t *testing.T) {
	for _, c := range [][3]string{
		{"", "busbw pairs --join 10.0.0.1 --secret-file '/my  keys/a, b; and (c)' --only 'it'\\''s in München'", ""},
		{"", "srun --ntasks-per-node=1 busbw accept --profile a --only gpu-01,gpu-02", " # when nothing else runs on these nodes"},
		{"restart the worker of that node, then: ", "busbw run -b 8 -e 1G -f 2 --resume results/a.jsonl.zst", ""},
		{"run ", "busbw check --watch 10s", " on the node's ports under load; swap the cable with a healthy node's and measure again"},
		{"clear the bits at every boot ", "(setpci -s 0000:17:00.0 ECAP_ACS+0x6.w=0000)", " if the BIOS has no such switch at all"},
		{"", "export NCCL_ALGO=Tree; export NCCL_IB_HCA='=mlx5_0, mlx5_1'; export NCCL_PROTO=LL128", ""},
		{"busbw dips at this size and stays low to the end of the test: ", "ip link set eth0 up;", " check the cable"},
	} {
		for width := 1; width <= 140; width++ {
			var b bytes.Buffer
			Terminal{Width: width, Plain: true}.Wrap(&b, "", "", c[0]+c[1]+c[2])
			if !strings.Contains(b.String(), c[1]) {
				t.Fatalf("at %d columns, %s is broken:\n%s", width, c[1], &b)
			}
			for line := range strings.SplitSeq(b.String(), "\n") {
				if line != c[1] && strings.Contains(line, " ") && Width(line) > width {
					t.Fatalf("at %d columns, the text around a command is not wrapped: %s", width, line)
				}
			}
		}
	}
}
