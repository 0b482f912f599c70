package main

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"busbw/coordinator/measure"
	"busbw/reports/fmtutil"
	"busbw/reports/record"
	"busbw/reports/recordtest"
)

func TestARunSaysThatItCutTheMachine(t *testing.T) {
	for _, c := range []struct {
		local, memory string
		gpus          int
		used          string
	}{
		{"2x2", "cuda", 8, "used 4 of the machine's 8 GPUs"},
		{"2x2", record.MemoryHost, 8, "used none of the machine's 8 GPUs"},
		{"1x8", "cuda", 8, ""},
		{"2x2", record.MemoryHost, 0, ""},
	} {
		results := recordtest.Modify(recordtest.HGXH100(2).Run(record.NativeEngine), func(r *record.Result) {
			r.Memory, r.OneMachine = c.memory, c.local == "2x2"
		})
		f := runFlags{format: fmtutil.TableFormat, machineGPUs: c.gpus, placeFlags: placeFlags{local: c.local}}
		var out bytes.Buffer
		if err := f.show(&out, io.Discard, measure.Outcome{Results: results}, nil); err != nil {
			t.Fatal(err)
		}
		text := strings.Join(strings.Fields(out.String()), " ")
		hasCommand := strings.Contains(text, "next busbw run -g 8 --engine nccl -e 8G")
		if !strings.Contains(text, c.used) || hasCommand != (c.used != "") || hasCommand && strings.Contains(text, "global corresponds") {
			t.Errorf("--local %s with %d GPUs:\n%s", c.local, c.gpus, &out)
		}
	}
}
