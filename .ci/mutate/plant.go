package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// selector is added to each package. It uses files beside the test binary, because some tests start that with a clean
// environment: BINARY.active holds the numbers of the active faults, and BINARY.reached gets those whose statement ran.
const selector = `package %s

import ("fmt"; "os"; "strconv"; "strings"; "sync/atomic")

var mutantProgram, _ = os.Executable()

var mutantBinary = strings.TrimSuffix(mutantProgram, ".test") + ".test"

var mutantSeen [%d]atomic.Bool

var mutantActive = func() (active [len(mutantSeen)]bool) {
	text, _ := os.ReadFile(mutantBinary + ".active")
	for _, word := range strings.Fields(string(text)) {
		if id, _ := strconv.Atoi(word); id < len(active) {
			active[id] = true
		}
	}
	return active
}()

func mutantReach(id int) {
	if !mutantSeen[id].Load() && !mutantSeen[id].Swap(true) {
		f, _ := os.OpenFile(mutantBinary+".reached", os.O_WRONLY|os.O_APPEND, 0)
		fmt.Fprintln(f, id)
		f.Close()
	}
}
`

// plant returns the text of the package's files that have faults of the sample, by path.
func (p *pkg) plant(sample []*fault) map[string]string {
	files, last := map[string]string{}, 0
	for _, file := range p.files {
		own := filter(sample, func(f *fault) bool { return f.file == file })
		if len(own) > 0 {
			files[file.path], last = file.plant(own), max(last, own[len(own)-1].id)
		}
	}
	files[filepath.Join(p.Dir, "mutant_selector.go")] = fmt.Sprintf(selector, p.files[0].tree.Name.Name, last+1)
	return files
}

// plant appends a faulty copy of each fault's function, which the original calls while that fault is active.
func (s *source) plant(faults []*fault) string {
	prologues := map[token.Pos]string{}
	var copies, out strings.Builder
	for _, f := range faults {
		fn, suffix := f.function, fmt.Sprint("Mutant", f.id)
		at, call := fn.Body.Lbrace+1, forward(fn, fn.Name.Name+suffix)
		prologues[at] = fmt.Sprintf("if mutantActive[%d] { %s }; %s", f.id, call, prologues[at])
		prologues[f.statement] += fmt.Sprintf("mutantReach(%d); ", f.id)
		fmt.Fprintf(&copies, "\n//line /mutant%d:1\n%s%s%s%s%s\n", f.id,
			s.between(fn.Pos(), fn.Name.End()), suffix, s.between(fn.Name.End(), f.node.Pos()), f.with, s.between(f.node.End(), fn.End()))
	}
	done := s.tree.FileStart
	for _, at := range slices.Sorted(maps.Keys(prologues)) {
		out.WriteString(s.between(done, at) + prologues[at])
		done = at
	}
	return out.String() + s.between(done, s.tree.FileEnd) + copies.String()
}

// forward returns statements that pass a call of fn on to the function or method name.
func forward(fn *ast.FuncDecl, name string) string {
	if fn.Recv != nil {
		name = arguments(fn.Recv) + "." + name
	}
	if fn.Type.TypeParams != nil {
		name += "[" + arguments(fn.Type.TypeParams) + "]"
	}
	call := name + "(" + arguments(fn.Type.Params) + ")"
	if fn.Type.Results == nil {
		return call + "; return"
	}
	return "return " + call
}

// arguments lists the names of parameters. One that has none is "_".
func arguments(params *ast.FieldList) string {
	var names []string
	for _, field := range params.List {
		if field.Names == nil {
			names = append(names, "_")
		}
		for _, n := range field.Names {
			names = append(names, n.Name)
		}
		if _, ok := field.Type.(*ast.Ellipsis); ok {
			names[len(names)-1] += "..."
		}
	}
	return strings.Join(names, ", ")
}

func canForward(fn *ast.FuncDecl) bool {
	return !strings.Contains(arguments(fn.Type.Params), "_") && (fn.Recv == nil || arguments(fn.Recv) != "_")
}

// draw returns the first n faults that compile, numbered from 1.
func draw(all []*fault, n int) ([]*fault, error) {
	all = filter(all, func(f *fault) bool { return canForward(f.function) })
	for {
		sample := all[:min(n, len(all))]
		for i, f := range sample {
			f.id = i + 1
		}
		invalid := map[int]bool{}
		for _, p := range packagesOf(sample) {
			if err := p.findInvalid(sample, invalid); err != nil {
				return nil, err
			}
		}
		if len(invalid) == 0 {
			return sample, nil
		}
		all = slices.DeleteFunc(all, func(f *fault) bool { return invalid[f.id] })
	}
}

func packagesOf(sample []*fault) (packages []*pkg) {
	for _, f := range sample {
		if !slices.Contains(packages, f.pkg) {
			packages = append(packages, f.pkg)
		}
	}
	return packages
}

// findInvalid adds the numbers of the package's faults that have a type error, such as a constant index out of range.
func (p *pkg) findInvalid(sample []*fault, invalid map[int]bool) (err error) {
	var trees []*ast.File
	files := p.plant(sample)
	for _, file := range p.files {
		if files[file.path] == "" {
			trees = append(trees, file.tree)
		}
	}
	for path, text := range files {
		tree, err := parser.ParseFile(p.fset, path, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		trees = append(trees, tree)
	}
	config := types.Config{Importer: p.importer, Error: func(e error) {
		var id int
		if n, _ := fmt.Sscanf(e.Error(), "/mutant%d:", &id); n == 0 {
			err = errors.Join(err, e)
			return
		}
		invalid[id] = true
	}}
	_, _ = config.Check(p.ImportPath, p.fset, trees, nil) // config.Error has seen all errors
	return err
}
