package main

import (
	"flag"
	"os"
	"reflect"
	"regexp"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/testkit/hosttest"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if *samples { // they show the limits
		os.Exit(clitest.Main(m))
	}
	os.Exit(clitest.Main(m, clitest.QuickLimits))
}

func TestIsolationClearsEverySetting(t *testing.T) {
	cleared := regexp.MustCompile(hosttest.Variables)
	for field := range reflect.TypeFor[config]().Fields() {
		if name := envName(field.Tag.Get("yaml")); !cleared.MatchString(name) {
			t.Errorf("add %s to hosttest.Variables", name)
		}
	}
}
