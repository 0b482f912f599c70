// Package perftest parses the text and JSON output of linux-rdma's perftest: ib_write_bw, ib_send_lat and the others.
package perftest

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/naming"
	"busbw/reports/imports/parser"
	"busbw/reports/imports/token"
)

// test is the output of one run.
type test struct {
	reader        *reader
	line          int
	call          *parser.PerfCall
	op            string // "write_bw", "send_lat", ...
	bidirectional bool   // rates are the sum of both directions
	info          map[string]string
	gpu           string    // the GPU's name if GPU memory is used; unknownGPU if it has none
	rocm          bool      // the GPU is AMD's
	queues        [2]string // local and remote queue pair and packet sequence numbers
	lids          [2]string
	columns       []string
	headerLine    int
	unit          float64 // GB/s per printed unit
	unitName      string
	rows          [][]token.Number
	failure       string          // why the test failed
	failureRow    *failureMessage // the row of the table that failure came from, if any
	hasStatus     bool            // failure names the status of a work request
	wrong         *int64          // errors that --data_validation found; nil without it
	mixed         bool            // both ends print into this text at the same time
	secondHeader  bool            // the other end's header has been seen
	commandOp     string          // the operation on the preceding command line
	superseded    bool            // another command line followed its rows
	unreadable    bool            // a row could not be parsed
	clockWarnings int             // warnings about the CPU frequency
}

// unknownGPU stands for a GPU whose name was not printed.
const unknownGPU = "?"

var (
	titlePattern = lazyregexp.New(`^(RDMA_Write(?:_With_Imm)?|RDMA_Read|Send|Atomic\S*|RDMA_Atomic` +
		`|Raw \w+)\s+(?:\S+\s+)??(Bidirectional )?` +
		`(?:Post List )?(?:\S+\s+)?(BW|Latency|BW_Test|Latency_Test)\b`)
	commandPattern = lazyregexp.New(`\bib_(write|read|send|atomic)_(bw|lat)\b`)
	keyPattern     = lazyregexp.New(`([A-Za-z][\w ./*-]{0,40}?)\s*:\s*(\S{1,100})`)
	unitPattern    = lazyregexp.New(`\[(MB|MiB|GB|GiB|Gb|Mb|KB|KiB)/s(?:ec)?\]`)
	columnPattern  = lazyregexp.New(`#bytes|#sl|#iterations|BW peak|BW average|MsgRate` +
		`|t_min|t_max|t_typical|t_avg|t_stdev|99\.9+%|99%|tps average|CPU_Util`)
	errnoPattern   = lazyregexp.New(`with error=(\d{1,5})`)
	addressPattern = lazyregexp.New(`^(local|remote) address:\s*(?:LID (0x[0-9a-f]{1,8}))?` +
		`.*QPN (0x[0-9a-f]{1,8} PSN 0x[0-9a-f]{1,8})`)
	statusPattern = lazyregexp.New(`status(?:-[^(]{0,60}\(|\s*)(\d{1,3})`)
	rocmName      = lazyregexp.New(`Name: ([^,]{1,100})`)
	cudaName      = lazyregexp.New(`device name = \[([^\]]{0,100})\]?`)
)

// units maps perftest's units to GB/s. Its MB and MiB are both 2^20 bytes, and its Gb is 1e9 bits.
var units = map[string]float64{"MB": 1048576 / 1e9, "MiB": 1048576 / 1e9, "GB": 1.073741824,
	"GiB": 1.073741824, "KB": 1024 / 1e9, "KiB": 1024 / 1e9, "Gb": 1.0 / 8, "Mb": 1e-3 / 8}

// reader parses the output of one process.
type reader struct {
	*parser.Stream
	ends map[string]*end // shared by all processes of a text

	// From the last command line.
	commandOp            string
	commandBidirectional bool
	caller               caller
}

// NewReaders returns a function that makes a reader for each process of one text.
// The readers share state, so that the server and the client of a test count once.
func NewReaders() func(*parser.Stream) parser.Reader {
	ends := map[string]*end{}
	return func(s *parser.Stream) parser.Reader { return &reader{Stream: s, ends: ends} }
}

// IsOpen reports whether a perftest is the open test of s.
func IsOpen(s *parser.Stream) bool {
	_, ok := s.Test().(*test)
	return ok
}

// Begins reports whether a line, with its indentation, is one of those that perftest's output begins with.
func Begins(indented []byte) bool {
	t := bytes.TrimSpace(indented)
	return hasPrefix(t, "initializing CUDA", "Using ROCm Device") || hasPrefix(indented, "   ") && titlePattern.Match(t)
}

