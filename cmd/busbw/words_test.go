package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"slices"
	"strings"
	"testing"

	"busbw/reports/testkit/sourcetest"
)

// Values that one package writes and another interprets are constants, most of them in reports/record/constants.go.
// Code must not compare or look up their literal text.
func TestNoWordIsComparedAsLiteral(t *testing.T) {
	// These compare what other programs wrote,
	others := []string{"reports/imports", "reports/base/textio", "reports/imports/nccllog", "reports/testkit/recordtest", "coordinator/pairs/parse", "rdma/ibdiag", "worker/capture", "coordinator/cables", "worker/gpu/gputest/ptxvm", "worker/topo/topologyfile.go", "coordinator/plan/cluster.go",
		"reports/record/ncclpath"}
	// and these are names of columns, flags, settings and a command, the same by chance.
	chance := []string{`reports/compare/differences.go "memory"`, `reports/compare/differences.go "link"`, `cmd/busbw/flags_slurm.go "pairs"`,
		`cmd/busbw/completion.go "memory"`, `cmd/busbw/getopt.go "memory"`, `coordinator/plan/ncclfit.go "gpu"`,
		`reports/terminal/command.go "rdma"`, `coordinator/settings/manifest.go "run"`, `coordinator/settings/shell_launch.go "run"`}
	files, names, literals := token.NewFileSet(), map[string]string{}, map[*ast.BasicLit]bool{}
	compared := func(es ...ast.Expr) {
		for _, e := range es {
			if b, ok := e.(*ast.BasicLit); ok && b.Kind == token.STRING {
				literals[b] = true
			}
		}
	}
	err := sourcetest.WalkDir("../..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		f, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, d := range f.Decls {
			if g, ok := d.(*ast.GenDecl); ok && g.Tok == token.CONST && slices.Contains([]string{"record", "fmtutil", "compare", "conclusion", "naming", "transport", "collectives"}, f.Name.Name) {
				for _, s := range g.Specs {
					v := s.(*ast.ValueSpec)
					for i := range v.Values {
						if b, ok := v.Values[i].(*ast.BasicLit); ok && b.Kind == token.STRING && v.Names[i].IsExported() {
							names[b.Value] = f.Name.Name + "." + v.Names[i].Name
						}
					}
				}
			}
		}
		for _, o := range others {
			if strings.HasPrefix(path, "../../"+o) {
				return nil
			}
		}
		ast.Inspect(f, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.BinaryExpr:
				if n.Op == token.EQL || n.Op == token.NEQ {
					compared(n.X, n.Y)
				}
			case *ast.IndexExpr:
				compared(n.Index)
			case *ast.SwitchStmt:
				for _, c := range n.Body.List {
					compared(c.(*ast.CaseClause).List...)
				}
			}
			return true
		})
		return nil
	})
	if err != nil || len(names) < 50 || len(literals) < 50 {
		t.Fatalf("%d constants, %d literals, %v", len(names), len(literals), err)
	}
	for l := range literals {
		at := files.Position(l.Pos())
		if name := names[l.Value]; name != "" && !slices.Contains(chance, strings.TrimPrefix(at.Filename, "../../")+" "+l.Value) {
			t.Errorf("%s compares %s: write %s", at, l.Value, name)
		}
	}
}
