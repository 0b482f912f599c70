package verdict

import (
	"testing"

	"busbw/reports/testkit/hosttest"
)

func TestMain(m *testing.M) {
	hosttest.Isolate(m, hosttest.Settings)
	m.Run()
}
