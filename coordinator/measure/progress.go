package measure

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// progress prints the header and the progress of a run.
type progress struct {
	errs             io.Writer
	live             func(record.Result) // prints a result; nil: only failures are printed
	table            Table               // may be nil
	bar              *terminal.Bar
	launch, launches int
	done, cases      int       // in this launch
	lastLine         time.Time // when the last progress line was printed

	count   string   // in a series: "4 nodes, "
	printed []string // the header of its previous count, which is not repeated
}

// maxListedNodes is the number of nodes that a line of the header lists.
const maxListedNodes = 8

// nodeLines returns a header line for the nodes with each number of ranks.
func nodeLines(nodes []launch.Node) (lines []string) {
	byRanks := map[int][]string{}
	for _, n := range nodes {
		byRanks[n.Ranks] = append(byRanks[n.Ranks], fmt.Sprintf("%s (%s)", n.Host, n.Addr))
	}
	for _, ranks := range slices.Sorted(maps.Keys(byRanks)) {
		names := byRanks[ranks]
		lines = append(lines, fmt.Sprintf("%s, %s per node: %s",
			textfmt.Count(len(names), "node"), textfmt.Count(ranks, "rank"), textfmt.List(names, maxListedNodes)))
	}
	return lines
}

// startCount names the hosts of the next count of a series.
func (s *progress) startCount(nodes []launch.Node, index, counts int) {
	s.bar.Clear()
	s.count = textfmt.Count(len(nodes), "node") + ", "
	terminal.Notice(s.errs, fmt.Sprintf("node count %d of %d: %s", index+1, counts, textfmt.HostlistArgument(launch.Hosts(nodes))))
}

// start resets the progress for a launch. Before the first launch it prints the header.
func (s *progress) start(nodes []launch.Node, facts []string, launch, cases int) {
	s.bar.Clear()
	if launch == 0 {
		header := append(nodeLines(nodes), facts...)
		for _, line := range header {
			if !slices.Contains(s.printed, line) {
				terminal.Notice(s.errs, line)
			}
		}
		if s.count != "" {
			s.printed = header
		}
	}
	s.cases, s.done, s.launch, s.lastLine = cases, 0, launch, time.Now()
	s.bar = terminal.NewBar(s.errs, cases, s.count+"measuring")
	if s.launches > 1 {
		s.bar.Describe(fmt.Sprintf("%slaunch %d of %d", s.count, launch+1, s.launches))
	}
}

// row reports a finished case. Validation failures and errors are printed at once, in any format.
func (s *progress) row(r record.Result) {
	s.bar.Clear()
	s.print(r)
	if trouble := conclusion.Trouble(&r); trouble != "" && s.live == nil && r.CopyOf == "" {
		terminal.Notice(s.errs, trouble)
	}
	s.advance()
}

// print passes a result to the outputs that show each at once.
func (s *progress) print(r record.Result) {
	if s.live != nil && r.CopyOf == "" {
		s.live(r)
	}
	if s.table != nil {
		s.table.Add(r)
	}
}

// advance counts a case as done.
func (s *progress) advance() {
	s.done++
	if s.bar != nil {
		s.bar.Step()
		return
	}
	// Live rows already show the progress.
	if s.live == nil && s.table == nil && time.Since(s.lastLine) > 10*time.Second {
		s.lastLine = time.Now()
		fmt.Fprintf(s.errs, "%slaunch %d: %d of %s measured\n", s.count, s.launch+1, s.done, textfmt.Count(s.cases, "case"))
	}
}

// statusInterval is the time between two progress lines in a log file.
const statusInterval = 20 * time.Second

// status shows the progress of a long stage: a bar on a terminal, and otherwise a line now and then.
type status struct {
	errs            io.Writer
	what            string
	bar             *terminal.Bar // nil if errs is not a terminal
	done, expected  int
	began, lastLine time.Time
}

func newStatus(errs io.Writer, what string) *status {
	now := time.Now()
	return &status{errs: errs, what: what, bar: terminal.NewBar(errs, 0, what), began: now, lastLine: now}
}

// Expect sets the total number of measurements.
func (s *status) Expect(steps int) {
	s.expected = steps
	s.bar.Expect(steps)
}

// Step counts a measurement as done.
func (s *status) Step() {
	s.done++
	s.bar.Step()
	if s.bar != nil || time.Since(s.lastLine) < statusInterval {
		return
	}
	s.lastLine = time.Now()
	fmt.Fprintf(s.errs, "%s: %d of %s after %s\n",
		s.what, s.done, textfmt.Count(max(s.done, s.expected), "measurement"), time.Since(s.began).Round(time.Second))
}

// Clear erases the bar.
func (s *status) Clear() { s.bar.Clear() }

// timeStatus is like status, for a stage of a given length.
type timeStatus struct {
	*status
	length time.Duration
}

func newTimeStatus(errs io.Writer, what string, length time.Duration) timeStatus {
	s := timeStatus{newStatus(errs, what), length}
	s.Expect(max(1, int(length.Seconds())))
	s.bar.Describe(what + ", seconds under load")
	return s
}

// Show reports the time under load so far. A log gets at most 30 lines.
func (s timeStatus) Show(done time.Duration) {
	s.bar.Set(min(s.expected, int(done.Seconds())))
	if s.bar == nil && time.Since(s.lastLine) >= max(statusInterval, s.length/30) {
		s.lastLine = time.Now()
		fmt.Fprintf(s.errs, "%s: %s of %s under load\n", s.what, done.Truncate(time.Second), s.length)
	}
}
