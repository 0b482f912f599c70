package rdma

import (
	"reflect"
	"strings"
	"testing"

	"busbw/collectives/ncclenv"
)

func TestParseSettings(t *testing.T) {
	s, force, err := ParseSettings(nil)
	if err != nil {
		t.Fatal(err)
	}
	want := ncclenv.IB{GIDIndex: -1, RoCEVersion: 2, Family: 4, Timeout: 20, Retries: 7, QPs: 1, ARThreshold: 8192, AdaptiveRouting: -1, DataDirect: 1, RelaxedOrdering: 2}
	if !reflect.DeepEqual(s, want) {
		t.Errorf("defaults %+v, want %+v", s, want)
	}
	if len(force) != reflect.TypeFor[ncclenv.IB]().NumField() || force["NCCL_IB_TIMEOUT"] != "20" {
		t.Errorf("in force: %v", force)
	}
	s, _, err = ParseSettings(map[string]string{"NCCL_IB_TIMEOUT": "32", "NCCL_IB_HCA": "=a:1", "NCCL_IB_DISABLE": "1", "OTHER": "x"})
	if err != nil || s.Timeout != 0 || len(s.Warnings()) != 2 {
		t.Errorf("%+v, %v, %v", s, s.Warnings(), err)
	}
	for name, v := range map[string]string{
		"NCCL_IB_DISABLE": "2", "NCCL_IB_HCA": "^", "NCCL_IB_GID_INDEX": "256", "NCCL_IB_ROCE_VERSION_NUM": "3", "NCCL_IB_ADDR_FAMILY": "inet", "NCCL_IB_ADDR_RANGE": "10.0.0.0",
		"NCCL_IB_TIMEOUT": "-1", "NCCL_IB_RETRY_CNT": "8", "NCCL_IB_SL": "16", "NCCL_IB_TC": "256", "NCCL_IB_PKEY": "0x18001", "NCCL_IB_QPS_PER_CONNECTION": "129",
		"NCCL_IB_SPLIT_DATA_ON_QPS": "yes", "NCCL_IB_AR_THRESHOLD": "8k", "NCCL_IB_ADAPTIVE_ROUTING": "2", "NCCL_IB_PCI_RELAXED_ORDERING": "3",
	} {
		if _, _, err := ParseSettings(map[string]string{name: v}); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s=%s: %v", name, v, err)
		}
	}
}
