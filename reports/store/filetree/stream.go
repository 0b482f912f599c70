package filetree

import (
	"encoding/json"
	"fmt"
	"io"
)

// MaxEncodedBytes bounds the output of Encode: base64 adds a third to the data, and each entry has its keys.
const MaxEncodedBytes = 2 * MaxBytes

// Encode writes the number of entries, and then each as a JSON value.
func (t *Tree) Encode(e *json.Encoder) error {
	if err := e.Encode(len(t.entries)); err != nil {
		return err
	}
	for _, entry := range t.Entries() {
		if err := e.Encode(entry); err != nil {
			return err
		}
	}
	return nil
}

// Decode reads what Encode wrote, and refuses all of it if Add refuses an entry. The caller limits the input to MaxEncodedBytes.
func Decode(d *json.Decoder) (*Tree, error) {
	var count uint64
	if err := d.Decode(&count); err != nil {
		return nil, err
	}
	if count > MaxEntries {
		return nil, ErrTooLarge
	}
	t := &Tree{}
	for i := range count {
		var e Entry
		if !d.More() {
			return nil, fmt.Errorf("after %d of %d files: %w", i, count, io.ErrUnexpectedEOF)
		}
		if err := d.Decode(&e); err != nil {
			return nil, err
		}
		if err := t.Add(e); err != nil {
			return nil, err
		}
	}
	return t, nil
}
