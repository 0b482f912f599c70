package main

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
)

// formatsText reports whether a function writes output, or returns only text that it has put together.
func (p *pkg) formatsText(fn *ast.FuncDecl) bool {
	isOutput := func(f *ast.Field) bool {
		return slices.Contains([]string{"io.Writer", "*strings.Builder", "*bytes.Buffer"}, types.ExprString(f.Type))
	}
	if slices.ContainsFunc(fn.Type.Params.List, isOutput) {
		return true
	}
	if r := fn.Type.Results; r == nil || !sliceutil.All(r.List, func(f *ast.Field) bool { return p.isText(f.Type) }) {
		return false
	}
	return p.hasFormatting(fn.Body)
}

// isText reports whether an expression is a string or a list of them. Named types, such as verdicts, are not text.
func (p *pkg) isText(e ast.Expr) bool {
	t := p.info.TypeOf(e)
	return t != nil && strings.TrimLeft(t.String(), "[]") == "string"
}

func (p *pkg) hasFormatting(n ast.Node) bool {
	for n := range ast.Preorder(n) {
		if p.isFormatting(n) {
			return true
		}
	}
	return false
}

// isFormatting reports whether a node is a sentence, a concatenation, or a call that formats.
func (p *pkg) isFormatting(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.BasicLit:
		return n.Kind == token.STRING && strings.Contains(n.Value, " ")
	case *ast.BinaryExpr:
		return n.Op == token.ADD && p.isText(n)
	case *ast.CallExpr:
		name := types.ExprString(n.Fun)
		return strings.HasPrefix(name, "fmt.") || name == "strings.Join" || strings.HasPrefix(name, "textfmt.") && name != "textfmt.AppendUnique"
	}
	return false
}

// isIgnored reports whether a node only formats text, passes an error on, or reserves memory.
func (p *pkg) isIgnored(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.AssignStmt:
		return sliceutil.All(n.Lhs, p.isText) && (n.Tok == token.ADD_ASSIGN || p.hasFormatting(n))
	case *ast.ExprStmt:
		return p.isFormatting(n.X)
	case *ast.IfStmt:
		return n.Init == nil && p.areIgnored(n.Body.List) && (n.Else == nil || p.isIgnored(n.Else))
	case *ast.BlockStmt:
		return p.areIgnored(n.List)
	case *ast.CaseClause:
		return p.areIgnored(n.Body)
	case *ast.BinaryExpr:
		return p.isFormatting(n) || p.info.TypeOf(n.X) == types.Universe.Lookup("error").Type()
	case *ast.CallExpr:
		return p.isFormatting(n) || types.ExprString(n.Fun) == "make"
	}
	return false
}

func (p *pkg) areIgnored(list []ast.Stmt) bool {
	return len(list) > 0 && sliceutil.All(list, func(s ast.Stmt) bool { return p.isIgnored(s) })
}
