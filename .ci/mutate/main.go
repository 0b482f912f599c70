// Mutate measures how many planted faults the -short tests catch. Run it in the module's root:
//
//	go run ./.ci/mutate -seed 1 -n 60 ./worker/judge ./reports/compare
//
// An argument may also be a Go file, which limits the faults of its package to the files that are named.
//
// It draws a sample of one-line faults and compiles all of them into each test binary, where a file switches them on.
// The faults meet the tests of their own package first, and the survivors those of the packages that import it.
// The source tree is not changed. No fault swaps fields or arguments.
//
// This tries all faults of one file. With the same journal, a second run tries only the survivors:
//
//	go run ./.ci/mutate -users=false -n 1000 -only level.go -journal caught.txt -limit 100ms ./coordinator/pairs
package main

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

type options struct {
	seed    uint64
	count   int
	only    string
	tests   string
	journal journal
	users   bool
	text    bool
	limit   time.Duration // CPU time of a test
}

func main() {
	var o options
	flag.Uint64Var(&o.seed, "seed", 1, "selects the sample")
	flag.IntVar(&o.count, "n", 60, "faults in the sample")
	flag.StringVar(&o.only, "only", "", "draw only from the faults whose description matches this regular expression")
	flag.StringVar(&o.tests, "run", "", "try only the tests whose name matches this regular expression")
	flag.StringVar(&o.journal.path, "journal", "", "add the caught faults to this file, and leave out those that it has")
	flag.BoolVar(&o.users, "users", true, "try survivors against the tests of the packages that import theirs")
	flag.BoolVar(&o.text, "text", false, "also plant faults in functions that return text, such as the reason against a pass")
	flag.DurationVar(&o.limit, "limit", 30*time.Second, "leave out the tests that need more CPU time")
	flag.Parse()
	sample, err := run(o, flag.Args())
	if err != nil {
		fmt.Fprintln(os.Stderr, "mutate:", err)
		os.Exit(1)
	}
	report(sample)
}

// run draws a sample of faults, and tries it.
func run(o options, args []string) ([]*fault, error) {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return nil, err
	}
	patterns, files, err := splitArguments(args)
	if err != nil {
		return nil, err
	}
	targets, err := load(patterns)
	if err != nil {
		return nil, err
	}
	all, err := faultsIn(targets, files, o.text)
	if err != nil {
		return nil, err
	}
	caught, err := o.journal.read()
	if err != nil {
		return nil, err
	}
	all = filter(all, func(f *fault) bool { return only.MatchString(f.String()) && !caught[f.key()] })
	shuffle(all, o.seed)
	sample, err := draw(all, o.count)
	if err != nil {
		return nil, err
	}
	fmt.Printf("%d of %d faults, seed %d\n", len(sample), len(all), o.seed)
	dir, err := os.MkdirTemp("", "mutate")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	l := lab{dir: dir, options: o}
	if err := l.writeOverlay(sample); err != nil {
		return nil, err
	}
	for _, p := range targets {
		if err := l.try(p.listing, survivors(sample, p.ImportPath)); err != nil {
			return nil, err
		}
	}
	if o.users {
		err = l.tryUsers(sample)
	}
	return sample, err
}

// splitArguments returns the patterns of all packages that args name, and the absolute paths of the Go files among args.
func splitArguments(args []string) (patterns, files []string, err error) {
	for _, arg := range args {
		if filepath.Ext(arg) != ".go" {
			patterns = append(patterns, arg)
			continue
		}
		file, err := filepath.Abs(arg)
		if err != nil {
			return nil, nil, err
		}
		patterns, files = append(patterns, filepath.Dir(file)), append(files, file)
	}
	return patterns, files, nil
}

// faultsIn returns the faults of the packages. If some of a package's files are among files, only those count.
func faultsIn(targets []*pkg, files []string, withText bool) (all []*fault, err error) {
	unknown := slices.Clone(files)
	for _, p := range targets {
		isWhole := !slices.ContainsFunc(files, func(file string) bool { return filepath.Dir(file) == p.Dir })
		isChosen := func(f *fault) bool { return isWhole || slices.Contains(files, f.file.path) }
		all = append(all, filter(findFaults(p, withText), isChosen)...)
		for _, s := range p.files {
			unknown = slices.DeleteFunc(unknown, func(file string) bool { return file == s.path })
		}
	}
	if len(unknown) > 0 {
		return nil, fmt.Errorf("cannot plant faults in %s: expected an existing Go file that is no test and does not use cgo", unknown[0])
	}
	return all, nil
}

// shuffle orders faults by a hash, so that a change to one function leaves the rest of a sample as it is.
func shuffle(faults []*fault, seed uint64) {
	hashes := map[*fault]string{}
	for _, f := range faults {
		hashes[f] = hash(fmt.Sprintln(seed, f.key()))
	}
	slices.SortFunc(faults, func(a, b *fault) int { return cmp.Compare(hashes[a], hashes[b]) })
}

// survivors returns the faults of some packages that no test has caught so far.
func survivors(sample []*fault, packages ...string) []*fault {
	return filter(sample, func(f *fault) bool { return f.caughtBy == "" && slices.Contains(packages, f.pkg.ImportPath) })
}

func filter(faults []*fault, keep func(*fault) bool) []*fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f *fault) bool { return !keep(f) })
}

func report(sample []*fault) {
	planted, caught, total := map[string]int{}, map[string]int{}, 0
	for _, f := range slices.SortedFunc(slices.Values(sample), func(a, b *fault) int { return int(a.node.Pos() - b.node.Pos()) }) {
		planted[f.pkg.ImportPath]++
		switch {
		case f.caughtBy != "":
			caught[f.pkg.ImportPath]++
			total++
		case f.reached:
			fmt.Println("SURVIVED  ", f)
		default:
			fmt.Println("UNREACHED ", f)
		}
	}
	for _, path := range slices.Sorted(maps.Keys(planted)) {
		fmt.Printf("%-28s %d of %d\n", path, caught[path], planted[path])
	}
	fmt.Printf("caught %d of %d faults (%.0f %%)\n", total, len(sample), 100*float64(total)/float64(max(len(sample), 1)))
}
