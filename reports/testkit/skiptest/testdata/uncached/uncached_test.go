package uncached

import (
	"testing"

	"busbw/reports/testkit/skiptest"
)

func TestMain(m *testing.M) {
	skiptest.NeverCache()
	m.Run()
}

func TestNothing(*testing.T) {}
