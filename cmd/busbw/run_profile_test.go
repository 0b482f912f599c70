package main

import (
	"io"
	"strings"
	"testing"
)

func TestFlagsWinOverTheProfile(t *testing.T) {
	for flags, fixed := range map[string]string{
		"": "", "-b 1M -n 5": "", "--op reduce": "ops", "--scope cross": "scopes", "-e 1G": "sizes", "--sizes 8": "sizes",
		"--local 2x2": "ranks", "-g 4": "ranks memory", "--engine native": "engine", "--algo ring": "engine",
		"--memory host": "engine memory", "--memory gpu": "memory", "--min 5": "all", "--profile= --network 8x400": "all",
	} {
		f := &runFlags{caseFlags: newCaseFlags()}
		fl := f.newCommand().Flags()
		if err := fl.Parse(strings.Fields("--profile auto " + flags)); err != nil {
			t.Fatal(err)
		}
		if err := f.resolve(fl, io.Discard); err != nil {
			t.Fatal(err)
		}
		free := f.freedom(fl)
		if (free == nil) != (fixed == "all") {
			t.Errorf("%q: %+v", flags, free)
		}
		if free == nil {
			continue
		}
		for what, isFree := range map[string]bool{"engine": free.OnNCCL != nil, "ops": free.Ops, "scopes": free.Scopes,
			"sizes": free.Sizes, "ranks": free.Ranks, "memory": free.Memory} {
			if isFree == strings.Contains(fixed, what) {
				t.Errorf("%q: the profile may choose the %s: %t", flags, what, isFree)
			}
		}
	}
}
