package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
)

// A listing is what go list says about a package.
type listing struct {
	ImportPath, Name, Dir, Export string
	GoFiles, Imports              []string
	TestGoFiles, XTestGoFiles     []string
	DepOnly, Standard             bool
}

func goList(args ...string) (all []listing, err error) {
	cmd := exec.Command("go", append([]string{"list", "-json"}, args...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var l listing
		if err := d.Decode(&l); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		all = append(all, l)
	}
	return all, nil
}

// A pkg is a package in which faults are planted.
type pkg struct {
	listing
	fset     *token.FileSet
	importer types.Importer
	info     types.Info
	files    []*source
}

type source struct {
	path, text string
	tree       *ast.File
}

// selectorImports is a package that depends on all that the selector imports.
const selectorImports = "flag"

func load(patterns []string) (targets []*pkg, err error) {
	all, err := goList(append([]string{"-export", "-deps", selectorImports}, patterns...)...)
	if err != nil {
		return nil, err
	}
	fset, exports := token.NewFileSet(), map[string]string{}
	imports := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for _, l := range all { // dependencies come first
		exports[l.ImportPath] = l.Export
		if l.DepOnly || l.Standard {
			continue
		}
		p := &pkg{listing: l, fset: fset, importer: imports, info: types.Info{Types: map[ast.Expr]types.TypeAndValue{}}}
		if err := p.parse(); err != nil {
			return nil, err
		}
		targets = append(targets, p)
	}
	return targets, nil
}

func (p *pkg) parse() error {
	var trees []*ast.File
	for _, name := range p.GoFiles {
		path := filepath.Join(p.Dir, name)
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		tree, err := parser.ParseFile(p.fset, path, text, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		p.files, trees = append(p.files, &source{path, string(text), tree}), append(trees, tree)
	}
	_, err := (&types.Config{Importer: p.importer}).Check(p.ImportPath, p.fset, trees, &p.info)
	return err
}

func (s *source) offset(pos token.Pos) int { return int(pos - s.tree.FileStart) }

func (s *source) between(from, to token.Pos) string { return s.text[s.offset(from):s.offset(to)] }
