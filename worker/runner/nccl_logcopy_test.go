package runner

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// Whatever the user asks of NCCL's log, busbw reads NCCL's choices, and the user's file gets the level that was asked for.
func TestUsersNCCLLog(t *testing.T) {
	const (
		choice  = "h:1:2 [0] NCCL INFO AllReduce: 8 Bytes -> Algo TREE proto LL channel{Lo..Hi}={0..1}\n"
		warning = "h:1:2 [0] init.cc:1 NCCL WARN no route\n"
	)
	for _, c := range []struct{ level, subsystems, file, wantSubsystems, want string }{
		{"WARN", "", "", neededSubsystems, ""},
		{"VERSION", "GRAPH", "nccl.%p", neededSubsystems, ""},
		{"warn", "", "nccl.%p", neededSubsystems, warning},
		{"INFO", "graph,init", "nccl.%p", neededSubsystems + ",GRAPH", choice + warning},
		{"INFO", "^TUNING,COLL", "nccl.%p", "^COLL", choice + warning},
		{"INFO", "", "missing/nccl", neededSubsystems, ""},
	} {
		t.Chdir(t.TempDir())
		for name, value := range map[string]string{debugLevelName: c.level, debugSubsysName: c.subsystems, debugFileName: c.file,
			"NCCL_CONF_FILE": os.DevNull} {
			t.Setenv(name, value)
		}
		var l ncclLog
		if err := l.open(); err != nil {
			t.Fatal(err)
		}
		if os.Getenv(debugLevelName) != "INFO" || os.Getenv(debugSubsysName) != c.wantSubsystems {
			t.Errorf("%+v: NCCL gets level %q of %q", c, os.Getenv(debugLevelName), os.Getenv(debugSubsysName))
		}
		if err := os.WriteFile(os.Getenv(debugFileName), []byte(choice+warning), 0o600); err != nil { // as the library does
			t.Fatal(err)
		}
		e := l.effectiveSettings()
		if e["nccl algorithm"] != "Tree" || e["nccl warnings"] != "no route" || (e["nccl log"] != "") != (filepath.Dir(c.file) != ".") {
			t.Errorf("%+v: %q", c, e)
		}
		l.close()
		if got, _ := os.ReadFile(fmt.Sprint("nccl.", os.Getpid())); string(got) != c.want {
			t.Errorf("%+v: the user's file has %q", c, got)
		}
	}
}

func TestLongLogIsNoted(t *testing.T) {
	file, _, err := newLogFile()
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	l := ncclLog{file: file}
	for size, want := range map[int64]string{maxLogBytes: "", maxLogBytes + 1: partlyRead} {
		if err := file.Truncate(size); err != nil {
			t.Fatal(err)
		}
		if got := l.effectiveSettings()["nccl log"]; got != want {
			t.Errorf("%d bytes: %q, expected %q", size, got, want)
		}
	}
}
