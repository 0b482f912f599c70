package terminal

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

const barWidth = 20 // columns

// Bar shows the steps that are done and the elapsed time, in one line of a terminal. It predicts no end, because steps differ
// in length. Its clock ticks until Clear is called. A nil Bar shows nothing.
type Bar struct {
	w     io.Writer
	began time.Time

	mu          sync.Mutex
	what        string
	done, steps int
	drawn       int // columns on the screen
	cleared     bool
	clock       *time.Timer
}

// NewBar returns a progress bar, or nil if w is not a terminal. steps is 0 if their number is not yet known.
func NewBar(w io.Writer, steps int, what string) *Bar {
	if !IsTerminal(w) {
		return nil
	}
	return startBar(w, steps, what)
}

func startBar(w io.Writer, steps int, what string) *Bar {
	b := &Bar{w: w, began: time.Now(), what: what, steps: steps}
	b.mu.Lock()
	defer b.mu.Unlock()
	if m, ok := w.(*messages); ok {
		b.w = m.file
		m.bar.Swap(b).Clear() // there is one line for bars
	}
	b.clock = time.AfterFunc(time.Second, b.tick)
	return b
}

// Step advances the bar by one step.
func (b *Bar) Step() { b.update(func() { b.done++ }) }

// Set moves the bar to a step.
func (b *Bar) Set(step int) { b.update(func() { b.done = step }) }

// Expect changes the number of steps.
func (b *Bar) Expect(steps int) { b.update(func() { b.steps = steps }) }

// Describe sets the description of the current activity.
func (b *Bar) Describe(what string) { b.update(func() { b.what = what }) }

// Clear erases the bar until its next change, to make room for other text.
func (b *Bar) Clear() {
	if b != nil {
		b.whileErased(func() {
			b.cleared = true
			b.clock.Stop()
		})
	}
}

// whileErased erases the bar, and keeps it from being drawn during do.
func (b *Bar) whileErased(do func()) {
	if b != nil {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.replaceLine("")
	}
	do()
}

func (b *Bar) update(change func()) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	change()
	b.cleared = false
	b.draw()
}

func (b *Bar) tick() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.cleared {
		b.draw()
	}
}

// draw draws the bar, and schedules the next tick. The last column stays free, because some terminals wrap there.
func (b *Bar) draw() {
	const minDescription = 10 // columns
	elapsed, room := time.Since(b.began), For(b.w).Width-1
	state := " " + elapsed.Truncate(time.Second).String()
	if steps := max(b.steps, b.done); steps > 0 {
		state = fmt.Sprintf(" %d/%d%s", b.done, steps, state)
		bar := fmt.Sprintf(" [%-*s]", barWidth, strings.Repeat("=", barWidth*b.done/steps))
		if minDescription+len(bar+state) <= room {
			state = bar + state
		}
	}
	b.replaceLine(Shorten(b.what, room-len(state)) + state)
	b.clock.Reset(time.Second - elapsed%time.Second)
}

// replaceLine erases with spaces, which also works on a dumb terminal.
func (b *Bar) replaceLine(line string) {
	erase := ""
	if b.drawn > 0 {
		erase = "\r" + strings.Repeat(" ", b.drawn) + "\r"
	}
	fmt.Fprint(b.w, erase+line)
	b.drawn = Width(line)
}
