package launch

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"syscall"
	"time"

	"busbw/coordinator/cluster"
	"busbw/reports/base/textfmt"
)

// A remote is a client for the HTTPS API of one worker.
type remote struct {
	name    string // "node 1 (gpu2)"
	base    string // https://IP:PORT
	client  *http.Client
	blocked error  // if not nil, the error of every request
	upgrade string // if not empty, the protocol to which requests switch their connection
}

func newRemote(id *cluster.Identity, name string, m cluster.Member) *remote {
	tr := &http.Transport{
		DialContext:           dialer(cluster.ReplyTimeout),
		TLSClientConfig:       id.ClientTLS(m.Fingerprint),
		TLSHandshakeTimeout:   cluster.ReplyTimeout,
		ResponseHeaderTimeout: 2 * cluster.ReplyTimeout,
		IdleConnTimeout:       time.Minute,
		MaxIdleConnsPerHost:   4,
		DisableCompression:    true,
	}
	return &remote{name: name, base: "https://" + m.API.String(), blocked: cluster.CheckBlocked(m), client: &http.Client{
		Transport: tr,
		CheckRedirect: func(*http.Request, []*http.Request) error {
			return errors.New("a worker never redirects")
		},
	}}
}

func dialer(timeout time.Duration) func(ctx context.Context, network, address string) (net.Conn, error) {
	return (&net.Dialer{Timeout: timeout, KeepAlive: 5 * time.Second}).DialContext
}

// requestTimeout limits a request when all nodes are slow, for example hundreds on one machine.
const requestTimeout = 30 * time.Second

// withLongTimeouts raises the transport's timeouts, so that the caller decides when to give up.
func (r *remote) withLongTimeouts() *remote {
	t := r.client.Transport.(*http.Transport)
	t.DialContext, t.TLSHandshakeTimeout, t.ResponseHeaderTimeout = dialer(requestTimeout), requestTimeout, requestTimeout
	return r
}

func (r *remote) close() { r.client.CloseIdleConnections() }

// call sends the body in and decodes the response into out. Either may be nil.
func (r *remote) call(ctx context.Context, method, path string, in []byte, out any) error {
	resp, err := r.send(ctx, method, path, in)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if out == nil {
		_, err = io.Copy(io.Discard, io.LimitReader(resp.Body, MaxBody))
	} else {
		err = json.NewDecoder(io.LimitReader(resp.Body, MaxBody)).Decode(out)
	}
	if err != nil {
		return fmt.Errorf("%s: answer to %s %s: %w", r.name, method, path, err)
	}
	return nil
}

// callWithRetry is call for the first request to a worker. It retries while the connection breaks before a
// response: busy machines drop connections. Requests are idempotent.
func (r *remote) callWithRetry(ctx context.Context, method, path string, in []byte, out any) error {
	for deadline := time.Now().Add(retryTimeout); ; {
		err := r.call(ctx, method, path, in, out)
		if err == nil || !isConnectionBroken(err) || time.Now().After(deadline) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err() // not the transient error
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// retryTimeout is how long callWithRetry tries.
const retryTimeout = 10 * time.Second

// isConnectionBroken reports whether a connection ended before the response.
func isConnectionBroken(err error) bool {
	for _, e := range []error{io.EOF, io.ErrUnexpectedEOF, syscall.EPIPE, syscall.ECONNRESET, net.ErrClosed} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// send returns the response if its status is 2xx, or that of a requested upgrade.
func (r *remote) send(ctx context.Context, method, path string, in []byte) (*http.Response, error) {
	if r.blocked != nil {
		return nil, r.blocked
	}
	req, err := http.NewRequestWithContext(ctx, method, r.base+path, bytes.NewReader(in))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", r.name, err)
	}
	// An idle connection may close at any time. This header lets net/http's Transport retry on a new one. The value
	// is unused.
	req.Header.Set("Idempotency-Key", "busbw")
	if r.upgrade != "" {
		req.Header.Set("Connection", "Upgrade")
		req.Header.Set("Upgrade", r.upgrade)
	}
	resp, err := r.client.Do(req)
	if err != nil {
		hint := netHint(err)
		if u := (*url.Error)(nil); errors.As(err, &u) {
			err = fmt.Errorf("%s: %w", req.URL.Host, u.Err) // omit method and path
		}
		return nil, fmt.Errorf("%s: %s: %w", r.name, hint, err)
	}
	if resp.StatusCode/100 == 2 || r.upgrade != "" && resp.StatusCode == http.StatusSwitchingProtocols {
		return resp, nil
	}
	defer resp.Body.Close()
	var no Refusal
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	if json.Unmarshal(body, &no) != nil || no.Error == "" {
		no.Error = resp.Status
	}
	return nil, &refusalError{r.name, resp.StatusCode, textfmt.Clean(no.Error, 4000), no.Busy}
}

// A refusalError is an error response from a worker.
type refusalError struct {
	name   string
	status int
	why    string
	busy   *Activity // set if it has another job
}

func (r *refusalError) Error() string { return r.name + ": " + r.why }

// busyWith returns what a worker is busy with, if err is a refusal for that reason, and otherwise nil.
func busyWith(err error) *Activity {
	if no, ok := errors.AsType[*refusalError](err); ok {
		return no.busy
	}
	return nil
}

// netHint returns the usual cause of a failed request.
func netHint(err error) string {
	var t interface{ Timeout() bool }
	switch {
	case errors.Is(err, cluster.ErrUnknownMember):
		return "another process answers at its address (was the worker restarted?)"
	case cluster.IsCertificateRejected(err):
		return "its worker rejects this coordinator (was the secret replaced?)"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "its worker does not listen any more"
	case errors.Is(err, syscall.EHOSTUNREACH), errors.Is(err, syscall.ENETUNREACH):
		return "no route to it"
	case errors.Is(err, os.ErrDeadlineExceeded), errors.As(err, &t) && t.Timeout():
		return "its worker does not answer (stopped, disconnected, or behind a firewall)"
	}
	return "cannot reach its worker"
}

// events calls each for every event of a job, until the stream ends.
func (r *remote) events(ctx context.Context, job string, each func(Event)) error {
	resp, err := r.send(ctx, http.MethodGet, PathJob+"/"+job+"/events", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(make([]byte, 64<<10), MaxEvent)
	for lines.Scan() {
		var e Event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return fmt.Errorf("%s: invalid event: %w", r.name, err)
		}
		each(e)
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("%s: %w", r.name, err)
	}
	return io.EOF
}
