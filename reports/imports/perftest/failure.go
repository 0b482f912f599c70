package perftest

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware"
	"busbw/reports/hardware/completion"
	"busbw/reports/imports/token"
)

// failureMessage is an error with which perftest exits.
type failureMessage struct {
	prefix, substring string
	meaning           string
	secondary         bool // the other end's output has the cause
}

// failures lists the errors with which perftest exits, by their prefix and a substring.
var failures = []failureMessage{
	{"Failed to modify QP", " to RTR",
		"no path to the peer's address; check the GID index (-x), the route and the MTU at both ends", false},
	{"Unable to Connect the HCA", "", "no path to the peer's address; check the GID index (-x), the route and the MTU at both ends", false},
	{"Port number ", " state is ", "the port is not active; choose another (-d, -i), or check the cable and the subnet manager", false},
	{"Did not detect devices", "", "no RDMA device; check the driver, and which devices the container was given", false},
	{"Unable to find the Infiniband", "", "ibv_devices lists the names that -d takes", false},
	{"Found Incompatibility issue with GID", "", "one end has an IPv4 GID and the other an IPv6 one; choose them with -x", false},
	{"Received ", " times ADDR_ERROR", "rdma_cm needs the IP address of the peer's RDMA port", false},
	{"Unexpected CM event", "", "rdma_cm did not connect; both ends need -R, and the IP address of an RDMA port", false},
	{"Unable to perform rdma_", "", "rdma_cm did not connect; both ends need -R, and the IP address of an RDMA port", false},
	{"Event: RDMA_CM_EVENT_", "error", "rdma_cm did not connect; both ends need -R, and the IP address of an RDMA port", false},
	{"rdma_bind_addr failed", "", "another server uses the port (-p), or the address is not that of an RDMA port", false},
	{"Unable to open file descriptor for socket", "", "no server answers at that address and port", false},
	{"Couldn't listen to port", "", "another server uses the port; choose one with -p", false},
	{"ethernet_read_keys: Couldn't read", "", "the other end stopped; its output has the cause", true},
	{"Failed to exchange ", "between server and client", "the other end stopped, or has other options or another version", true},
	{"Unable to create QP", "", "the device refuses these options, or the locked-memory limit is too low (ulimit -l)", false},
	{"Couldn't create IB resources", "", "see the lines before it", false},
	{"Couldn't get context for the device", "", "see the lines before it", false},
	{"Completion with error at", "", "a work request failed", false},
	{"Failed to complete run_iter", "", "the test stopped before its end", false},
	{"Error: ", "is below bw limit", "slower than --limit_bw requires", false},
	{"Error: ", "is below msg_rate limit", "slower than --limit_msgrate requires", false},
}

// startupFailure matches errors that precede the title, and therefore do not belong to the test above them.
var startupFailure = lazyregexp.New(`^(?:Port number|Did not detect|Unable to (?:find|open)` +
	`|Received|Unexpected CM|rdma_bind_addr|Couldn't listen)`)

// parseFailure handles an error message. The first one of a test is its cause.
func (s *reader) parseFailure(t []byte) bool {
	for i := range failures {
		message := &failures[i]
		if !hasPrefix(t, message.prefix) || !contains(t, message.substring) {
			continue
		}
		p := s.open()
		if p == nil || p.superseded || startupFailure.Match(t) && (len(p.rows) > 0 || p.failureRow == message) {
			p = s.begin()
		}
		switch {
		case p.failure != "":
		case contains(t, "Failed status"):
			p.failWithStatus(t)
		default:
			p.failure = fmt.Sprintf("%.200s: %s", bytes.TrimRight(t, "."), message.meaning)
			p.failureRow = message
		}
		return true
	}
	return false
}

var validationErrors = lazyregexp.New(` - (\d{1,18}) error`)

// parseValidation handles the result of --data_validation. In a bidirectional test, each end prints one.
func (s *reader) parseValidation(t []byte) bool {
	p := s.open()
	switch {
	case hasPrefix(t, "VALIDATION: PASSED") && p != nil:
		p.wrong = cmp.Or(p.wrong, new(int64(0)))
	case hasPrefix(t, "VALIDATION: FAILED"):
		if p == nil || p.superseded { // standard error may precede the test's buffered output
			p = s.begin()
		}
		count := int64(0)
		if m := validationErrors.FindSubmatch(t); m != nil {
			count, _ = token.Int(m[1])
		}
		p.wrong = new(max(count, 1))
	default:
		return false
	}
	return true
}

func (p *test) hasWrongData() bool { return p.wrong != nil && *p.wrong > 0 }

// failWithStatus records a failed work request, and explains its status if the line has one.
func (p *test) failWithStatus(t []byte) {
	p.failureRow = nil
	m := statusPattern.FindSubmatch(t)
	if m == nil {
		p.failure = strings.TrimSpace(string(t[:min(len(t), 200)]))
		return
	}
	status, _ := token.Int(m[1])
	name, _ := completion.Describe(int(status))
	memory := completion.Host
	if p.gpu != "" {
		memory = completion.GPU
	}
	p.failure = fmt.Sprintf("a work request failed with status %d, %s", status, name)
	if meaning := completion.Explain(int(status), memory); meaning != "" {
		p.failure += ": " + meaning
	}
	p.hasStatus = true
}

// registrationFailure explains "Couldn't allocate MR" by its errno and the GPU's name.
func registrationFailure(t []byte, gpu string) string {
	m := errnoPattern.FindSubmatch(t)
	where := "memory registration failed"
	if gpu != "" || m != nil && (string(m[1]) == "14" || string(m[1]) == "93") {
		where = "GPU memory registration failed"
	}
	switch {
	case m != nil && string(m[1]) == "12":
		return "memory registration failed (ENOMEM): the locked-memory limit, if ulimit -l shows one; otherwise free memory, or a GPU's BAR1"
	case m != nil && string(m[1]) == "14":
		return where + " (error 14, EFAULT): no peer-memory module accepted the address; load nvidia_peermem, or use --use_cuda_dmabuf"
	case m != nil && string(m[1]) == "93":
		return where + " (error 93, EPROTONOSUPPORT): kernel, GPU driver or HCA driver do not register dma-buf"
	case m != nil:
		return where + " (error " + string(m[1]) + ")"
	case hardware.GPUOf(gpu).Has(hardware.NoGPUDirect):
		return where + ": the driver has no GPUDirect RDMA for " + gpu + "; loading the module does not help"
	case vGPU.MatchString(gpu):
		return where + ": a vGPU (" + gpu + ") has no peer memory without passthrough"
	case gpu != "":
		return where + ": the peer-memory module is absent, or was built against another RDMA stack; it may be listed by lsmod all the same"
	}
	return where + ", without an error number: suspect GPU memory or the locked-memory limit"
}

// vGPU matches the name of a virtual GPU profile, such as "GRID A100-40C".
var vGPU = lazyregexp.New(`-\d+[ABCQ]$`)
