package imports

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"busbw/reports/base/textio"
	"busbw/reports/imports/nccltests"
	"busbw/reports/record"
)

// A launcher may write a file for each task. Without MPI, each task of nccl-tests lists only its own GPUs, so the files are one text.

// A taskFile is the output of some processes of nccl-tests.
type taskFile struct {
	textio.Source
	rank   int64    // the lowest that it lists
	fields []string // of its path
}

// examineTask returns false unless a file begins with the list of process 0, or with only the device lines of other processes.
func examineTask(file textio.Source) (t taskFile, ok bool) {
	in, err := file.Open()
	if err != nil {
		return t, false // its reader reports that
	}
	defer in.Close()
	head := in.Peek(headBytes)
	t = taskFile{Source: file, rank: -1}
	t.fields = strings.FieldsFunc(file.Path, func(c rune) bool { return !unicode.IsLetter(c) && !unicode.IsDigit(c) })
	for line := range bytes.Lines(head) {
		if rank, isDevice := nccltests.DeviceRank(line); isDevice && (t.rank < 0 || rank < t.rank) {
			t.rank = rank
		}
		if t.rank == 0 {
			return t, true
		}
	}
	isExcerpt := bytes.Contains(head, []byte("algbw")) || bytes.Contains(head, []byte("Avg bus")) || bytes.Contains(head, []byte("nThread"))
	return t, t.rank > 0 && !isExcerpt
}

// FindTasks returns the files of the other tasks of each launch, by the path of the file of its process 0.
//
// The files themselves do not show their launch. If there are several, a file belongs to the one whose path is the most similar, as
// job7-3.out does to job7-0.out.
func FindTasks(files []textio.Source) map[string][]textio.Source {
	var firsts, others []taskFile
	for _, file := range files {
		if t, ok := examineTask(file); ok && t.rank == 0 {
			firsts = append(firsts, t)
		} else if ok {
			others = append(others, t)
		}
	}
	index := indexFields(firsts)
	tasks := map[string][]textio.Source{}
	for _, t := range others {
		if first, ok := index.mostSimilar(t); ok {
			tasks[first.Path] = append(tasks[first.Path], t.Source)
		}
	}
	return tasks
}

// A fieldIndex finds files by the fields of their paths.
type fieldIndex struct {
	files []taskFile
	with  map[field][]int
}

type field struct {
	position int
	text     string
}

func indexFields(files []taskFile) fieldIndex {
	x := fieldIndex{files: files, with: map[field][]int{}}
	for i, f := range files {
		for position, text := range f.fields {
			x.with[field{position, text}] = append(x.with[field{position, text}], i)
		}
	}
	return x
}

// mostSimilar returns the file whose path has the most fields in common with that of t, and among those the longest beginning and end.
// It returns false unless there is exactly one.
func (x fieldIndex) mostSimilar(t taskFile) (best taskFile, ok bool) {
	shared := map[int]int{} // by file
	for position, text := range t.fields {
		if files := x.with[field{position, text}]; len(files) < len(x.files) { // what all have tells none apart
			for _, i := range files {
				shared[i]++
			}
		}
	}
	candidates := slices.Collect(maps.Keys(shared))
	if len(candidates) == 0 {
		for i := range x.files {
			candidates = append(candidates, i)
		}
	}
	compare := func(a, b int) int {
		return cmp.Or(shared[a]-shared[b], commonEnds(t.Path, x.files[a].Path)-commonEnds(t.Path, x.files[b].Path))
	}
	if len(candidates) == 0 {
		return best, false
	}
	top := slices.MaxFunc(candidates, compare)
	return x.files[top], !slices.ContainsFunc(candidates, func(i int) bool { return i != top && compare(i, top) == 0 })
}

// commonEnds returns the length of the common beginning of two texts, plus that of their common end.
func commonEnds(a, b string) int {
	start, end, shorter := 0, 0, min(len(a), len(b))
	for start < shorter && a[start] == b[start] {
		start++
	}
	for start+end < shorter && a[len(a)-1-end] == b[len(b)-1-end] {
		end++
	}
	return start + end
}

// ReadTasks is [ReadChecked] for the files of a launch, of which the first is that of process 0.
func ReadTasks(files []textio.Source, checker Checker, emit func(record.Result) error) (*Text, error) {
	all := &concatenation{files: files}
	defer all.close()
	in, err := textio.New(all, files[0].Path)
	if err != nil {
		return nil, err
	}
	text, err := ReadChecked(in, files[0].Path, checker, emit)
	if text == nil {
		return nil, err
	}
	text.Damage = cmp.Or(all.damage, text.Damage)
	for _, f := range text.Findings {
		for i := range f.Evidence {
			f.Evidence[i].From = all.locate(f.Evidence[i].From)
		}
	}
	return text, err
}

// A concatenation reads files one after the other, each with a newline after it.
type concatenation struct {
	files  []textio.Source
	in     *textio.Text
	lines  int   // so far
	before []int // the lines before each file that has been opened
	damage error // about the first file that is truncated
}

func (c *concatenation) Read(p []byte) (n int, err error) {
	if c.in == nil {
		if len(c.before) == len(c.files) {
			return 0, io.EOF
		}
		if c.in, err = c.files[len(c.before)].Open(); err != nil {
			return 0, err
		}
		c.before = append(c.before, c.lines)
	}
	n, err = c.in.Read(p)
	isTruncated := errors.Is(err, io.ErrUnexpectedEOF)
	if isTruncated { // the other files may still show why its task was killed
		c.damage = cmp.Or(c.damage, fmt.Errorf("%s: the compressed file is truncated", c.files[len(c.before)-1].Path))
	}
	if isTruncated || errors.Is(err, io.EOF) {
		c.close()
		n, err = copy(p, "\n"), nil
	}
	c.lines += bytes.Count(p[:n], []byte("\n"))
	return n, err
}

func (c *concatenation) close() {
	if c.in != nil {
		c.in.Close()
		c.in = nil
	}
}

// locate turns "name:line" in the whole text into that in a file.
func (c *concatenation) locate(place string) string {
	line, err := strconv.Atoi(strings.TrimPrefix(place, c.files[0].Path+":"))
	next, _ := slices.BinarySearch(c.before, line)
	if err != nil || next == 0 {
		return place
	}
	return fmt.Sprintf("%s:%d", c.files[next-1].Path, line-c.before[next-1])
}
