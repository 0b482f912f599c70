package main

import (
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"math"
	"path"
	"slices"
	"strings"
)

// A fault replaces one expression or statement of a function.
type fault struct {
	site
	node       ast.Node
	kind, with string

	id       int
	reached  bool   // some test runs its statement
	caughtBy string // a test
}

// A site is a statement of a function.
type site struct {
	pkg       *pkg
	file      *source
	function  *ast.FuncDecl
	statement token.Pos // of the innermost statement in a block
}

func (f *fault) String() string {
	at := f.pkg.fset.Position(f.node.Pos())
	at.Filename = path.Join(f.pkg.ImportPath, path.Base(at.Filename))
	text := fmt.Sprintf("%s %s: %.160s → %.160s", at, f.kind, f.text(f.node), f.with)
	return strings.Join(strings.Fields(text), " ")
}

func (s site) text(n ast.Node) string { return s.file.between(n.Pos(), n.End()) }

// A finder is an ast.Visitor that collects the faults below a node.
type finder struct {
	site
	block []ast.Stmt // the innermost
	found *[]*fault
}

func findFaults(p *pkg, withText bool) (found []*fault) {
	for _, file := range p.files {
		for _, d := range file.tree.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Body != nil && (withText || !p.formatsText(fn)) {
				ast.Walk(finder{site: site{pkg: p, file: file, function: fn}, found: &found}, fn.Body)
			}
		}
	}
	return found
}

func (v finder) add(n ast.Node, kind, with string) {
	*v.found = append(*v.found, &fault{site: v.site, node: n, kind: kind, with: with})
}

func (v finder) Visit(n ast.Node) ast.Visitor {
	if n == nil || v.pkg.isIgnored(n) {
		return nil
	}
	if e, ok := n.(ast.Expr); ok && v.pkg.info.Types[e].Value != nil {
		v.changeConstant(e)
		return nil
	}
	if v.isInBlock(n) {
		v.statement = n.Pos()
	}
	switch n := n.(type) {
	case *ast.BlockStmt:
		v.block = n.List
		v.removeStatements()
	case *ast.CaseClause:
		v.block = n.Body
		v.removeStatements()
	case *ast.BinaryExpr:
		v.changeOperator(n)
	case *ast.CallExpr:
		if other := map[string]string{"min": "max", "max": "min"}[v.text(n.Fun)]; other != "" {
			v.add(n, "arithmetic", other+v.file.between(n.Lparen, n.End()))
		}
	}
	return v
}

// isInBlock reports whether another statement may be put before a node.
func (v finder) isInBlock(n ast.Node) bool {
	switch n.(type) {
	case *ast.CaseClause, *ast.CommClause:
		return false
	}
	return slices.ContainsFunc(v.block, func(s ast.Stmt) bool { return s == n })
}

func (v finder) removeStatements() {
	for _, s := range v.block {
		v.statement = s.Pos()
		if isRemovable(s) && !v.pkg.isIgnored(s) {
			v.add(s, "removed", "if false { "+v.text(s)+" }") // its variables are still used
		}
	}
}

func isRemovable(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.AssignStmt:
		return s.Tok != token.DEFINE
	case *ast.IncDecStmt, *ast.ExprStmt, *ast.BranchStmt:
		return true
	}
	return false
}

// changeConstant adds one to a small number and doubles a large one. A fraction shrinks, so that it stays one.
func (v finder) changeConstant(e ast.Expr) {
	c := v.pkg.info.Types[e]
	_, isPlain := c.Type.(*types.Basic) // no enumeration
	if !is(c.Type, types.IsNumeric) || !isPlain && c.Type.String() != "time.Duration" {
		return
	}
	value, _ := constant.Float64Val(c.Value)
	change := "+ 1"
	switch {
	case value != math.Trunc(value):
		change = "* 0.8"
	case math.Abs(value) >= 10:
		change = "* 2"
	}
	v.add(e, "constant", fmt.Sprintf("((%s) %s)", v.text(e), change))
}

func (v finder) changeOperator(e *ast.BinaryExpr) {
	x, y := v.text(e.X), v.text(e.Y)
	if neutral := map[token.Token]string{token.LAND: "true ||", token.LOR: "false &&"}[e.Op]; neutral != "" {
		for _, term := range []ast.Expr{e.X, e.Y} {
			if inner, ok := term.(*ast.BinaryExpr); !ok || inner.Op != e.Op {
				v.add(term, "dropped", fmt.Sprintf("(%s (%s))", neutral, v.text(term)))
			}
		}
		return
	}
	with := func(kind string, operators map[string]string) {
		if op := operators[e.Op.String()]; op != "" {
			v.add(e, kind, x+" "+op+" "+y)
		}
	}
	with("flipped", map[string]string{"<": ">=", "<=": ">", ">": "<=", ">=": "<", "==": "!=", "!=": "=="})
	if !is(v.pkg.info.TypeOf(e.X), types.IsNumeric) {
		return
	}
	with("arithmetic", map[string]string{"+": "-", "-": "+", "*": "/", "/": "*", "%": "/"})
	if is(v.pkg.info.TypeOf(e.X), types.IsFloat) && y != "0" { // two measurements are hardly ever equal
		with("shifted", map[string]string{"<": "< 1.1 *", "<=": "<= 1.1 *", ">": "> 1.1 *", ">=": ">= 1.1 *"})
		return
	}
	with("shifted", map[string]string{"<": "<=", "<=": "<", ">": ">=", ">=": ">"})
}

func is(t types.Type, kind types.BasicInfo) bool {
	if t == nil {
		return false
	}
	basic, ok := t.Underlying().(*types.Basic)
	return ok && basic.Info()&kind != 0
}
