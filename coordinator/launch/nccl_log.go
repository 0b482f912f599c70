package launch

import (
	"fmt"
	"io"
	"strings"
	"sync"

	"busbw/reports/base/textfmt"
)

// NCCL's variables for the levels of its log.
const (
	DebugLevelName  = "NCCL_DEBUG"
	DebugLevelsName = "NCCL_DEBUG_LEVELS" // adds single levels; since NCCL 2.32
)

// NCCLLog says what a runner does with NCCL's log.
type NCCLLog struct {
	// Level and Levels are the values of NCCL_DEBUG and NCCL_DEBUG_LEVELS for which the coordinator prints the log, unless
	// NCCL_DEBUG_FILE gets it. They are those of the command's own environment, never a node's.
	Level  string `json:"level,omitempty"`
	Levels string `json:"levels,omitempty"`
	// IsBounded limits the size of NCCL_DEBUG_FILE, for a command that may run for days.
	IsBounded bool `json:"bounded,omitempty"`
	// IgnoresFile keeps a runner from writing to its NCCL_DEBUG_FILE, which may be among the logs that the command has read.
	IgnoresFile bool `json:"ignores_file,omitempty"`
}

// A logPrinter prints the lines of EventLog. It queues them, because a pager must not hold up the nodes' heartbeats.
type logPrinter struct {
	to io.Writer

	mu       sync.Mutex
	queue    []string
	printing sync.WaitGroup
}

// add queues whole lines. A nil logPrinter drops them.
func (p *logPrinter) add(text string) {
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = append(p.queue, text)
	if len(p.queue) == 1 {
		p.printing.Go(func() { p.print(text) })
	}
}

// print prints the head of the queue, which is text, and then all that follows.
func (p *logPrinter) print(text string) {
	for more := true; more; text, more = p.next() {
		for line := range strings.Lines(text) { // one write for each, so that no row of a table lands inside a line
			fmt.Fprintln(p.to, textfmt.Printable(strings.TrimSuffix(line, "\n")))
		}
	}
}

func (p *logPrinter) next() (text string, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.queue = p.queue[1:]
	if len(p.queue) == 0 {
		return "", false
	}
	return p.queue[0], true
}
