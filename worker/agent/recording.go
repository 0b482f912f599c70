package agent

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/worker/check"
)

// keptRecording is the latest recording, until its coordinator fetches it.
type keptRecording struct {
	coordinator cluster.Fingerprint
	recording   *check.Recording
}

func (a *agent) keepRecording(coordinator cluster.Fingerprint, r *check.Recording) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.recorded = keptRecording{coordinator, r}
}

// takeRecording returns a coordinator's recording once, or nil.
func (a *agent) takeRecording(coordinator cluster.Fingerprint) (r *check.Recording) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.recorded.coordinator == coordinator {
		r, a.recorded = a.recorded.recording, keptRecording{}
	}
	return r
}

// handleRecording completes the recording of the caller's last check, and sends it.
func (a *agent) handleRecording(w http.ResponseWriter, r *http.Request) {
	caller, _ := cluster.PeerFingerprint(r.TLS)
	recording := a.takeRecording(caller)
	if recording == nil {
		refuse(w, http.StatusNotFound, errors.New("the worker has not finished its checks"))
		return
	}
	flushHeader(w)
	ctx, cancel := context.WithTimeout(r.Context(), launch.RecordingTime)
	defer cancel()
	tree, gap := recording.Finish(ctx)
	head := launch.RecordingHead{Failed: tree == nil}
	if gap != nil {
		head.Why = gap.Error()
	}
	e := json.NewEncoder(w)
	if err := e.Encode(head); err == nil && tree != nil {
		_ = tree.Encode(e) // the client may be gone
	}
}
