package launch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"busbw/coordinator/cluster"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/store/filetree"
)

// RecordingHead begins a worker's response to PathRecording. Unless Failed is set, an encoded filetree.Tree follows.
type RecordingHead struct {
	Failed bool   `json:"failed,omitempty"`
	Why    string `json:"why,omitempty"` // it failed, or is incomplete
}

// RecordingTime is how long a worker goes on adding to a recording what its checks have not read.
const RecordingTime = 30 * time.Second

// CheckAndRecord is like CheckNodes, with one reading of the counters. Each member keeps what its checks have read.
func (c *Client) CheckAndRecord(ctx context.Context, members []cluster.Member) (record.Checks, error) {
	return c.checkNodes(ctx, members, url.Values{"record": {""}}, 0, 0, nil)
}

// Recording fetches a member's recording after CheckAndRecord. With both a tree and an error, the recording is incomplete.
func (c *Client) Recording(ctx context.Context, m cluster.Member) (*filetree.Tree, error) {
	r := newRemote(c.Identity(), "node "+m.String(), m)
	defer r.close()
	resp, err := r.send(ctx, http.MethodGet, PathRecording, nil)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	return readRecording(resp.Body)
}

func readRecording(body io.Reader) (*filetree.Tree, error) {
	d := json.NewDecoder(io.LimitReader(body, filetree.MaxEncodedBytes))
	var head RecordingHead
	if err := d.Decode(&head); err != nil {
		return nil, err
	}
	const maxWhyBytes = 400
	why := errors.New(textfmt.Clean(head.Why, maxWhyBytes))
	if head.Failed {
		return nil, why
	}
	tree, err := filetree.Decode(d)
	switch {
	case err != nil:
		return nil, fmt.Errorf("the worker's answer: %w", err)
	case head.Why != "":
		return tree, why
	}
	return tree, nil
}
