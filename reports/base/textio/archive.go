package textio

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"errors"
	"io"
	"io/fs"
	"os"
)

// A memberFunc gets the name, the size and the contents of a file in an archive. Its error ends the walk.
type memberFunc func(name string, size int64, contents io.Reader) error

// WalkArchive calls visit for each regular file in a zip archive, or in a tar archive that may be compressed.
func WalkArchive(path string, visit memberFunc) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	raw := &countingReader{in: f}
	in := bufio.NewReader(raw)
	switch p := detectBinary(in); {
	case p == nil || p.magic == tarMagic:
		return walkTar(in, visit)
	case p.magic == zipMagic:
		return walkZip(path, visit)
	case p.open == nil:
		return errors.New("it is " + p.name)
	default:
		contents, done, err := p.open(in)
		if err != nil {
			return err
		}
		if done != nil {
			defer done() //nolint:errcheck // it only releases the decompressor
		}
		return walkTar(&bombGuard{in: contents, name: p.name, packed: raw}, visit)
	}
}

func walkTar(in io.Reader, visit memberFunc) error {
	archive := tar.NewReader(in)
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && header.Typeflag == tar.TypeReg {
			err = visit(header.Name, header.Size, archive)
		}
		if err != nil {
			return err
		}
	}
}

func walkZip(path string, visit memberFunc) error {
	archive, err := zip.OpenReader(path)
	if err != nil {
		return err
	}
	defer archive.Close()
	for _, member := range archive.File {
		if member.Mode()&fs.ModeType != 0 {
			continue
		}
		contents, err := member.Open()
		if err != nil {
			return err
		}
		if err := errors.Join(visit(member.Name, member.FileInfo().Size(), contents), contents.Close()); err != nil {
			return err
		}
	}
	return nil
}
