package rdma

import (
	"encoding/binary"
	"fmt"
	"strings"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/naming"
)

// Verb is the RDMA operation of a link test.
type Verb uint8

// The verbs of link tests.
const (
	Write Verb = iota + 1
	Read
	SendRecv
)

func (v Verb) String() string {
	return [...]string{"nothing", "write", "read", "send"}[v&3]
}

// Test describes one link test at one message size.
type Test struct {
	Verb          Verb
	Latency       bool // one message at a time; otherwise as many as the depth allows
	Bidirectional bool // bandwidth only: both sides send at once
	Size          int  // bytes per message
	Count         int  // messages per round and direction
}

// Kind returns the test's name in results, such as "write_bw" or "read_lat".
func (t Test) Kind() string {
	if t.Latency {
		return t.Verb.String() + naming.Latency
	}
	return t.Verb.String() + naming.Bandwidth
}

// PollsMemory reports whether the CPU watches the buffer for messages. Such a test cannot run in GPU memory.
func (t Test) PollsMemory() bool { return t.Latency && t.Verb == Write }

// filledQPs returns on how many of its queue pairs the active or the passive end gets data in a round.
func (t Test) filledQPs(qps int, active bool) int {
	bothWays := t.Bidirectional || t.Latency && t.Verb != Read
	switch {
	case !bothWays && active != (t.Verb == Read):
		return 0
	case t.Latency:
		return 1
	}
	return min(qps, t.Count)
}

// ParseKind is the inverse of Test.Kind.
func ParseKind(s string) (Test, error) {
	for _, t := range testKinds() {
		if t.Kind() == s {
			return t, nil
		}
	}
	return Test{}, fmt.Errorf("unknown link test %q; expected one of %s", s, strings.Join(Kinds(), ", "))
}

// Kinds returns the names of all link tests.
func Kinds() []string { return sliceutil.Map(testKinds(), Test.Kind) }

func testKinds() (out []Test) {
	for v := Write; v <= SendRecv; v++ {
		out = append(out, Test{Verb: v}, Test{Verb: v, Latency: true})
	}
	return out
}

const maxCount = 1 << 24

func (t Test) check(room int) error {
	switch {
	case t.Verb < Write || t.Verb > SendRecv:
		return fmt.Errorf("link test %d is not one of write, read and send", t.Verb)
	case t.Size < 1 || t.Size > room:
		return fmt.Errorf("messages of %d bytes; expected 1 to %d", t.Size, room)
	case t.Count < 1 || t.Count > maxCount:
		return fmt.Errorf("%d messages; expected 1 to %d", t.Count, maxCount)
	case t.Latency && t.Bidirectional:
		return fmt.Errorf("latency is measured in one direction at a time")
	}
	return nil
}

// command is a control message between the two ends of a Pair, sent over the pair itself.
type command struct {
	kind commandKind
	test Test
	sent sendTime // commandDone: how long the passive side's own messages took
	key  uint32   // commandTest, commandReady: rkey of the sender's ordered target, or 0
}

type commandKind uint8

const (
	commandTest  commandKind = iota + 1 // prepare for this test
	commandReady                        // ready to start
	commandDone                         // this side has finished
	commandEnd                          // no more tests
)

const commandSize = 40

func (o command) encode(b []byte) {
	le := binary.LittleEndian
	clear(b[:commandSize])
	flags := byte(0)
	if o.test.Latency {
		flags |= 1
	}
	if o.test.Bidirectional {
		flags |= 2
	}
	b[0], b[1], b[2] = byte(o.kind), byte(o.test.Verb), flags
	le.PutUint32(b[4:], o.key)
	le.PutUint64(b[8:], uint64(o.test.Size))
	le.PutUint64(b[16:], uint64(o.test.Count))
	le.PutUint64(b[24:], uint64(o.sent.took))
	le.PutUint64(b[32:], uint64(o.sent.unseen))
}

// parseCommand decodes and validates a command. room is the largest message that this side accepts.
func parseCommand(b []byte, room int) (command, error) {
	le := binary.LittleEndian
	if len(b) != commandSize || b[0] < byte(commandTest) || b[0] > byte(commandEnd) || b[2] > 3 {
		return command{}, fmt.Errorf("the peer sent %d bytes that are not a command", len(b))
	}
	size, count, took := le.Uint64(b[8:]), le.Uint64(b[16:]), le.Uint64(b[24:])
	if size > 1<<40 || count > maxCount || took > uint64(time.Hour*24) {
		return command{}, fmt.Errorf("the peer's command is out of range: size %d, count %d, time %d ns", size, count, took)
	}
	sent := sendTime{took: time.Duration(took), unseen: time.Duration(min(le.Uint64(b[32:]), took))}
	o := command{commandKind(b[0]), Test{Verb(b[1]), b[2]&1 != 0, b[2]&2 != 0, int(size), int(count)}, sent, le.Uint32(b[4:])}
	if o.kind == commandTest {
		if err := o.test.check(room); err != nil {
			return command{}, fmt.Errorf("the peer requests %w", err)
		}
	}
	return o, nil
}
