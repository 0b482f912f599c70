package lazyregexp

import (
	"go/ast"
	"go/constant"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/testkit/sourcetest"
)

// Every pattern in the module compiles. Without this test, an error would only show on first use.
func TestAllPatternsCompile(t *testing.T) {
	for _, expr := range expressions(t) {
		if _, err := regexp.Compile(expr); err != nil {
			t.Error(err)
		}
	}
}

// expressions returns the arguments of all calls of New in the module.
func expressions(t *testing.T) (found []string) {
	err := sourcetest.WalkDir("../../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") {
			return err
		}
		b, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(b), "lazyregexp.New(") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, b, 0)
		if err != nil {
			return err
		}
		constants := packageConstants(t, filepath.Dir(path))
		ast.Inspect(file, func(n ast.Node) bool {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				return true
			}
			if f, ok := call.Fun.(*ast.SelectorExpr); !ok || f.Sel.Name != "New" || len(call.Args) != 1 {
				return true
			} else if pkg, ok := f.X.(*ast.Ident); !ok || pkg.Name != "lazyregexp" {
				return true
			}
			text, err := types.Eval(token.NewFileSet(), constants, token.NoPos, types.ExprString(call.Args[0]))
			if err != nil || text.Value == nil {
				t.Errorf("%s: a pattern is not a constant of its package, so it cannot be tested", path)
				return true
			}
			found = append(found, constant.StringVal(text.Value))
			return true
		})
		return nil
	})
	if err != nil || len(found) < 100 {
		t.Errorf("%d patterns, %v; there are more", len(found), err)
	}
	return found
}

// packageConstants returns the top-level constants of the package in dir, from which patterns may be built.
func packageConstants(t *testing.T, dir string) *types.Package {
	paths, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	positions := token.NewFileSet()
	var files []*ast.File
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		file.Decls = slices.DeleteFunc(file.Decls, func(d ast.Decl) bool {
			group, ok := d.(*ast.GenDecl)
			return !ok || group.Tok != token.CONST
		})
		files = append(files, file)
	}
	config := types.Config{Error: func(error) {}} // constants that need a type or an import stay without a value
	pkg, _ := config.Check(dir, positions, files, nil)
	return pkg
}
