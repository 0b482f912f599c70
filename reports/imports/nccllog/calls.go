package nccllog

import (
	"bytes"
	"fmt"
	"hash/fnv"
	"slices"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
	"busbw/reports/imports/lineprefix"
	"busbw/reports/record"
	"busbw/reports/record/workload"
)

const (
	maxCommunicators = 1 << 17
	maxCallBytes     = 1 << 42 // more than a GPU holds, so the count is that of two lines which overwrote each other
	maxName          = 80      // bytes of a process, a pointer or an operation
)

const afterDevice = "] NCCL " + levelInfo

// Calls counts the calls in the lines of NCCL_DEBUG_SUBSYS=COLL. The zero value is ready to use.
//
// It counts lines. Their opCount is no sequence number: the calls of a group share it, and it stays 0 without a proxy.
type Calls struct {
	workload.Tally
	Processes   Processes
	HasMessages bool // NCCL has logged at level INFO
	LacksHost   bool // several calls have the same name that is not UTF-8, so that is no damage

	shapes  map[string]shape // by "host:pid comm", because pointers repeat between processes, and pids between hosts
	key     []byte
	damaged int
	lost    []string // the hosts of damaged calls that are not UTF-8
	others  []string // the operations that are not counted
	merged  bool     // Ray has replaced similar lines by one
}

// A shape is what the INIT line of a communicator says. A later communicator at the same address replaces it.
type shape struct {
	ranks, nodes int
	device       string
}

// Parse reads a line with any prefix. It may have several messages, if processes wrote at once.
func (c *Calls) Parse(line []byte) {
	for {
		head, message, ok := bytes.Cut(line, []byte(afterDevice))
		if !ok {
			return
		}
		c.HasMessages, line = true, message
		m := fields{rest: message}
		switch name := m.word(); {
		case string(name) == "comm":
			c.parseShape(head, m)
			c.parseInit(head, message)
		case bytes.HasPrefix(name, []byte("ncclComm")):
			c.parseInit(head, message)
		case m.skip("opCount "):
			c.parseCall(head, bytes.TrimSuffix(name, []byte(":")), m)
		}
	}
}

// parseShape parses the rest of "comm 0x55d0 rank 0 nRanks 16 nNodes 2 localRanks 8 …", which NCCL logs since 2.20.
func (c *Calls) parseShape(head []byte, m fields) {
	comm := m.word()
	m.number("rank ")
	ranks, nodes := m.number("nRanks "), m.number("nNodes ")
	process, device := c.setKey(head, comm)
	if !m.skip("localRanks") || process == 0 || nodes < 1 || nodes > ranks || ranks > record.MaxRanks {
		return
	}
	if c.shapes == nil {
		c.shapes = map[string]shape{}
	}
	if _, isKnown := c.shapes[string(c.key)]; isKnown || len(c.shapes) < maxCommunicators {
		c.shapes[string(c.key)] = shape{ranks: int(ranks), nodes: int(nodes), device: string(device)}
	}
}

// parseInit notes the process of a message that initializes a communicator.
func (c *Calls) parseInit(head, message []byte) {
	if in, ok := parseInitMessage(message); ok {
		if process, _ := c.setKey(head, []byte(in.comm)); process > 0 {
			c.Processes.add(string(c.key[:process]), in)
		}
	}
}

// parseCall parses the rest of "AllReduce: opCount 1f sendbuff 0x7f10 recvbuff 0x7f20 count 4096 datatype 9 op 0 root 0 comm 0x55d0
// [nranks=16] stream 0x55e0". RCCL may have "acc (nil)" before the count, and further fields at the end.
func (c *Calls) parseCall(head, name []byte, m fields) {
	m.word()
	m.value("sendbuff ")
	m.value("recvbuff ")
	if m.skip("acc ") {
		m.word()
	}
	count, datatype := m.number("count "), m.number("datatype ")
	m.value("op ")
	m.value("root ")
	comm := m.value("comm ")
	digits, _, isClosed := bytes.Cut(m.value("[nranks="), []byte("]"))
	ranks := decimal(digits)
	process, device := c.setKey(head, comm)
	isWhole := isClosed && process > 0 && count >= 0 && count <= maxCallBytes && ranks >= 1 && ranks <= record.MaxRanks
	if !isWhole || datatype < 0 || datatype > int64(reduce.F8E5M2) {
		c.damaged++
		c.noteHost(lineprefix.ParseOrigin(head, "").DamagedHost)
		return
	}
	c.merged = c.merged || bytes.Contains(m.rest, []byte("[repeated "))
	op, isBlocked := c.operation(name)
	dtype := reduce.Dtype(datatype) // it has the values of ncclDataType_t
	size, blocks := count*int64(dtype.Size()), int64(1)
	if isBlocked { // the count is that of one rank
		blocks = ranks
	}
	switch {
	case size > maxCallBytes/blocks:
		c.damaged++
	case op != "" && size > 0 && ranks > 1:
		gpu, nodes := c.locate(process, device, int(ranks))
		c.Add(gpu, workload.Case{Op: op, Dtype: dtype.String(), Bytes: size * blocks, Ranks: int(ranks), Nodes: nodes, Calls: 1})
	}
}

