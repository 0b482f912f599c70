package node

import (
	"testing"

	"busbw/reports/testkit/hosttest"
)

func TestMain(m *testing.M) {
	hosttest.Isolate(m, hosttest.Machine)
	m.Run()
}