// hasPrefix reports whether t begins with any of the prefixes.
func hasPrefix(t []byte, prefixes ...string) bool {
	for _, prefix := range prefixes {
		if len(t) >= len(prefix) && string(t[:len(prefix)]) == prefix {
			return true
		}
	}
	return false
}

func contains(t []byte, text string) bool { return bytes.Contains(t, []byte(text)) }

// open returns the open test, or nil.
func (s *reader) open() *test {
	p, _ := s.Test().(*test)
	return p
}

// begin finishes the open test and begins a new one.
func (s *reader) begin() *test {
	s.End() // it completes its call, which nextCall depends on
	p := &test{
		reader: s, line: s.LineNo, call: s.nextCall(), info: map[string]string{},
		commandOp: s.commandOp, bidirectional: s.commandBidirectional,
	}
	s.Begin(p)
	return p
}

// pending returns the open test if it has no result yet, and otherwise begins a new one.
func (s *reader) pending() *test {
	if p := s.open(); p != nil && !p.hasResult() {
		return p
	}
	return s.begin()
}

// hasResult reports whether the test has printed a row or an error.
func (p *test) hasResult() bool { return len(p.rows) > 0 || p.failure != "" }

// inPreamble reports whether the test has printed neither its header nor an error.
func (p *test) inPreamble() bool { return p.columns == nil && p.failure == "" }

func (s *reader) Line(t []byte) bool {
	if s.parseTitle(t) {
		return true
	}
	s.parseCommand(t)
	if s.parseGPU(t) || s.parseFailure(t) || s.parseValidation(t) || s.parseHeader(t) {
		return true
	}
	p := s.open()
	switch {
	case hasPrefix(t, "Couldn't allocate MR"):
		p = s.pending()
		p.failure = registrationFailure(t, p.gpu)
		return true
	case contains(t, "Conflicting CPU frequency"):
		if p != nil {
			p.clockWarnings++
		}
		return true
	case p == nil && hasPrefix(t, "GID: ", "local address: ", "remote address: LID", "Dual-port "): // the title is missing
		p = s.begin()
	case p == nil:
		return false
	}
	return p.parseLine(t)
}

// parseTitle handles a line such as "RDMA_Write BW Test".
func (s *reader) parseTitle(t []byte) bool {
	if t[0] != 'R' && t[0] != 'S' && t[0] != 'A' {
		return false
	}
	m := titlePattern.FindSubmatch(t)
	if m == nil {
		return false
	}
	previous := s.open()
	p := s.begin()
	p.op = opName(string(m[1]), string(m[3]))
	p.bidirectional = len(m[2]) > 0
	if previous != nil && previous.inPreamble() {
		p.mixed = previous.op != ""
		if !p.mixed { // the GPU is chosen before the title is printed
			p.gpu, p.rocm = previous.gpu, previous.rocm
		}
	}
	return true
}

// parseGPU handles a line that shows that the test uses GPU memory. Such lines precede the table.
func (s *reader) parseGPU(t []byte) bool {
	var name [][]byte
	rocm := hasPrefix(t, "Using ROCm Device")
	switch {
	case rocm:
		name = rocmName.FindSubmatch(t)
	case contains(t, "device name = ["):
		name = cudaName.FindSubmatch(t)
	case hasPrefix(t, "initializing CUDA", "creating CUDA Ctx"), contains(t, "allocated GPU buffer"):
	default:
		return false
	}
	p := s.pending()
	if name != nil {
		p.gpu = string(bytes.TrimSpace(name[1]))
	}
	p.gpu = cmp.Or(p.gpu, unknownGPU)
	p.rocm = p.rocm || rocm
	return true
}

// parseHeader handles the line of column names.
func (s *reader) parseHeader(t []byte) bool {
	if !hasPrefix(t, "#bytes") {
		return false
	}
	p := s.open()
	if p != nil && (p.mixed || p.headerLine == s.LineNo-1) && !p.secondHeader && p.columns != nil && p.failure == "" {
		p.secondHeader = true
		return true
	}
	if p == nil || !p.inPreamble() {
		p = s.begin()
	}
	p.headerLine = s.LineNo
	s.commandBidirectional = false // the tables that --report-both adds are of one direction
	for _, c := range columnPattern.FindAll(t, 20) {
		p.columns = append(p.columns, string(c))
	}
	if m := unitPattern.FindSubmatch(t); m != nil {
		p.unit, p.unitName = units[string(m[1])], string(m[1])+"/s"
	}
	return true
}

