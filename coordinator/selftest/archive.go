package selftest

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"github.com/klauspost/compress/zstd"

	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/store"
	"busbw/reports/terminal/fmtutil"
)

// name returns the name of the archive's directory.
func (r *Report) name() string {
	return "busbw-selftest-" + r.Began.UTC().Format("20060102-150405") + "-" + r.ID
}

// ArchiveName returns the file name of the archive.
func (r *Report) ArchiveName() string { return r.name() + ".tar.zst" }

// An archiveFile is a path below the archive's directory, and the function that writes its text.
type archiveFile struct {
	path  string
	write func(io.Writer) error
}

// WriteArchive writes the report as a tar file compressed with zstd. Every file is redacted here.
func (r *Report) WriteArchive(w io.Writer) error {
	compressed, err := zstd.NewWriter(w, zstd.WithEncoderConcurrency(1))
	if err != nil {
		return err
	}
	files := tar.NewWriter(compressed)
	for _, f := range r.files() {
		var b bytes.Buffer
		if err := f.write(&b); err != nil { // the other files still help
			fmt.Fprintf(&b, "\nincomplete: %v\n", err)
		}
		if err := writeEntry(files, r.header(f.path), r.redactFile(f.path, b.Bytes())); err != nil {
			return err
		}
	}
	for i, n := range r.Nodes {
		if n.recording == nil {
			continue
		}
		if err := r.writeRecording(files, nodeDir(i, n), n.recording); err != nil {
			return err
		}
	}
	return errors.Join(files.Close(), compressed.Close())
}

// header returns the header of a regular file below the archive's directory.
func (r *Report) header(path string) *tar.Header {
	return &tar.Header{Name: r.name() + "/" + path, Mode: 0o644, ModTime: r.Began}
}

func writeEntry(files *tar.Writer, header *tar.Header, text string) error {
	header.Size = int64(len(text))
	if err := files.WriteHeader(header); err != nil {
		return err
	}
	_, err := io.WriteString(files, text)
	return err
}

// nodeDir returns the directory of the report's i-th node.
func nodeDir(i int, n *Node) string { return fmt.Sprintf("nodes/%d-%.200s/", i, fileName(n.Host)) }

// withoutSerials returns a topology without the serial numbers of the machine and its GPUs.
func withoutSerials(t record.Topology) record.Topology {
	t.SystemSerial, t.ChassisSerial, t.GPUs = "", "", slices.Clone(t.GPUs)
	for i := range t.GPUs {
		t.GPUs[i].Serial = ""
	}
	return t
}

// files returns the archive's files, except those of the recordings. People post archives in public, so
// docs/reference/selftest.md#the-archive must name whatever a new file discloses.
func (r *Report) files() []archiveFile {
	versions := map[string]map[string]string{}
	for _, n := range r.Nodes {
		versions[n.Host] = n.Versions
	}
	files := []archiveFile{
		{"summary.txt", r.writeSummary},
		{"layers.json", writeJSON(r.Outcomes)},
		{"versions.json", writeJSON(versions)},
	}
	if findings := redacted(r, r.Findings); len(findings) > 0 {
		files = append(files,
			archiveFile{"checks.txt", func(w io.Writer) error { return render.WriteFindings(w, fmtutil.TableFormat, findings) }},
			archiveFile{"checks.json", func(w io.Writer) error { return render.WriteFindings(w, fmtutil.JSONFormat, findings) }})
	}
	if r.Model != nil {
		files = append(files, archiveFile{"model.json", writeJSON(r.Model)})
	}
	if len(r.Results) > 0 {
		files = append(files, archiveFile{"results.jsonl", r.writeResults})
	}
	dirs := map[string]string{}
	for i, n := range r.Nodes {
		dirs[n.Host] = nodeDir(i, n)
		if n.Topology != nil {
			files = append(files, archiveFile{dirs[n.Host] + topologyFile, writeJSON(withoutSerials(*n.Topology))})
		}
	}
	for _, l := range r.Logs {
		files = append(files, archiveFile{dirs[l.Host] + fileName(l.Name) + logSuffix, func(w io.Writer) error {
			_, err := io.WriteString(w, l.Text)
			return err
		}})
	}
	return files
}

// writeSummary writes what the command has printed, and then every cause.
func (r *Report) writeSummary(w io.Writer) error {
	fmt.Fprintf(w, "%s selftest, %s\n\n", r.Source, r.Began.UTC().Format("2006-01-02 15:04:05 MST"))
	for _, layer := range byLayer(redacted(r, r.Outcomes)) {
		if err := WriteLine(w, layer); err != nil {
			return err
		}
	}
	err := r.WriteConclusion(w, "")
	for _, o := range append(r.Failures(), r.Errors()...) {
		fmt.Fprintf(w, "\n%s %s: %q\n", o.Layer, where([]Outcome{o}), r.redact(o.Text))
	}
	for _, missing := range r.Missing[min(len(r.Missing), maxNamedNodes):] {
		fmt.Fprintf(w, "%q\n", r.redact(missing))
	}
	return err
}

func (r *Report) writeResults(w io.Writer) error {
	for _, res := range r.Results {
		line, err := store.Encode(res)
		if err != nil {
			return err
		}
		fmt.Fprintf(w, "%s\n", line)
	}
	return nil
}

func writeJSON(v any) func(io.Writer) error {
	return func(w io.Writer) error {
		e := json.NewEncoder(w)
		e.SetIndent("", "  ")
		return e.Encode(v)
	}
}

// fileName makes a part of a path from text that a node has chosen.
func fileName(text string) string {
	return strings.Map(func(c rune) rune {
		if c < unicode.MaxASCII && (unicode.IsLetter(c) || unicode.IsDigit(c)) {
			return unicode.ToLower(c)
		}
		return '-'
	}, text)
}