// noteHost sets LacksHost. name is nil unless the host of a damaged call is not UTF-8.
func (c *Calls) noteHost(name []byte) {
	c.LacksHost = c.LacksHost || slices.Contains(c.lost, string(name))
	if name != nil && len(name) <= maxName && len(c.lost) < maxShown {
		c.lost = append(c.lost, string(name))
	}
}

// calledOps has NCCL's names of the collectives, in the order of schedule.Op.
var calledOps = [...]string{"AllReduce", "Broadcast", "Reduce", "AllGather", "ReduceScatter", "AlltoAll", "Gather", "Scatter"}

// operation returns busbw's name of an operation, or "" if it does not count.
func (c *Calls) operation(name []byte) (op string, isBlocked bool) {
	for i, called := range calledOps {
		if string(name) == called {
			return schedule.Op(i).String(), schedule.Op(i).Blocked()
		}
	}
	switch {
	case string(name) == "Send":
		return workload.Send, false
	case string(name) == "Recv": // each has a Send
	case len(c.others) < maxShown && len(name) <= maxName && !slices.Contains(c.others, string(name)):
		c.others = append(c.others, string(name))
	}
	return "", false
}

// setKey sets the key of a communicator. head ends with "host:pid:tid [device". It returns the length of "host:pid", or 0 without one.
func (c *Calls) setKey(head, comm []byte) (process int, device []byte) {
	origin := lineprefix.ParseOrigin(head, "")
	device = head[bytes.LastIndexByte(head, '[')+1:]
	if len(origin.Host) == 0 || decimal(device) < 0 || len(comm) > maxName {
		return 0, nil
	}
	name := origin.Process[max(0, len(origin.Process)-maxName):]
	c.key = append(append(append(c.key[:0], name...), ' '), comm...)
	return len(name), device
}

// locate returns the GPU of the communicator in the key, and its nodes or 0. Those never follow from the hosts, of which a log may
// show only some.
func (c *Calls) locate(process int, device []byte, ranks int) (gpu workload.GPU, nodes int) {
	name := c.key[:process]
	// Output without a newline may have run into the name of the host.
	for start := 0; len(c.shapes) > 0 && start < process && c.key[start] != ':'; start++ {
		if s, ok := c.shapes[string(c.key[start:])]; ok {
			if s.ranks == ranks { // a call has the current device of its thread, which may drive several
				name, device, nodes = name[start:], []byte(s.device), s.nodes
			}
			break
		}
	}
	h := fnv.New64a()
	h.Write(name)
	h.Write([]byte{' '})
	h.Write(device)
	return workload.GPU(h.Sum64()), nodes
}

// Doubts returns why the calls may be fewer than the job's. The loss of a few lines is normal.
func (c *Calls) Doubts() (all []string) {
	if c.damaged > 0 {
		all = append(all, fmt.Sprintf("skipped %s of NCCL", textfmt.Count(c.damaged, "damaged call")))
	}
	if c.others != nil {
		all = append(all, "these operations are not counted: "+textfmt.Printable(textfmt.List(c.others, maxShown)))
	}
	if c.merged {
		all = append(all, "Ray has merged similar lines, so most calls are missing; log with NCCL_DEBUG_FILE, or set RAY_DEDUP_LOGS=0")
	}
	return all
}

// isCall reports whether a message is a call with nothing else in it. Most lines of a large log are, and they show no fault.
func isCall(message []byte) bool {
	const maxTail = 90 // bytes from "[nranks=" on, with the further fields of RCCL
	m := fields{rest: message}
	m.word()
	tail := message[max(0, bytes.IndexByte(message, '[')):]
	return m.skip("opCount ") && bytes.HasPrefix(tail, []byte("[nranks=")) && len(tail) <= maxTail
}

// Caller returns "host:pid:tid [device]" of a line that is a call, and nil for any other.
func Caller(line []byte) []byte {
	head, message, ok := bytes.Cut(line, []byte(afterDevice))
	if !ok || !isCall(message) {
		return nil
	}
	end := max(0, bytes.LastIndexByte(head, ' '))
	return line[bytes.LastIndexByte(head[:end], ' ')+1 : len(head)+1]
}

// fields reads the words of a message in order. After a key that is missing, all values are empty.
type fields struct{ rest []byte }

func (f *fields) word() []byte {
	end := bytes.IndexByte(f.rest, ' ')
	if end < 0 {
		word := f.rest
		f.rest = nil
		return word
	}
	word := f.rest[:end]
	f.rest = f.rest[end+1:]
	return word
}

func (f *fields) skip(key string) (ok bool) {
	f.rest, ok = bytes.CutPrefix(f.rest, []byte(key))
	return ok
}

func (f *fields) value(key string) []byte {
	if !f.skip(key) {
		f.rest = nil
	}
	return f.word()
}

func (f *fields) number(key string) int64 { return decimal(f.value(key)) }

// decimal returns the value of digits, or -1. Unlike strconv, it allocates nothing.
func decimal(digits []byte) (n int64) {
	const maxDigits = 18
	if len(digits) == 0 || len(digits) > maxDigits {
		return -1
	}
	for _, d := range digits {
		if d < '0' || d > '9' {
			return -1
		}
		n = 10*n + int64(d-'0')
	}
	return n
}
