package runner

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/worker/nccl"
)

const (
	ncclInfoPrefix = "h:1:2 [0] NCCL INFO "
	ncclWarnPrefix = "h:1:2 [0] init.cc:1 NCCL WARN "
)

// setNCCLLogEnv sets the user's variables. All that opening the log changes are restored after the test.
func setNCCLLogEnv(t *testing.T, level, subsystems, file string) {
	t.Setenv("NCCL_DEBUG", level)
	t.Setenv("NCCL_DEBUG_LEVELS", "")
	t.Setenv("NCCL_DEBUG_SUBSYS", subsystems)
	t.Setenv("NCCL_DEBUG_FILE", file)
}

// memoryNCCLLog gives l a file. write appends to it through another descriptor, as the library does.
func memoryNCCLLog(t *testing.T, l *ncclLog) (write func(string)) {
	var err error
	l.file, l.path, err = newLogFile()
	must(t, err)
	library, err := os.Create(l.path)
	must(t, err)
	t.Cleanup(func() { _, _ = library.Close(), l.file.Close() })
	return func(text string) {
		_, err := library.WriteString(text)
		must(t, err)
	}
}

func TestVariablesForTheLogOfNCCL(t *testing.T) {
	for _, c := range []struct{ rule, level, file, want string }{
		{"a trace into a file", "trace", os.DevNull, "TRACE INIT,ENV,NET,TUNING,COLL"},
		{"a trace that nobody reads", "TRACE", "", "INFO INIT,ENV,NET,TUNING"},
		{"warnings have no subsystem", "WARN", os.DevNull, "INFO INIT,ENV,NET,TUNING"},
		{"no log", "none", os.DevNull, "INFO INIT,ENV,NET,TUNING"},
	} {
		setNCCLLogEnv(t, c.level, "COLL", c.file)
		var l ncclLog
		must(t, l.open(&launch.Spec{}, nil))
		expectPrinted(t, c.rule, c.want, os.Getenv("NCCL_DEBUG"), os.Getenv("NCCL_DEBUG_SUBSYS"))
		path, stopped := l.path, false
		must(t, l.open(&launch.Spec{}, nil))
		expectPrinted(t, "one log", path, os.Getenv("NCCL_DEBUG_FILE"))
		l.stopCopies = []func(){func() { stopped = true }}
		must(t, l.file.Truncate(5))
		l.close()
		expectPrinted(t, "closed", "true 0", stopped, l.size(), os.Getenv("NCCL_DEBUG_FILE"))
	}
}

// Variables apply to the process, the network to a communicator, and the algorithm to a case.
func TestPartsOfTheLogThatCount(t *testing.T) {
	var l ncclLog
	expectPrinted(t, "no log", "0 1", l.size(), len(l.effectiveSettings()))
	write := memoryNCCLLog(t, &l)
	expect := func(rule, want string) {
		e := l.effectiveSettings()
		got := []string{e["NCCL_ALGO"], e["NCCL_PROTO"], e["nccl network"], e["nccl algorithm"], e["NCCL_CONF_FILE"] + e["nccl log"]}
		expectWhole(t, rule, strings.Join(got, "|"), want)
	}
	write(ncclInfoPrefix + "NCCL_ALGO set by environment to Tree\n" + ncclInfoPrefix + "NCCL_CONF_FILE set by environment to /dev/null\n")
	must(t, l.markJoin())
	write(ncclInfoPrefix + "Using network IB\n")
	must(t, l.markCase())
	write(ncclInfoPrefix + "AllReduce: 8 Bytes -> Algo TREE proto LL channel{Lo..Hi}={0..1}\n")
	expect("the first case", "Tree||IB|Tree|")
	must(t, l.markCase())
	expect("the next case", "Tree||IB||")
	must(t, l.markJoin())
	write(ncclInfoPrefix + "NCCL_PROTO set by environment to LL\n")
	expect("the next communicator", "Tree|LL|||")
}

func TestFourMiBOfACommunicatorAreRead(t *testing.T) {
	const line = "\n" + ncclInfoPrefix + "Using network IB"
	for size, want := range map[int]string{4 << 20: "IB false", 4<<20 + 1: "I true"} {
		l := ncclLog{joined: 1000, began: 4 << 20}
		memoryNCCLLog(t, &l)
		_, err := l.file.WriteAt([]byte(line), int64(1000+size-len(line)))
		must(t, err)
		e := l.effectiveSettings()
		expectPrinted(t, fmt.Sprint(size, " bytes"), want, e["nccl network"], e["nccl log"] != "")
	}
}

func TestWarningsThatExplainAFailure(t *testing.T) {
	const one, two = ncclWarnPrefix + "W1\n", ncclWarnPrefix + "W2\n"
	for _, c := range []struct {
		rule          string
		joined, began int
		after         int // bytes
		known, want   string
	}{
		{"all", 0, 0, 0, "", "[W1 W2]"},
		{"since the join", len(one), 0, 0, "", "[W2]"},
		{"since the case", 0, len(one), 0, "", "[W2]"},
		{"in the last 64 KiB", 0, 0, 65536 - len(two), "", "[W2]"},
		{"not in the error", 0, 0, 0, "failed: W2", "[W1]"},
		{"none", 0, 0, 0, "W1 W2", "[]"},
	} {
		l := ncclLog{joined: int64(c.joined), began: int64(c.began)}
		memoryNCCLLog(t, &l)(one + two + strings.Repeat(" ", c.after))
		got := l.recentWarnings(c.known)
		expectPrinted(t, c.rule, c.want, regexp.MustCompile(`W\d`).FindAllString(got, -1))
		expectWhole(t, c.rule, got == "", c.want == "[]")
	}
}

func TestLibraryIsNamedIfTheUserChoseIt(t *testing.T) {
	for chosen, want := range map[string]string{"": "2.27.3", "/opt": "2.27.3 /opt/libnccl.so.2"} {
		r := &runner{spec: launch.Spec{NCCL: map[string]string{settings.LibraryName: chosen}}}
		r.nccl.library = nccl.Library{Name: "/opt/libnccl.so.2", Version: 22703}
		e := r.ncclEffective()
		expectPrinted(t, "library "+chosen, want, e["nccl version"][:6], e["nccl library"])
	}
}

func TestInterfacesOfNCCLSockets(t *testing.T) {
	root := fstest.MapFS{"sys/class/net/eno1/speed": {Data: []byte("1000\n")}, "sys/class/net/ens2/speed": {Data: []byte("25000\n")}}
	var l ncclLog
	write := memoryNCCLLog(t, &l)
	write(ncclInfoPrefix + "NET/Socket : Using [0]eno1:192.0.2.1<0> [1]ens2:fe80::1%ens2<0> [2]virbr0:192.0.2.65<0>\n")
	l.joined = l.size() // later communicators do not repeat the list
	for channels, want := range map[string]launch.Interfaces{
		"NET/Socket/1 × 2, NET/Socket/1/Shared × 2": {Names: "ens2", LineGBps: 3.125},
		"NET/Socket/0 × 2, NET/Socket/1 × 2":        {Names: "eno1,ens2", LineGBps: 3.25},
		"NET/Socket/0 × 2, NET/Socket/2 × 2":        {},
		"NET/Socket/0 × 2, NET/Socket/3 × 2":        {},
		"NET/IB/0 × 2":                              {},
	} {
		expectKnown(t, channels, l.socketInterfaces(root, map[string]string{"nccl channels": channels}), want)
	}
}
