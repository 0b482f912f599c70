package runner

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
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

func TestNeededSubsystemsStayOn(t *testing.T) {
	for asked, want := range map[string]string{
		"": "INIT,ENV,NET,TUNING", "all": "INIT,ENV,NET,TUNING,ALL", "coll,,net,p2p": "INIT,ENV,NET,TUNING,COLL,P2P",
		"^all": "INIT,ENV,NET,TUNING", "^INIT,NET": "ALL", "^COLL,ENV,P2P": "^COLL,P2P",
	} {
		expectWhole(t, asked, withNeededSubsystems(asked), want)
	}
}

func TestPlaceholdersOfTheUsersLog(t *testing.T) {
	t.Chdir(t.TempDir())
	c, err := openLogCopy("INFO", "%h.%p.%%p")
	must(t, err)
	defer c.file.Close()
	name, _ := os.Hostname()
	expectWhole(t, "name", c.file.Name(), fmt.Sprintf("%s.%d.%%p", strings.Split(name, ".")[0], os.Getpid()))
}

// A runner may be killed at any time, so each use of the log copies its complete lines.
func TestUsersLogIsKeptCurrent(t *testing.T) {
	setNCCLLogEnv(t, "", "", "")
	var l ncclLog
	var err error
	l.copy, err = openLogCopy("INFO", filepath.Join(t.TempDir(), "log"))
	must(t, err)
	write := memoryNCCLLog(t, &l)
	for _, c := range []struct {
		rule, text string
		use        func()
		want       int
	}{
		{"half a line waits", "\nab", func() { _ = l.markCase() }, 1},
		{"its end", "c\n", func() { l.effectiveSettings() }, 5},
		{"a failure", "d\n", func() { l.recentWarnings("") }, 7},
		{"more than one read", strings.Repeat("123456789\n", 10_000), l.close, 100_007},
	} {
		write(c.text)
		c.use()
		got, _ := os.ReadFile(l.copy.file.Name())
		expectWhole(t, c.rule, len(got), c.want)
	}
}
