package findingid

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"strconv"
	"strings"
	"testing"

	"busbw/reports/testkit/sourcetest"
)

// TestListMatchesSource checks that every id in the source is listed, and that every listed id is emitted.
func TestListMatchesSource(t *testing.T) {
	src := parseSource(t, "../../..")
	listed := map[string]bool{}
	for _, e := range All() {
		if listed[e.ID] || e.Meaning == "" {
			t.Errorf("%q is listed twice, or has no meaning", e.ID)
		}
		if e.Kind == "" || e.Basis == "" || e.Role == "" {
			t.Errorf("%q must declare its kind, basis and role", e.ID)
		}
		listed[e.ID] = true
	}
	for name, value := range src.constants["findingid"] {
		if id, _ := src.resolve("findingid", value); !listed[id] {
			t.Errorf("constant %s has no row in All", name)
		}
	}
	emitted := src.emittedIDs()
	for id, position := range emitted {
		if !listed[id] {
			t.Errorf("%s: finding id %q is not listed in package findingid", position, id)
		}
	}
	for id := range listed {
		if _, ok := emitted[id]; !ok {
			t.Errorf("nothing emits finding id %q", id)
		}
	}
}

// source is the module's non-test code. Its maps are keyed by package name. It is not type-checked, which would take
// seconds.
type source struct {
	fset      *token.FileSet
	files     []*ast.File
	constants map[string]map[string]ast.Expr
	idIndex   map[string]map[string]int // position of the parameter or field named "id", by function or struct name
}

func parseSource(t *testing.T, root string) *source {
	t.Helper()
	src := &source{fset: token.NewFileSet(), constants: map[string]map[string]ast.Expr{}, idIndex: map[string]map[string]int{}}
	err := sourcetest.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isTestCode := strings.HasSuffix(d.Name(), "test") && d.Name() != "perftest" && d.Name() != "selftest"
		if d.IsDir() && (d.Name() == "testdata" || isTestCode) {
			return fs.SkipDir // test helpers may invent ids
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		file, err := parser.ParseFile(src.fset, path, nil, parser.SkipObjectResolution)
		if err == nil {
			src.add(file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return src
}

// add records a file's constants, and its functions and structs that take an id.
func (s *source) add(file *ast.File) {
	pkg := file.Name.Name
	s.files = append(s.files, file)
	if s.constants[pkg] == nil {
		s.constants[pkg] = map[string]ast.Expr{}
		s.idIndex[pkg] = map[string]int{}
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GenDecl:
			for _, spec := range n.Specs {
				if v, ok := spec.(*ast.ValueSpec); ok && n.Tok == token.CONST && (pkg != "findingid" || v.Type == nil) { // ids are untyped
					for i, value := range v.Values {
						s.constants[pkg][v.Names[i].Name] = value
					}
				}
			}
		case *ast.FuncDecl:
			if i := indexOfID(n.Type.Params); i >= 0 {
				s.idIndex[pkg][n.Name.Name] = i
			}
		case *ast.TypeSpec:
			if st, ok := n.Type.(*ast.StructType); ok && indexOfID(st.Fields) >= 0 {
				s.idIndex[pkg][n.Name.Name] = indexOfID(st.Fields)
			}
		}
		return true
	})
}

// indexOfID returns the position of the field or parameter named "id", or -1.
func indexOfID(fields *ast.FieldList) int {
	i := 0
	for _, field := range fields.List {
		for _, name := range field.Names {
			if name.Name == "id" {
				return i
			}
			i++
		}
	}
	return -1
}

// resolve returns the value of a string literal or constant that is used in package pkg.
func (s *source) resolve(pkg string, e ast.Expr) (string, bool) {
	switch e := e.(type) {
	case *ast.BasicLit:
		value, err := strconv.Unquote(e.Value)
		return value, err == nil && value != ""
	case *ast.Ident:
		return s.resolve(pkg, s.constants[pkg][e.Name])
	case *ast.SelectorExpr:
		if x, ok := e.X.(*ast.Ident); ok {
			return s.resolve(x.Name, e.Sel)
		}
	}
	return "", false
}

// emittedIDs returns the ids that the source emits, each with one position. An id counts as emitted if it is
//   - the ID in a Finding literal;
//   - a field or argument named "id", in a file that mentions findings;
//   - a constant of this package that is used other than in a comparison.
func (s *source) emittedIDs() map[string]token.Position {
	emitted := map[string]token.Position{}
	for _, file := range s.files {
		pkg := file.Name.Name
		emit := func(e ast.Expr) {
			if id, ok := s.resolve(pkg, e); ok {
				emitted[id] = s.fset.Position(e.Pos())
			}
		}
		hasFindings := mentionsFindings(file)
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.BinaryExpr:
				return n.Op != token.EQL && n.Op != token.NEQ
			case *ast.SelectorExpr:
				if lastName(n.X) == "findingid" {
					emit(n)
				}
			case *ast.AssignStmt:
				for i, lhs := range n.Lhs {
					field, ok := lhs.(*ast.SelectorExpr)
					if ok && hasFindings && strings.EqualFold(field.Sel.Name, "id") && i < len(n.Rhs) {
						emit(n.Rhs[i])
					}
				}
			case *ast.CallExpr:
				if i, ok := s.idIndex[pkg][lastName(n.Fun)]; ok && hasFindings && i < len(n.Args) {
					emit(n.Args[i])
				}
			case *ast.CompositeLit:
				if hasFindings {
					s.visitIDFields(pkg, n, n.Type, emit)
				}
			}
			return true
		})
	}
	return emitted
}

// visitIDFields calls emit for the id field of a struct literal of type typ, or of each element of a slice literal.
func (s *source) visitIDFields(pkg string, lit *ast.CompositeLit, typ ast.Expr, emit func(ast.Expr)) {
	index, ok := s.idIndex[pkg][lastName(typ)]
	if !ok {
		index = -1
	}
	if st, ok := typ.(*ast.StructType); ok {
		index = indexOfID(st.Fields)
	}
	slice, _ := typ.(*ast.ArrayType)
	for i, element := range lit.Elts {
		inner, isLiteral := element.(*ast.CompositeLit)
		field, isKeyed := element.(*ast.KeyValueExpr)
		switch {
		case slice != nil && isLiteral:
			s.visitIDFields(pkg, inner, slice.Elt, emit)
		case isKeyed:
			if key := lastName(field.Key); key == "id" || key == "ID" && lastName(typ) == "Finding" {
				emit(field.Value)
			}
		case i == index:
			emit(element)
		}
	}
}

func mentionsFindings(file *ast.File) bool {
	for n := range ast.Preorder(file) {
		if id, ok := n.(*ast.Ident); ok && (id.Name == "Finding" || id.Name == "findingid") {
			return true
		}
	}
	return false
}

// lastName returns "b" for the expressions b and a.b, and "" for any other.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}
