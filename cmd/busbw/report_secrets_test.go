package main

import (
	"strings"
	"testing"
)

// Reports are shared, and quote lines of a log as evidence.
func TestQuotedLinesOfALogHoldNoSecret(t *testing.T) {
	const secret, rank = "s3cr3tv4lue", "gpu000:4100:4100 [0] "
	const url = "https://user:" + secret + "@example.com/topo.xml?sig=" + secret
	for _, line := range []string{
		rank + "NCCL INFO NCCL_TOPO_FILE set by environment to " + url,
		rank + "NCCL INFO NCCL_AUTH_TOKEN set by environment to " + secret,
		rank + "graph/xml.cc:330 NCCL WARN Could not open XML topology file " + url,
		rank + "a.cc:1 NCCL WARN " + strings.Repeat("x", 135) + " " + url, // the quotation ends within the password
		"gpu000: Test NCCL failure common.cu:10 'unhandled system error / " + url + "'",
		"torch.distributed.DistBackendError: NCCL error in: a.cpp:1, unhandled system error " + url,
		"srun: error: gpu000: task 3: env HF_TOKEN=" + secret + " train.py",
		rank + "a.cc:1 NCCL WARN {'HF_TOKEN': '" + secret + "', 'RANK': '3'}",
		"srun: error: gpu000: task 3: train.py --hf-token " + secret + " --steps 3",
		"srun: error: gpu000: task 3: Command '['train.py', '--api_key', '" + secret + "']' died",
		rank + "a.cc:1 NCCL WARN HF_TOKEN: " + secret,
		rank + "a.cc:1 NCCL WARN Authorization: Bearer " + secret,
		"export NCCL_TOPO_FILE=" + url,
	} {
		log := rank + "NCCL INFO NCCL version 2.27.5\n" + line + "\n"
		var shown strings.Builder
		for _, format := range []string{"table", "html", "json", "junit"} {
			_, out, errs, _ := reportOfLogs(t, format, log)
			shown.WriteString(out + errs)
		}
		cmd := checkCommand()
		cmd.SetArgs([]string{"--from", "-", "--format", "json"})
		cmd.SetIn(strings.NewReader(log))
		cmd.SetOut(&shown)
		cmd.SetErr(&shown)
		_ = cmd.Execute() // each line has its own status
		if text := shown.String(); strings.Contains(text, secret[:4]) || !strings.Contains(text, "(red") {
			t.Errorf("%s:\n%s", line, text)
		}
	}
}
