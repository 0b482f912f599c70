package collectives

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
)

// Case is one collective to run: an operation, a size and a schedule. All members of a team must compile equal
// cases.
type Case struct {
	Op    schedule.Op
	Dtype reduce.Dtype
	Redop reduce.Op
	Root  int
	// Count is the size S in elements. See schedule.Where for the buffer sizes.
	Count    int64
	InPlace  bool
	Schedule schedule.Schedule
}

// place returns where a rank stores a chunk. See schedule.Place.
func (c *Case) place(rank, chunk int) (in, out schedule.Span) {
	return schedule.Place(c.Op, c.Schedule.Shape(), rank, c.Root, chunk, c.Count, c.Dtype.Size())
}

// fitsEager reports whether every chunk fits into an eager slot.
func (c *Case) fitsEager() bool {
	s := c.Schedule.Shape()
	for chunk := range s.Chunks() {
		if _, n := s.Span(c.Op, chunk, c.Count, c.Dtype.Size()); n*int64(c.Dtype.Size()) > eagerBytes {
			return false
		}
	}
	return true
}

// validate checks the case for a team of n ranks.
func (c *Case) validate(n int) error {
	if c.Schedule == nil {
		return errors.New("no schedule")
	}
	s := c.Schedule.Shape()
	switch {
	case s.Ranks != n:
		return fmt.Errorf("the schedule is for %d ranks, the team has %d", s.Ranks, n)
	case s.Blocks < 1 || s.Pieces < 1 || s.Chunks() > math.MaxInt32:
		return fmt.Errorf("invalid schedule: %d blocks of %d pieces", s.Blocks, s.Pieces)
	case c.Root < 0 || c.Root >= n:
		return fmt.Errorf("root %d is not one of %d ranks", c.Root, n)
	case c.Count < 0 || c.Count > math.MaxInt64/64/int64(c.Dtype.Size()):
		return fmt.Errorf("%d elements are out of range", c.Count)
	case c.Op.Blocked() && c.Count%int64(n) != 0:
		return fmt.Errorf("%d elements do not divide into %d blocks", c.Count, n)
	}
	for rank := range n {
		if s := c.Schedule.Len(rank); s < 0 || s >= allStepsDone {
			return fmt.Errorf("rank %d has %d steps", rank, s)
		}
	}
	return nil
}

// Buffers are the memory of one run of a program. In is only read, unless the case is in place. All three may
// change from run to run.
type Buffers struct {
	In, Out, Work []byte
}

// opcode is the kind of an instruction.
type opcode uint8

const (
	opTask         opcode = iota // combine or copy in memory
	opAwaitSteps                 // wait until the local rank has done want steps of this run
	opAwaitEager                 // wait until the local rank has written the eager slot
	opSendEager                  // copy a chunk into the eager slot
	opLinkSend                   // post a chunk to peer
	opLinkWaitSent               // wait until all sends to peer but the last n are complete
	opLinkRecv                   // receive a chunk from peer
	opLinkReduce                 // receive a chunk from peer and combine it with operand a
)

// bufferRef is a byte offset in a buffer of a local rank. If where is inEagerSlot, off is a slot number.
type bufferRef struct {
	off   int64
	local int32
	where schedule.Where
}

const inEagerSlot = schedule.Work + 1

// task is one pass over memory that reads every source once and writes every destination once. Ranks that wait for
// its owner may execute some of its blocks.
type task struct {
	p      *Program
	src    int32 // sources are p.refs[src:dst], in rank order
	dst    int32 // destinations are p.refs[dst:end]
	end    int32
	size   int64 // bytes per operand
	block  int64 // bytes per block; 0 if the task is not shared
	stream bool  // use non-temporal stores, because the destinations are not read soon
	finish bool  // the result is final, so avg divides it
	// segments above 1 makes the task so many passes, each with its share of the sources and destinations.
	segments int32
}

// instr is one instruction of a program. Running a program needs no map and no allocation, and interface calls only
// for links and devices.
type instr struct {
	code      opcode
	publish   bool // publish steps as the rank's progress afterwards
	finish    bool
	local     int32
	peer      int32 // team rank, or -1
	chunk     int32
	slot      int32
	want      int32
	steps     int32 // schedule steps completed afterwards
	task      int32
	nextChunk int32  // 1 + the chunk of this or the next task, if Shape.Line is set; otherwise 0
	n         uint64 // opLinkWaitSent: the number of latest sends that may still be pending
	size      int64
	at, a     bufferRef
}

