package textio

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"busbw/reports/filetree"
)

// maxListed is the maximum number of files that ListFiles returns.
const maxListed = 20000

// ListFiles replaces each directory among names by the regular files below it, leaving out hidden files and
// directories, and recordings of nodes. Other names, such as "-", are kept. An error begins with the name that caused it.
func ListFiles(names []string) ([]string, error) {
	files, _, err := listTrees(names)
	if err == nil && len(files) == 0 {
		err = fmt.Errorf("%s: the directory is empty", names[0])
	}
	return files, err
}

// ListLinks returns the symbolic links below a directory, which [ListFiles] does not follow.
func ListLinks(dir string) ([]string, error) {
	_, links, err := listTrees([]string{dir})
	return links, err
}

func listTrees(names []string) (files, links []string, err error) {
	for _, name := range names {
		if info, err := os.Stat(name); name == "-" || err != nil || !info.IsDir() {
			files = append(files, name)
			continue
		}
		root := name + string(filepath.Separator) // it may be a link itself
		err := filepath.WalkDir(root, func(p string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case p != root && (strings.HasPrefix(d.Name(), ".") || isOfRecording(p, d)):
				if d.IsDir() {
					return filepath.SkipDir
				}
				return nil
			case d.Type().IsRegular():
				files = append(files, p)
			case d.Type() == fs.ModeSymlink:
				links = append(links, p)
			}
			if len(files) > maxListed {
				return fmt.Errorf("more than %d files", maxListed)
			}
			return nil
		})
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return files, links, nil
}

// isOfRecording reports whether an entry belongs to the recording of a node. The logs of a selftest lie beside those.
func isOfRecording(path string, d fs.DirEntry) bool {
	if !d.IsDir() {
		return d.Name() == filetree.InputsFile
	}
	_, err := os.Lstat(filepath.Join(filepath.Dir(path), filetree.InputsFile))
	return err == nil
}

// CleanFS wraps a copy of a machine's file system so that text files read as clean text. tar pads files of /sys with
// NUL bytes, and an editor on another system may save UTF-16 or a byte-order mark. Binary files, such as PCI
// configuration space, stay unchanged.
func CleanFS(files fs.FS) fs.FS { return cleanFS{files} }

type cleanFS struct{ fs.FS }

func (p cleanFS) Open(name string) (fs.File, error) {
	f, err := p.FS.Open(name)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() || info.Size() == 0 || info.Size() > maxCleaned {
		return f, nil // directories, live kernel files (which have no size) and huge logs
	}
	text, err := io.ReadAll(io.LimitReader(f, maxCleaned))
	return &cleanedFile{File: f, Reader: bytes.NewReader(cleanFile(text, name)), err: err}, nil
}

func (p cleanFS) ReadLink(name string) (string, error) { return fs.ReadLink(p.FS, name) }

func (p cleanFS) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(p.FS, name) }

func (p cleanFS) ReadDir(name string) ([]fs.DirEntry, error) { return fs.ReadDir(p.FS, name) }

// maxCleaned is the size of the largest file that CleanFS cleans. Kernel logs are the largest.
const maxCleaned = 16 << 20

// cleanFile returns the clean text of a file, or its bytes if it is binary.
func cleanFile(t []byte, name string) []byte {
	head := t[:min(len(t), 64)]
	if !bytes.HasPrefix(t, []byte{0xff, 0xfe}) && !bytes.HasPrefix(t, []byte{0xfe, 0xff}) && !isUnmarkedUTF16(head, 0) &&
		!isUnmarkedUTF16(head, 1) {
		text := bytes.TrimRight(t, "\x00")
		if bytes.IndexByte(text, 0) >= 0 {
			return t
		}
		t = text
	}
	var text Text
	text.in = newCleaner(newDecoder(bufio.NewReaderSize(bytes.NewReader(t), blockBytes), name, &text.warnings))
	clean, err := text.All(2 * maxCleaned)
	if err != nil {
		return t
	}
	return clean
}

// cleanedFile is an open file whose contents are in memory.
type cleanedFile struct {
	fs.File
	*bytes.Reader
	err error
}

func (c *cleanedFile) Read(p []byte) (int, error) {
	n, err := c.Reader.Read(p)
	if n == 0 && c.err != nil {
		err = c.err
	}
	return n, err
}
