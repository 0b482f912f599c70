package main

import (
	"reflect"
	"testing"
	"time"

	"busbw/coordinator/accept"
)

func TestSuggestedCommandsKeepFlags(t *testing.T) {
	cmd := acceptCommand()
	err := cmd.Flags().Parse([]string{"--profile", "./my nodes.yaml", "--leaves", "leaves.txt", "-b", "2M", "--soak", "1h", "--time", "1s",
		"--expect", "n[1-9]", "--nodes", "9", "--output", "x", "--format", "json", "--join", "a", "--exclude", "b", "--switch-counters"})
	if err != nil {
		t.Fatal(err)
	}
	const shared = "--profile './my nodes.yaml' --leaves leaves.txt --bytes 2M"
	want := accept.Invocation{JoinFlags: "--join a", ScopeFlags: "--expect 'n[1-9]' --nodes 9", TestTime: time.Second,
		Flags: map[string]string{"pairs": shared, "accept": shared + " --switch-counters=true"}}
	if got := invocation(cmd, "--join a"); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