// Program is a schedule compiled for one rank and one size, reduced to buffer offsets and waits.
type Program struct {
	c            Case
	ranks        int
	kernels      *reduce.Kernels // nil unless the operation reduces
	code         []instr
	tasks        []task
	refs         []bufferRef
	need         [schedule.Work + 1]int64 // required bytes of each buffer
	eagerReaders []int32                  // local ranks that read this rank's eager slots
	sendsEager   bool
	fast         *fastPath // nil if the program needs the interpreter
	eagerOnly    bool      // other ranks read only this rank's eager slots, not its steps or buffers
	maxOperands  int       // of any task
	preposted    []prepostedRecv
	forwards     bool // see forwardsAfterWait
	sharesTasks  bool // some task is large enough for waiting ranks to help
	replies      bool // see repliesAfter
	cached       bool // see StayCached
}

// Needs returns the required sizes of In, Out and Work in bytes.
func (p *Program) Needs() (in, out, work int64) {
	return p.need[schedule.In], p.need[schedule.Out], p.need[schedule.Work]
}

// StayCached declares, before a run, whether all buffers that this process cycles through fit into the caches. If
// so, results use ordinary stores. Otherwise results that are not read soon use non-temporal stores, which avoids
// reading the overwritten memory.
func (p *Program) StayCached(all bool) { p.cached = all }

// linkNextChunks sets nextChunk in every instruction.
func (p *Program) linkNextChunks() {
	next := int32(0)
	for i := len(p.code) - 1; i >= 0; i-- {
		if p.code[i].code == opTask {
			next = p.code[i].chunk + 1
		}
		p.code[i].nextChunk = next
	}
}

// forwardsAfterWait reports whether other ranks depend on work that follows one of this program's waits.
func (p *Program) forwardsAfterWait() bool {
	waited := false
	for i := range p.code {
		switch p.code[i].code {
		case opAwaitSteps, opAwaitEager:
			waited = true
		case opSendEager:
			if waited {
				return true
			}
		}
	}
	return waited && !p.eagerOnly
}

// String lists the instructions, one per line. Operands are written LOCALRANK.BUFFER+OFFSET. "→ step N" means
// that the rank then publishes N completed steps.
func (p *Program) String() string {
	var b strings.Builder
	for i := range p.code {
		in := &p.code[i]
		b.WriteString(p.formatInstr(in))
		if in.publish {
			fmt.Fprintf(&b, " → step %d", in.steps)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

func (p *Program) formatInstr(in *instr) string {
	switch in.code {
	case opTask:
		t := &p.tasks[in.task]
		if t.segments > 1 {
			return fmt.Sprintf("%d passes of %d B from %v to %v", t.segments, t.size, p.refs[t.src:t.dst], p.refs[t.dst:t.end])
		}
		return fmt.Sprintf("pass %d B from %v to %v", t.size, p.refs[t.src:t.dst], p.refs[t.dst:t.end])
	case opAwaitSteps:
		return fmt.Sprintf("await step %d of local rank %d", in.want, in.local)
	case opAwaitEager:
		return fmt.Sprintf("await eager slot %d of local rank %d", in.slot, in.local)
	case opSendEager:
		return fmt.Sprintf("post %d B of %v to eager slot %d", in.size, in.at, in.slot)
	case opLinkSend:
		return fmt.Sprintf("send %d B of %v to rank %d", in.size, in.at, in.peer)
	case opLinkWaitSent:
		return fmt.Sprintf("await sends to rank %d but the last %d", in.peer, in.n)
	case opLinkRecv:
		return fmt.Sprintf("receive %d B from rank %d into %v", in.size, in.peer, in.at)
	case opLinkReduce:
		return fmt.Sprintf("combine %d B from rank %d with %v into %v", in.size, in.peer, in.a, in.at)
	}
	return fmt.Sprintf("opcode %d", in.code)
}

func (s bufferRef) String() string {
	names := [...]string{schedule.In: "in", schedule.Out: "out", schedule.Work: "work", inEagerSlot: "eager"}
	return fmt.Sprintf("%d.%s+%d", s.local, names[s.where], s.off)
}
