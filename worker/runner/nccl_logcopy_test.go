package runner

import (
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/launch"
)

// Whatever the user asks of NCCL's log, busbw reads NCCL's choices, and the user gets the level that was asked for.
func TestUsersNCCLLog(t *testing.T) {
	const (
		version = "NCCL version 2.32.3+cuda13.0\n"
		info    = ncclInfoPrefix + version + ncclInfoPrefix + "AllReduce: 8 Bytes -> Algo TREE proto LL channel{Lo..Hi}={0..1}\n\n"
		warning = ncclWarnPrefix + "no route\nto it\n"
		notice  = "h:1:2 [0] net.cc:1 NCCL ATTN a fallback\n"
		all     = info + warning + notice
	)
	for _, c := range []struct {
		own                     launch.NCCLLog
		level, subsystems, file string
		wantSubsystems          string
		printed, saved          string
	}{
		{level: "INFO", subsystems: "GRAPH"}, // a node has set it
		{own: launch.NCCLLog{Level: "loud"}, level: "loud"},
		{own: launch.NCCLLog{Level: "VERSION"}, level: "VERSION", file: "nccl.%p", printed: version},
		{own: launch.NCCLLog{Level: "warn"}, level: "warn", printed: version + warning},
		{own: launch.NCCLLog{Level: "WARN", Levels: "bad,attn"}, level: "WARN", file: "/dev/stdout", printed: version + warning + notice},
		{own: launch.NCCLLog{Level: "INFO"}, level: "INFO", wantSubsystems: ",BOOTSTRAP", printed: all},
		{own: launch.NCCLLog{Level: "WARN"}, level: "WARN", file: "missing/nccl", printed: version + warning},
		{own: launch.NCCLLog{Level: "WARN"}, level: "WARN", file: "nccl.%p", saved: version + warning},
		{subsystems: "graph,init", file: "nccl.%p", wantSubsystems: ",GRAPH", saved: all},
	} {
		t.Chdir(t.TempDir())
		setNCCLLogEnv(t, c.level, c.subsystems, c.file)
		var l ncclLog
		var printed strings.Builder
		must(t, l.open(&launch.Spec{Log: c.own}, func(lines string) { printed.WriteString(lines) }))
		l.showUser(l.file)
		expectPrinted(t, fmt.Sprintf("%+v: NCCL's variables", c), "INFO WARN "+neededSubsystems+c.wantSubsystems,
			os.Getenv(debugLevelName), os.Getenv(debugLevelsName), os.Getenv(debugSubsysName))
		must(t, os.WriteFile(os.Getenv(debugFileName), []byte(all), 0o600)) // as the library does
		e := l.effectiveSettings()
		if e["nccl algorithm"] != "Tree" || e["nccl warnings"] != "no route" || (e["nccl log"] != "") != (c.file == "missing/nccl") {
			t.Errorf("%+v: %q", c, e)
		}
		l.close()
		text, _ := os.ReadFile(fmt.Sprint("nccl.", os.Getpid()))
		if _, saved, _ := strings.Cut(string(text), "\n"); saved != c.saved || printed.String() != c.printed {
			t.Errorf("%+v: saved %q, printed %q", c, saved, &printed)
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

func TestLogIsFollowedUntilStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l ncclLog
		write := memoryNCCLLog(t, &l)
		var copied atomic.Int64
		stop := (&logCopy{from: l.file, to: func(lines string) { copied.Add(int64(len(lines))) }}).follow()
		tick := func() { time.Sleep(followInterval + time.Millisecond) }
		for _, c := range []struct {
			rule, text string
			wait       func()
			want       int64
		}{
			{"half a line waits", "\nab", tick, 1},
			{"its end", "c\n", tick, 5},
			{"more than one read", strings.Repeat("123456789\n", 10_000), stop, 100_005},
		} {
			write(c.text)
			c.wait()
			expectWhole(t, c.rule, copied.Load(), c.want)
		}
	})
}
