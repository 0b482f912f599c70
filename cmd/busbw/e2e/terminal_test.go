package e2e

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/terminal"
)

// onTerminal runs busbw in dir on a pseudoterminal, and returns its lines, including each state of a progress bar.
func onTerminal(t *testing.T, dir string, columns uint16, args ...string) []string {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	defer master.Close()
	fd := int(master.Fd())
	check(unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	check(unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 50, Col: columns}))
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	check(err)
	screen, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	check(err)
	cmd, _, _ := clitest.Command(t, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, screen, screen
	check(cmd.Start())
	check(screen.Close())
	text, _ := io.ReadAll(master) // ends with EIO when the program exits
	_ = cmd.Wait()                // findings depend on the machine
	return regexp.MustCompile("[\r\n]+").Split(regexp.MustCompile("\x1b\\[[0-9;]*[A-Za-z]").ReplaceAllString(string(text), ""), -1)
}

// nvlinkMatrix returns the output of nvidia-smi topo -m for GPUs on an NVSwitch.
func nvlinkMatrix(gpus int) string {
	head, rows := "", ""
	for i := range gpus {
		head += fmt.Sprint("\tGPU", i)
		rows += fmt.Sprint("GPU", i, strings.Repeat("\tNV6", i), "\t X ", strings.Repeat("\tNV6", gpus-1-i), "\t0-23\n")
	}
	return head + "\tCPU Affinity\n" + rows
}

// A terminal breaks a line that is too long at its edge, inside a word. Only a command may be too long, so that it can be copied.
func TestLinesFitTheTerminal(t *testing.T) {
	if testing.Short() {
		t.Skip("runs every command")
	}
	const columns = 80
	dir := t.TempDir()
	matrix := filepath.Join(dir, "topo.txt")
	clitest.WriteFile(t, matrix, nvlinkMatrix(16))
	for _, command := range []string{
		"run --sizes 8,64K -n 5 --output run.jsonl",
		"run --algo no_such_algorithm",
		"report run.jsonl",
		"import run.jsonl",
		"results --dir .",
		"compare run.jsonl run.jsonl",
		"sweep --env NCCL_ALGO=Tree --launches 2 --aa 0 --sizes 8 -n 5",
		"pairs --local 3x1 --time 2ms --bytes 64K",
		"accept --local 3x1 --time 2ms --bytes 64K --watch 0s --profile hgx-h100-ndr",
		"watch --local 3x1 --bytes 64K --soak 1s",
		"check --all --watch 0s",
		"topo",
		"topo --from " + matrix,
		"selftest --local 3x1 -e 8",
		"version",
		"profile list",
		"plan --profile hgx-h100-ndr --nodes 2,16",
	} {
		lines := onTerminal(t, dir, columns, strings.Fields(command)...)
		if len(lines) < 2 {
			t.Errorf("busbw %s printed nothing", command)
		}
		for _, line := range lines {
			var wrapped bytes.Buffer
			terminal.Terminal{Width: 1}.Wrap(&wrapped, "", "", regexp.MustCompile(`^(next|re-test| +(fix|re-test):)`).ReplaceAllString(line, ""))
			if terminal.Width(line) > columns && strings.Count(wrapped.String(), "\n") > 1 {
				t.Errorf("busbw %s: %s", command, line)
			}
		}
	}
}

// A serial console or the terminal of a CI job has no width. Its messages stay on one line, where scripts can find them.
func TestTerminalWithoutAWidth(t *testing.T) {
	long := strings.Repeat("word ", 40) + "end"
	if lines := onTerminal(t, t.TempDir(), 0, "version", long); !strings.Contains(lines[0], long) {
		t.Errorf("%q", lines)
	}
}
