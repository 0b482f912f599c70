package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

// A journal is a file with the keys of caught faults, so that new tests meet only the survivors.
type journal struct{ path string } // empty: there is none

// key identifies a fault as long as its function is unchanged.
func (f *fault) key() string {
	return hash(fmt.Sprintln(f.pkg.ImportPath, f.text(f.function), f.node.Pos()-f.function.Pos(), f.with))
}

func hash(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

func (j journal) read() (map[string]bool, error) {
	text, err := os.ReadFile(j.path)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return wordsOf(text), err
}

func (j journal) add(caught *fault) error {
	if j.path == "" {
		return nil
	}
	file, err := os.OpenFile(j.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(file, caught.key())
	return errors.Join(err, file.Close())
}

func wordsOf(text []byte) map[string]bool {
	words := map[string]bool{}
	for word := range strings.FieldsSeq(string(text)) {
		words[word] = true
	}
	return words
}
