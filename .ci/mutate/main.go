// Mutate measures how many planted faults the -short tests catch. Run it in the module's root:
//
//	go run ./.ci/mutate -seed 1 -n 60 ./worker/judge ./reports/compare
//
// It draws a sample of one-line faults and compiles all of them into each test binary, where a file switches them on.
// The faults meet the tests of their own package first, and the survivors those of the packages that import it.
// The source tree is not changed.
package main

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"reflect"
	"regexp"
	"slices"
	"time"
)

type options struct {
	seed  uint64
	count int
	only  string
	users bool
	limit time.Duration
}

func main() {
	var o options
	flag.Uint64Var(&o.seed, "seed", 1, "selects the sample")
	flag.IntVar(&o.count, "n", 60, "faults in the sample")
	flag.StringVar(&o.only, "only", "", "draw only from the faults whose description matches this regular expression")
	flag.BoolVar(&o.users, "users", true, "try survivors against the tests of the packages that import theirs")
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
func run(o options, patterns []string) ([]*fault, error) {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return nil, err
	}
	targets, err := load(patterns)
	if err != nil {
		return nil, err
	}
	var all []*fault
	for _, p := range targets {
		all = append(all, findFaults(p)...)
	}
	all = filter(all, func(f *fault) bool { return only.MatchString(f.String()) })
	rand.New(rand.NewPCG(o.seed, 0)).Shuffle(len(all), reflect.Swapper(all))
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
	l := lab{dir: dir, limit: o.limit}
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

// survivors returns the faults of some packages that no test has caught so far.
func survivors(sample []*fault, packages ...string) []*fault {
	return filter(sample, func(f *fault) bool { return f.caughtBy == "" && slices.Contains(packages, f.pkg.ImportPath) })
}

func filter(faults []*fault, keep func(*fault) bool) []*fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f *fault) bool { return !keep(f) })
}

func report(sample []*fault) {
	planted, caught, total := map[string]int{}, map[string]int{}, 0
	var lines []string
	for _, f := range sample {
		planted[f.pkg.ImportPath]++
		switch {
		case f.caughtBy != "":
			caught[f.pkg.ImportPath]++
			total++
		case f.reached:
			lines = append(lines, "SURVIVED   "+f.String())
		default:
			lines = append(lines, "UNREACHED  "+f.String())
		}
	}
	slices.Sort(lines)
	for _, line := range lines {
		fmt.Println(line)
	}
	for _, path := range slices.Sorted(maps.Keys(planted)) {
		fmt.Printf("%-28s %d of %d\n", path, caught[path], planted[path])
	}
	fmt.Printf("caught %d of %d faults (%.0f %%)\n", total, len(sample), 100*float64(total)/float64(max(len(sample), 1)))
}
