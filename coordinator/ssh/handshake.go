package ssh

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"busbw/reports/base/textfmt"
)

// A handshake leads one connection from its login to a worker that listens.
type handshake struct {
	*connection
	build      *build
	order      Order
	timeout    time.Duration // for each message
	onLogin    func()
	onCopy     func() // called for the first copy of a command
	isLoggedIn bool
	hasLooked  bool   // the host was told to look for the build again
	endCopy    func() // not nil while the host has its turn to copy
	isRunning  bool   // the program has started
}

// run sends the script and answers the host's messages. After a failure, the connection is closed.
func (h *handshake) run(ctx context.Context, script string) (ready Ready, failure *Failure) {
	defer context.AfterFunc(ctx, h.closePipes)()
	defer func() {
		if h.endCopy != nil {
			h.endCopy()
		}
	}()
	var answer io.Reader = strings.NewReader(script)
	for failure == nil {
		m, err := h.exchange(answer, h.timeout)
		if err != nil {
			return ready, h.explainEnd(err)
		}
		if m.kind == saysReady && json.Unmarshal([]byte(m.text), &ready) == nil {
			return ready, nil
		}
		answer, failure = h.answer(ctx, m)
	}
	h.close(stopTimeout)
	return ready, failure
}

// answer returns what the host waits for.
func (h *handshake) answer(ctx context.Context, m message) (io.Reader, *Failure) {
	switch {
	case m.kind == saysLogin:
		h.isLoggedIn = true
		h.onLogin()
		return strings.NewReader(""), nil
	case m.kind == saysLacks && m.text != ownSystem():
		return nil, h.fail(CannotRun, fmt.Sprintf("cannot run this build for %s: it is %s", ownSystem(), textfmt.SanitizeCell(m.text)))
	case m.kind == saysLacks && h.build.files != nil:
		if h.endCopy == nil {
			h.endCopy = h.build.beginCopy(ctx, h.hasLooked, h.onCopy)
		}
		if h.endCopy != nil {
			return strings.NewReader(answerCopy), nil
		}
		h.hasLooked = true
		return strings.NewReader(answerLook), nil
	case m.kind == saysSend:
		chunk, err := h.build.chunk(m.text)
		if err != nil {
			return nil, h.fail(Stalled, err.Error())
		}
		return chunk, nil
	case m.kind == saysNowhere:
		return nil, h.fail(NoDirectory,
			"no place for busbw: ~/.cache/busbw and /tmp/busbw-UID are full, read-only, noexec, or open to other users")
	case m.kind == saysNoSudo:
		return nil, h.fail(NoSudo, lastLine(m.text))
	case m.kind == saysHello:
		h.isRunning = true
		if h.endCopy != nil { // the GPU driver may take many seconds
			h.endCopy()
			h.endCopy = nil
		}
		text, _ := json.Marshal(h.order) // cannot fail for these types
		return bytes.NewReader(append(text, '\n')), nil
	}
	return nil, h.fail(CannotRun, fmt.Sprintf("it runs another release: unexpected message %.40q", m.kind))
}

func (h *handshake) fail(cause Cause, reason string) *Failure {
	return &Failure{Host: h.order.Name, Cause: cause, Reason: strings.ReplaceAll(reason, h.order.Secret, "(secret)")}
}

// sshError is the exit status of ssh for its own errors. Any other is that of the remote command.
const sshError = 255

// explainEnd closes a connection whose output has ended with err, and returns why it did.
func (h *handshake) explainEnd(err error) *Failure {
	if !errors.Is(err, io.EOF) {
		h.close(0)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return h.fail(Stalled, fmt.Sprintf("no answer for %s", h.timeout))
		}
		return h.fail(Stalled, err.Error())
	}
	h.close(stopTimeout)
	switch {
	case !h.isLoggedIn:
		cause, reason := explainLogin(h.errorOutput())
		return h.fail(cause, cmp.Or(reason, "the login ended without starting a shell: "+h.lastWords()))
	case h.cmd.ProcessState.ExitCode() == sshError:
		return h.fail(Stalled, "the connection ended: "+h.lastWords())
	case h.isRunning:
		return h.fail(NoWorker, h.lastWords())
	}
	return h.fail(CannotRun, "cannot run busbw: "+h.lastWords())
}
