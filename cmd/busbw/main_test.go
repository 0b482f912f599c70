package main

import (
	"flag"
	"os"
	"testing"

	"busbw/cmd/busbw/clitest"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *samples { // they show the limits
		os.Exit(clitest.Main(m))
	}
	os.Exit(clitest.Main(m, clitest.QuickLimits))
}
