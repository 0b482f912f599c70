package inputs

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/compare"
	"busbw/reports/record"
)

// ErrRunNumber means that an argument has the form FILE#N, but N is not a positive integer.
var ErrRunNumber = errors.New("expected the number of a run in the file after #, from 1")

// ReadVariant reads one argument of a comparison: FILE, FILE#N, DIR or "-", with an optional "label=" before it.
func ReadVariant(arg string) (s compare.Input, warnings []string, err error) {
	label, path := cutLabel(arg)
	s, warnings, err = readPath(path)
	if err == nil && len(s.Samples) == 0 {
		err = fmt.Errorf("%s: %w", path, ErrNoResults)
	}
	s.Label = cmp.Or(label, defaultLabel(path))
	return s, warnings, err
}

// cutLabel splits "label=PATH". The label is "" if arg exists or does not have that form.
func cutLabel(arg string) (label, path string) {
	label, path, labelled := strings.Cut(arg, "=")
	if _, err := os.Stat(arg); !labelled || label == "" || !errors.Is(err, fs.ErrNotExist) {
		return "", arg
	}
	return label, path
}

// defaultLabel returns the base name of a path without the extensions of results files.
func defaultLabel(path string) string {
	if path == "-" {
		return "stdin"
	}
	label := filepath.Base(absolute(path))
	for _, suffix := range []string{".zst", ".jsonl", ".json"} {
		label = strings.TrimSuffix(label, suffix)
	}
	return label
}

// readPath reads FILE, FILE#N, DIR or "-".
func readPath(path string) (s compare.Input, warnings []string, err error) {
	file, n, err := cutRunNumber(path)
	if err != nil {
		return s, nil, err
	}
	set, err := readLaunches(file, false, nil)
	var losses []record.Result
	for _, f := range sliceutil.Pointers(set.Files) {
		s.Samples, losses = append(s.Samples, f.launches.samples...), append(losses, f.launches.losses...)
	}
	if n > 0 && len(s.Samples) > 0 {
		if s.Samples = nthRun(s.Samples, n); s.Samples == nil {
			return s, set.Warnings, cmp.Or(err, fmt.Errorf("%s: it holds fewer than %d runs", file, n))
		}
		losses = sliceutil.Filter(losses, func(r record.Result) bool { return r.Run == s.Samples[0].Run })
	}
	s.LostNodes = sliceutil.Map(losses, func(r record.Result) string { return textfmt.Hostlist(r.Incident.Nodes) + ": " + r.Error })
	return s, set.Warnings, err
}

// cutRunNumber splits FILE#N. It returns path and 0 if path exists or does not have that form.
func cutRunNumber(path string) (file string, n int, err error) {
	at := strings.LastIndexByte(path, '#')
	if at < 0 || exists(path) {
		return path, 0, nil
	}
	file = path[:at]
	if n, err := strconv.Atoi(path[at+1:]); err == nil && n > 0 {
		return file, n, nil
	}
	if file == "-" || exists(file) {
		return "", 0, fmt.Errorf("%s: %w", path, ErrRunNumber)
	}
	return path, 0, nil
}

// nthRun returns the results of the n-th run, counted from 1.
func nthRun(all []compare.Sample, n int) (results []compare.Sample) {
	number := map[string]int{}
	for _, r := range all {
		if _, ok := number[r.Run]; !ok {
			number[r.Run] = len(number) + 1
		}
		if number[r.Run] == n {
			results = append(results, r)
		}
	}
	return results
}

// ReadBaseline reads the files of a directory, the oldest first, except those that the arguments of the comparison name. Users
// retire results by moving them into a subdirectory.
func ReadBaseline(dir string, args []string) (s compare.Input, history compare.History, warnings []string, err error) {
	var skip []fs.FileInfo
	for _, arg := range args {
		_, path := cutLabel(arg)
		if info, err := os.Stat(path); err == nil {
			skip = append(skip, info)
		}
	}
	set, err := readLaunches(dir, true, skip)
	// The age of a file is that of its first record, or of the file if no record has a time.
	began := func(f *File) time.Time { return cmp.Or(f.launches.began, f.source.Changed) }
	files := sliceutil.Pointers(set.Files)
	slices.SortFunc(files, func(a, b *File) int {
		return cmp.Or(began(a).Compare(began(b)), textfmt.CompareNatural(a.Path, b.Path))
	})
	var samples []compare.Sample
	history = compare.History{}
	for _, f := range files {
		for _, r := range f.launches.samples {
			if other, taken := history[r.Run]; taken && other != f.Path && r.IsImported() { // each night's log may have the same name
				r.Run = f.Path + ": " + r.Run
			}
			samples, history[r.Run] = append(samples, r), f.Path
		}
	}
	if err == nil && len(samples) == 0 {
		err = fmt.Errorf("%s: %w", dir, ErrNoResults)
	}
	return compare.Input{Label: "baseline", Samples: samples}, history, set.Warnings, err
}

// MakeLabelsUnique prefixes equal labels with as many directories as distinguish them, and numbers those that are
// still equal. args holds the argument that each variant was read from.
func MakeLabelsUnique(variants []compare.Input, args []string) {
	byLabel := map[string][]int{}
	for i, v := range variants {
		byLabel[v.Label] = append(byLabel[v.Label], i)
	}
	for _, indexes := range byLabel {
		if len(indexes) > 1 {
			prefixDirs(variants, args, indexes)
		}
	}
	count := map[string]int{}
	for i := range variants {
		label := variants[i].Label
		count[label]++
		if count[label] > 1 {
			variants[i].Label = fmt.Sprintf("%s (%d)", label, count[label])
		}
	}
}

// prefixDirs prefixes the labels at the indexes with the fewest directories that make them all different, if any do.
func prefixDirs(variants []compare.Input, args []string, indexes []int) {
	dirs := make([][]string, len(indexes))
	depth := 0
	for k, i := range indexes {
		abs, err := filepath.Abs(args[i])
		if err != nil || !strings.HasPrefix(filepath.Base(abs), variants[i].Label) {
			return // labelled by the user, or standard input
		}
		dirs[k] = strings.Split(strings.Trim(filepath.ToSlash(filepath.Dir(abs)), "/"), "/")
		depth = max(depth, len(dirs[k]))
	}
	for n := 1; n <= depth; n++ {
		distinct := map[string]bool{}
		labels := make([]string, len(indexes))
		for k, i := range indexes {
			labels[k] = strings.Join(dirs[k][max(len(dirs[k])-n, 0):], "/") + "/" + variants[i].Label
			distinct[labels[k]] = true
		}
		if len(distinct) == len(indexes) {
			for k, i := range indexes {
				variants[i].Label = labels[k]
			}
			return
		}
	}
}
