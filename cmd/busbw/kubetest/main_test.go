package kubetest

import (
	"flag"
	"testing"

	"busbw/reports/testkit/hosttest"
)

func TestMain(m *testing.M) {
	if flag.Parse(); *program != "" { // the other tests run a fake of busbw, or are confined by kubelets.sh
		hosttest.Isolate(m, hosttest.Machine)
	}
	m.Run()
}
