package runner

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"busbw/coordinator/launch"
)

func logLines(t *testing.T, name string) []string {
	text, err := os.ReadFile(name)
	must(t, err)
	return strings.Split(strings.TrimSpace(string(text)), "\n")[1:]
}

func TestLogFileKeepsTheLaunchesOfOneCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	for i, c := range []struct{ command, want string }{{"a", "[0]"}, {"a", "[0 1]"}, {"ab", "[2]"}, {"a", "[3]"}} {
		l, err := openLogFile("log", &launch.Spec{Coordinator: c.command})
		must(t, err)
		l.write(fmt.Sprintln(i))
		must(t, l.file.Close())
		expectPrinted(t, fmt.Sprint("launch ", i), c.want, logLines(t, "log"))
	}
}

func TestLogFileOfAWatchIsBounded(t *testing.T) {
	t.Chdir(t.TempDir())
	for isBounded, want := range map[bool]string{false: fmt.Sprint(os.Getpid(), 0), true: fmt.Sprint(os.Getppid(), 64<<20)} {
		l, err := openLogFile("%p", &launch.Spec{Log: launch.NCCLLog{IsBounded: isBounded}})
		must(t, err)
		defer l.file.Close()
		expectWhole(t, "name and bound", fmt.Sprint(l.file.Name(), " ", l.maxBytes), want)
	}
	spec := &launch.Spec{Coordinator: "a"}
	for i := range 300 {
		l, err := openLogFile("log", spec)
		must(t, err)
		l.maxBytes = 1000
		l.write(fmt.Sprintf("%09d\n", i))
		info, err := l.file.Stat()
		must(t, err)
		must(t, l.file.Close())
		lines := logLines(t, "log")
		kept := min(i+1, 40)
		if info.Size() > l.maxBytes || len(lines) < kept || lines[len(lines)-kept] != fmt.Sprintf("%09d", i+1-kept) {
			t.Fatalf("after line %d, %d bytes: %q", i, info.Size(), lines)
		}
	}
}

func TestPlaceholdersOfTheUsersLog(t *testing.T) {
	name, _ := os.Hostname()
	expectWhole(t, "name", logFileName("%h.%p.%%p", 7), strings.Split(name, ".")[0]+".7.%p")
}

// A worker may have inherited the variables with which a job was logged.
func TestWorkloadLeavesTheJobsLogAlone(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv(debugFileName, "job.log")
	must(t, os.WriteFile("job.log", []byte("first\nsecond\n"), 0o600))
	_, err := openUsersLog(&launch.Spec{Log: launch.NCCLLog{IgnoresFile: true}}, nil)
	must(t, err)
	expectPrinted(t, "the job's log", "[second]", logLines(t, "job.log"))
}
