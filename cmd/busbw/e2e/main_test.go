// Package e2e tests whole commands: each test runs the busbw program as a user does.
// Tests that need root or judge speed are skipped with -short. Those that judge speed do not call
// t.Parallel, so they run first and alone.
package e2e

import (
	"os"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// The exit codes that busbw promises.
const (
	exitOK    = 0
	exitFail  = 1
	exitUsage = 2
	exitFound = 3
)

// smallGPUs saves time, because each run first copies a quarter of every GPU's memory to measure its limit.
const smallGPUs = "FAKECUDA_MEM=32"

func TestMain(m *testing.M) { os.Exit(clitest.Main(m, clitest.QuickLimits)) }
