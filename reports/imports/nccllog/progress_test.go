package nccllog

import "testing"

func TestResultsClearOnlyTheirOwnAttempt(t *testing.T) {
	l := logOf("1W a|row|1W b|ncclSystemError: System call failed|1W c|row|1W d")
	for line, want := range map[int]bool{0: false, 1: true, 3: false, 4: false, 5: true, 7: false} {
		if l.RanAfter(line) != want {
			t.Errorf("RanAfter(%d) is %t", line, !want)
		}
	}
}

func TestInitializationClearsOnlyItsOwnProcess(t *testing.T) {
	const start, ready = "1I Bootstrap: Using eth0:10.0.0.1<0>", "1I comm 0x1 - Init COMPLETE"
	l := logOf(start + "|1W a|" + start + "|1W b|" + ready + "|1W c")
	for line, want := range map[int]bool{2: false, 4: true, 6: false} {
		if l.InitializedAfter("gpu01:1", line) != want || l.InitializedAfter("gpu01:2", line) {
			t.Errorf("line %d: expected %t for process 1, and false for process 2", line, want)
		}
	}
}

func TestAJobAfterTheLastResult(t *testing.T) {
	const rank, other = "1I Bootstrap: Using eth0:10.0.0.1<0>", "2I Bootstrap: Using eth0:10.0.0.1<0>"
	for lines, want := range map[string]bool{
		other:                 false,
		other + "|row":        false,
		"row|" + other:        true,
		"row|" + rank:         false, // its output came late
		rank + "|row|" + rank: true,  // another process with the same id
	} {
		if logOf(lines).HasLaterJob(func(process string) bool { return process == "gpu01:1" }) != want {
			t.Errorf("%s: expected %t", lines, want)
		}
	}
}
