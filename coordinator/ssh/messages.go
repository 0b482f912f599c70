package ssh

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"strings"

	"busbw/coordinator/cluster"
)

// WorkerVerb is the hidden subcommand that runs a worker for an Order.
const WorkerVerb = "ssh-worker"

// An Order tells a worker how to start.
type Order struct {
	Secret   string            `json:"secret"`
	Name     string            `json:"name"`
	Slots    int               `json:"slots,omitempty"`     // 0: the worker's default number of ranks
	EveryGPU bool              `json:"every_gpu,omitempty"` // on a node with GPUs, Slots does not count
	Seeds    []string          `json:"seeds,omitempty"`     // for the command's own machine, whose network no login shows
	Ports    cluster.Ports     `json:"ports"`
	Dir      string            `json:"dir,omitempty"` // the command's working directory
	Env      map[string]string `json:"env,omitempty"`
	Sudo     bool              `json:"sudo,omitempty"` // the checks may use it; nothing but an order allows that
}

// Ready is the answer of a worker that listens.
type Ready struct {
	Gossip      netip.AddrPort      `json:"gossip"`
	API         netip.AddrPort      `json:"api"`
	Fingerprint cluster.Fingerprint `json:"fingerprint"`
	Machine     string              `json:"machine"`
	HostName    string              `json:"host_name,omitempty"`
}

// A message is a line from a host: the marker, its kind and its text.
type message struct {
	kind messageKind
	text string
}

type messageKind string

const (
	marker = "@busbw "

	// From bootstrap.sh.
	saysLogin   messageKind = "login"
	saysLacks   messageKind = "lacks" // with the output of uname -sm; it expects answerCopy or answerLook
	saysSend    messageKind = "send"  // with a file's name and an offset; it expects a chunk
	saysNowhere messageKind = "nowhere"
	// From the worker.
	saysHello  messageKind = "hello"   // it expects an Order
	saysReady  messageKind = "ready"   // with a Ready
	saysNoSudo messageKind = "no-sudo" // with the reason

	answerCopy = "copy"
	answerLook = "look" // again, because another host may share the directory
	stopLine   = "stop"
)

// maxOrder limits the bytes of an Order. Linux allows a variable 128 KiB.
const maxOrder = 1 << 20

// readMessage returns the next message. It skips other lines, and those that exceed the reader's buffer.
func readMessage(r *bufio.Reader) (message, error) {
	for {
		line, err := r.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			continue
		}
		if err != nil {
			return message{}, err
		}
		if rest, isMarked := strings.CutPrefix(strings.TrimSpace(string(line)), marker); isMarked {
			kind, text, _ := strings.Cut(rest, " ")
			return message{kind: messageKind(kind), text: text}, nil
		}
	}
}

// A Parent is the command that has started this worker, at the other end of its standard input and output.
type Parent struct {
	in  *bufio.Scanner
	out io.Writer
}

// NewParent returns the command behind in and out.
func NewParent(in io.Reader, out io.Writer) *Parent {
	p := &Parent{in: bufio.NewScanner(in), out: out}
	p.in.Buffer(nil, maxOrder)
	return p
}

// ReadOrder asks for the order, and returns it.
func (p *Parent) ReadOrder() (o Order, err error) {
	fmt.Fprintf(p.out, "\n%s%s\n", marker, saysHello)
	if !p.in.Scan() || json.Unmarshal(p.in.Bytes(), &o) != nil { // the error could quote the secret
		return Order{}, errors.New("expected the order of a command with --ssh on standard input")
	}
	return o, nil
}

// Announce reports that the worker listens.
func (p *Parent) Announce(self cluster.Member, gossip netip.AddrPort) {
	ready := Ready{Gossip: gossip, API: self.API, Fingerprint: self.Fingerprint, Machine: self.Machine}
	ready.HostName, _ = os.Hostname() // optional
	text, _ := json.Marshal(ready)    // cannot fail
	fmt.Fprintf(p.out, "\n%s%s %s\n", marker, saysReady, text)
}

// ReportSudoFailure answers an order with Sudo that this host does not allow.
func (p *Parent) ReportSudoFailure(err error) {
	fmt.Fprintf(p.out, "\n%s%s %v\n", marker, saysNoSudo, err)
}

// AwaitStop returns true when the command asks the worker to stop, and false if the connection ends first.
func (p *Parent) AwaitStop() bool { return p.in.Scan() && p.in.Text() == stopLine }
