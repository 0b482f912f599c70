package store

import (
	"encoding/json"
	"errors"
	"io"
	"strings"

	"github.com/klauspost/compress/zstd"

	"busbw/reports/record"
)

// lineEncoder writes the lines of a results file, plain or as one zstd frame.
type lineEncoder struct {
	out   io.Writer
	zstd  *zstd.Encoder // nil for a plain file
	lines int
}

// newLineEncoder returns an encoder that compresses if name ends in ".zst".
func newLineEncoder(out io.Writer, name string) (*lineEncoder, error) {
	if !strings.HasSuffix(name, ".zst") {
		return &lineEncoder{out: out}, nil
	}
	// One goroutine and a small window, so as not to disturb the benchmark.
	z, err := zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<20))
	return &lineEncoder{out: z, zstd: z}, err
}

func (e *lineEncoder) write(line []byte) error {
	e.lines++
	_, err := e.out.Write(append(line, '\n'))
	return err
}

func (e *lineEncoder) writeResults(results []record.Result) error {
	for _, r := range results {
		line, err := Encode(r)
		if err != nil {
			return err
		}
		if err := e.write(line); err != nil {
			return err
		}
	}
	return nil
}

// copyLines copies the complete lines of old, valid or not.
func (e *lineEncoder) copyLines(old io.Reader, name string) error {
	err := eachLine(old, name, func(_ int, line []byte, complete bool) error {
		if !complete && !json.Valid(line) {
			return nil
		}
		return e.write(line)
	})
	if _, torn := errors.AsType[*truncatedError](err); torn {
		return nil
	}
	return err
}

func (e *lineEncoder) flush() error {
	if e.zstd == nil {
		return nil
	}
	return e.zstd.Flush()
}

func (e *lineEncoder) close() error {
	if e.zstd == nil {
		return nil
	}
	return e.zstd.Close()
}
