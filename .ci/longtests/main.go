// Command longtests prints the tests that make test may not run in full: a pattern for go test -run, and then their packages.
// The other tests do the same with and without -short, for every user and on every machine, so CI does not repeat them.
//
// It reads the source below the current directory. A test is listed if it refers, through any chain of declarations, to testing.Short,
// to skiptest.NeedRoot, or to code in a test file that skips or reads the user's ID.
// Names are not resolved by scope, and a type includes all of its methods, so it errs towards listing too many.
package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
)

const module = "busbw"

// symbol is a top-level name in a package.
type symbol struct {
	pkg, name string
	inTest    bool // declared in a _test.go file, so only such files can refer to it
}

// graph holds the symbols that refer to each symbol.
type graph map[symbol][]symbol

func main() {
	tests, packages, err := longTests(os.DirFS("."))
	if err != nil {
		fmt.Fprintln(os.Stderr, "longtests:", err)
		os.Exit(1)
	}
	fmt.Printf("^(%s)$\n%s\n", strings.Join(tests, "|"), strings.Join(packages, "\n"))
}

// longTests returns the sorted names of the tests that may not run in full, and their packages.
func longTests(source fs.FS) (tests, packages []string, err error) {
	users := graph{}
	err = fs.WalkDir(source, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (entry.Name() == "testdata" || entry.Name()[0] == '.'):
			return fs.SkipDir
		case path.Ext(name) != ".go":
			return nil
		}
		text, err := fs.ReadFile(source, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
		if err == nil {
			users.addFile(path.Join(module, path.Dir(name)), strings.HasSuffix(name, "_test.go"), file)
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	for s := range users.reach(shortMode(), symbol{pkg: module + "/reports/testkit/skiptest", name: "NeedRoot"}) {
		if s.inTest && isTest(s.name) {
			tests, packages = append(tests, s.name), append(packages, s.pkg)
		}
	}
	slices.Sort(tests)
	slices.Sort(packages)
	return slices.Compact(tests), slices.Compact(packages), nil
}

func shortMode() symbol { return symbol{pkg: "testing", name: "Short"} }

// dependsOnHost reports whether a test that calls this function may do less on some machines, or for some users.
func dependsOnHost(function string) bool {
	return slices.Contains([]string{"Skip", "Skipf", "SkipNow", "Getuid", "Geteuid"}, function)
}

func isTest(name string) bool {
	return name != "TestMain" && slices.ContainsFunc([]string{"Test", "Fuzz", "Example"}, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// addFile adds the references of a file in pkg. Each test refers to its package's TestMain.
func (g graph) addFile(pkg string, inTest bool, file *ast.File) {
	imports := map[string]string{}
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		if spec.Name != nil {
			imports[spec.Name.Name] = imported
		} else {
			imports[path.Base(imported)] = imported
		}
	}
	add := func(name string, declaration ast.Node) {
		ast.Inspect(declaration, func(n ast.Node) bool {
			var used symbol
			switch n := n.(type) {
			case *ast.Ident:
				used = symbol{pkg: pkg, name: n.Name}
			case *ast.CallExpr:
				if f, ok := n.Fun.(*ast.SelectorExpr); ok && inTest && dependsOnHost(f.Sel.Name) {
					used = shortMode()
				}
			case *ast.SelectorExpr:
				if x, ok := n.X.(*ast.Ident); ok {
					used = symbol{pkg: imports[x.Name], name: n.Sel.Name}
				}
			}
			if used.pkg != "" {
				user := symbol{pkg, name, inTest}
				g[used] = append(g[used], user)
				if used.inTest = true; inTest && used.pkg == pkg {
					g[used] = append(g[used], user)
				}
			}
			return true
		})
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			add(owner(n), n)
			if main := (symbol{pkg, "TestMain", true}); isTest(owner(n)) {
				g[main] = append(g[main], symbol{pkg, owner(n), inTest})
			}
		case *ast.TypeSpec:
			add(n.Name.Name, n)
		case *ast.ValueSpec:
			for _, name := range n.Names {
				if name.Name != "_" {
					add(name.Name, n)
				}
			}
		default:
			return true
		}
		return false
	})
}

// owner returns the name of a function, or of a method's type.
func owner(f *ast.FuncDecl) string {
	if f.Recv != nil {
		for n := range ast.Preorder(f.Recv.List[0].Type) {
			if name, ok := n.(*ast.Ident); ok {
				return name.Name
			}
		}
	}
	return f.Name.Name
}

// reach returns roots and all symbols that refer to them, directly or not.
func (g graph) reach(roots ...symbol) map[symbol]bool {
	found := map[symbol]bool{}
	var visit func(symbol)
	visit = func(s symbol) {
		if !found[s] {
			found[s] = true
			for _, user := range g[s] {
				visit(user)
			}
		}
	}
	for _, root := range roots {
		visit(root)
	}
	return found
}