// parseLine handles the other lines of an open test: rows, addresses, settings and failed work requests.
func (p *test) parseLine(t []byte) bool {
	if len(p.columns) > 0 && t[0] >= '0' && t[0] <= '9' && p.addRow(t) {
		return true
	}
	if m := addressPattern.FindSubmatch(t); m != nil {
		side := local
		if string(m[1]) == "remote" {
			side = remote
		}
		p.lids[side], p.queues[side] = string(m[2]), string(m[3])
	}
	if p.inPreamble() && bytes.IndexByte(t, ':') > 0 && !contains(t, "Test ") && len(p.info) < parser.MaxKept {
		return p.parseKeys(t)
	}
	if !p.inPreamble() && !p.superseded && (contains(t, "Failed status") || contains(t, "ompletion with error")) {
		if p.failure == "" || !p.hasStatus && statusPattern.Match(t) {
			p.failWithStatus(t)
		}
	}
	return hasPrefix(t, "-----") || commandPattern.Match(t)
}

// Indexes of the two ends of a test.
const (
	local = iota
	remote
)

// addRow keeps t if it is a row, and reports whether it is.
func (p *test) addRow(t []byte) bool {
	s := p.reader
	f := s.Fields(t)
	row := p.parseRow(f)
	if row == nil {
		if !p.superseded && token.LooksLikeOutput(t) && token.TypeIndex(f) < 0 {
			p.unreadable = true
			s.Warn(s.LineNo, "skipped a row that cannot be parsed: %.120q", t)
		}
		return false
	}
	repeated := p.secondHeader && len(p.rows) > 0 && slices.Equal(row, p.rows[len(p.rows)-1]) // by the server
	if !repeated {
		s.KeepRow(&p.rows, row)
	}
	return true
}

// parseRow parses a line of numbers below the header. It returns nil for any other line.
func (p *test) parseRow(f [][]byte) []token.Number {
	if n := len(p.columns); len(f) > n && !token.AllNumbers(f[n:n+1]) {
		f = f[:n] // drop a remark that somebody added
	}
	if len(f) < 3 || len(f) <= slices.Index(p.columns, "BW average") || len(f) > len(p.columns)+4 {
		return nil
	}
	row := make([]token.Number, len(f))
	for i, tok := range f {
		n, ok := token.Parse(tok)
		if !ok && !token.IsElision(tok) {
			return nil
		}
		row[i] = n
	}
	return row
}

// opName returns the name of a test's program without "ib_".
func opName(verb, kind string) string {
	verb = strings.ToLower(strings.TrimPrefix(verb, "RDMA_"))
	verb, _, _ = strings.Cut(verb, " ")
	if strings.HasPrefix(kind, "BW") {
		return verb + naming.Bandwidth
	}
	return verb + naming.Latency
}

// parseKeys parses the "Key : value" pairs of a line, and reports whether it knew any.
func (p *test) parseKeys(t []byte) bool {
	if i := bytes.Index(t, []byte("GID:")); i == 0 {
		name := "local_gid"
		if p.queues[remote] != "" || p.queues[local] == "" && p.info[name] != "" { // with several queue pairs, all local GIDs come first
			name = "remote_gid"
		}
		if a, ok := decimalGID(strings.TrimSpace(string(t[4:]))); ok {
			p.info[name] = a
		}
		return true
	}
	found := false
	for _, m := range keyPattern.FindAllSubmatch(t, 8) {
		k := strings.ToLower(strings.TrimSpace(string(m[1])))
		switch k {
		case "device", "number of qps", "transport type", "connection type", "mtu", "link type", "gid index",
			"tx depth", "rx depth", "outstand reads", "dual-port", "data ex. method":
			p.info[strings.NewReplacer(" ", "_", ".", "", "-", "_").Replace(k)] = strings.TrimSuffix(string(m[2]), "[B]")
			found = true
		case "use rocm memory":
			if string(m[2]) == "ON" {
				p.gpu, p.rocm = cmp.Or(p.gpu, unknownGPU), true
			}
			found = true
		case "using srq", "pcie relax order", "lock-free", "ibv_wr* api", "using enhanced reorder",
			"cq moderation", "cqe poll batch", "max inline data", "rdma_cm qps", "local address", "remote address":
			found = true
		}
	}
	return found
}

// decimalGID parses a GID that perftest prints as 16 decimal octets.
func decimalGID(s string) (string, bool) {
	parts := strings.Split(s, ":")
	if len(parts) != 16 {
		return "", false
	}
	var a [16]byte
	for i, p := range parts {
		n, ok := token.Int([]byte(p))
		if !ok || n > 255 || n < 0 {
			return "", false
		}
		a[i] = byte(n)
	}
	return netip.AddrFrom16(a).String(), true
}
