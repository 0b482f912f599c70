package measure

import (
	"maps"
	"testing"

	"busbw/reports/record"
)

func TestOmitDefaults(t *testing.T) {
	omitted := missingSettings([]record.Result{
		{Engine: record.NCCLEngine},
		{Engine: record.NativeEngine, Config: map[string]string{"NCCL_IB_SL": "0"}},
	})
	config := map[string]string{"NCCL_IB_SL": "0", "NCCL_IB_ECE_ENABLE": "1", "NCCL_IB_TC": "106"}
	want := map[string]string{"NCCL_IB_SL": "0", "NCCL_IB_TC": "106"}
	got := omitDefaults(record.Result{Engine: record.NativeEngine, Config: config}, omitted).Config
	if !maps.Equal(got, want) {
		t.Errorf("native record has %v, want %v", got, want)
	}
	if len(config) != 3 {
		t.Errorf("the request's settings were changed: %v", config)
	}
	got = omitDefaults(record.Result{Engine: record.NCCLEngine, Config: config}, omitted).Config
	if !maps.Equal(got, config) {
		t.Errorf("NCCL record has %v, want %v", got, config)
	}
	if missing := missingSettings(nil); missing != nil {
		t.Errorf("a new run omits %v", missing)
	}
}
