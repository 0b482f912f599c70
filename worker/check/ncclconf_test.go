package check

import (
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/worker/node"
)

func TestNCCLFilesShowNoSecret(t *testing.T) {
	const conf = "NCCL_API_TOKEN=planted-1\nNCCL_URL=https://user:planted-2@example.org\nNCCL_IB_PKEY=3\n"
	s := &snapshot{Node: &node.Node{Root: fstest.MapFS{"etc/nccl.conf": {Data: []byte(conf)}}}}
	if got := fmt.Sprint(s.parseNCCLFile("etc/nccl.conf")); strings.Contains(got, "planted") || !strings.Contains(got, "NCCL_IB_PKEY 3") {
		t.Error(got)
	}
}

func TestLinesThatNCCLIgnoresAreNoSettings(t *testing.T) {
	const conf = "NCCL_P2P_DISABLE = 1\n NCCL_ALGO=Tree\nexport NCCL_PROTO=LL\nNCCL_IB_PKEY=3\r\n"
	s := &snapshot{Node: &node.Node{Root: fstest.MapFS{"etc/nccl.conf": {Data: []byte(conf)}}}}
	if got := s.parseNCCLFile("etc/nccl.conf"); len(got) != 1 || got[0].Name != "NCCL_IB_PKEY" || got[0].Value != "3" {
		t.Error(got)
	}
}
