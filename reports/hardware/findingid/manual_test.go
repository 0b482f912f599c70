package findingid

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/constant"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/reports/testkit/goldentest"
)

const (
	manualPage = "../../../docs/reference/findings.md"
	rulesFile  = "testdata/rules.txt"

	// tableHeader begins the generated end of the page.
	tableHeader = "A *past event* is"
	tableIntro  = tableHeader + " a fault that a live node's [kernel log](checks.md#kernel-log) had before the check began.\n" +
		"Lines that are less than {judge.episodeGap/60} minutes apart count as one event. A live check waits up to " +
		"{check.firstPause+check.secondPause+check.thirdPause} seconds for ports, NVLinks and GPUs\n" +
		"that are still starting, and then fails them. These two durations are busbw's own choice.\n\n" +
		"| id | fault of | meaning | threshold | source | fix |\n|---|---|---|---|---|---|\n"
)

var (
	placeholder   = regexp.MustCompile(`\{[^}]*\}`)
	qualifiedName = regexp.MustCompile(`\b[a-z]+\.[A-Za-z]\w*`)
	ownNumber     = regexp.MustCompile(`\b\d`)

	sentenceEnd = regexp.MustCompile(`\. |<br>`)
	failure     = regexp.MustCompile(`(?i)\bfails?\b`)
	anyNumber   = regexp.MustCompile(`\{|\b(two|three|four|five|ten|twice|half|third|quarter)\b`)
)

// A rule is what the manual says about an id in addition to its Entry.
type rule struct{ threshold, source, fix string }

// lacksSource reports whether a sentence of the threshold fails at a number, and the rule does not say whose number that is.
func (r rule) lacksSource() bool {
	return r.source == "" && slices.ContainsFunc(sentenceEnd.Split(r.threshold, -1), func(sentence string) bool {
		return failure.MatchString(sentence) && anyNumber.MatchString(sentence)
	})
}

func TestLacksSource(t *testing.T) {
	for r, want := range map[rule]bool{
		{threshold: "Warns from {a.b} °C. Fails above {a.c} °C."}:     true,
		{threshold: "A NIC fails at half of its rate."}:               true,
		{threshold: "Fails above {a.c} °C.", source: "DCGM"}:          false,
		{threshold: "Warns below {a.b} GiB. Fails if a job ran out."}: false,
	} {
		if got := r.lacksSource(); got != want {
			t.Errorf("%+v: got %t, want %t", r, got, want)
		}
	}
}

// TestChecksDoc checks that the manual has a threshold and a fix for every id, that its numbers are those of the program,
// and that each number that can fail has a source.
func TestChecksDoc(t *testing.T) {
	src := parseSource(t, "../../..")
	written, known := readRules(t), src.knownMessages()
	table := tableIntro
	for _, e := range All() {
		w, k := written[e.ID], ruleOf(known[e.ID])
		threshold, fix := cmp.Or(w.threshold, k.threshold), cmp.Or(w.fix, k.fix)
		if threshold == "" || fix == "" {
			t.Errorf("%s lacks the threshold or the fix of %s", rulesFile, e.ID)
		}
		if w.lacksSource() {
			t.Errorf("%s: %s fails at a number, but has no source", rulesFile, e.ID)
		}
		delete(written, e.ID)
		table += fmt.Sprintf("| `%s` | %s | %s | %s | %s | %s |\n", e.ID, faultOf(e), e.Meaning, threshold, w.source, fix)
	}
	for id := range written {
		t.Errorf("%s has a line for %s, which is not an id", rulesFile, id)
	}
	table = strings.ReplaceAll(table, "{failing Xids}", src.failingXids(t))
	table = placeholder.ReplaceAllStringFunc(table, func(p string) string { return src.evaluate(t, strings.Trim(p, "{}")) })
	if !t.Failed() {
		checkTable(t, table)
	}
}

// faultOf returns the cell "fault of". A circumstantial finding never makes a node failed, whatever its kind.
func faultOf(e Entry) string {
	if e.Basis == Circumstantial {
		return "possibly " + string(e.Kind)
	}
	return string(e.Kind)
}

func checkTable(t *testing.T, want string) {
	t.Helper()
	page, err := os.ReadFile(manualPage)
	prose, rest, ok := strings.Cut(string(page), tableHeader)
	if err != nil || !ok {
		t.Fatalf("%s lacks %q: %v", manualPage, tableHeader, err)
	}
	if *goldentest.Update {
		if err := os.WriteFile(manualPage, []byte(prose+want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if got := tableHeader + rest; got != want {
		missing := slices.DeleteFunc(slices.Collect(strings.Lines(want)), func(row string) bool { return strings.Contains(got, row) })
		t.Errorf("%s differs from %s and the program (go test ./reports/hardware/findingid -update). It lacks:\n%s",
			manualPage, rulesFile, strings.Join(missing, ""))
	}
}

func readRules(t *testing.T) map[string]rule {
	t.Helper()
	text, err := os.ReadFile(rulesFile)
	if err != nil {
		t.Fatal(err)
	}
	rules := map[string]rule{}
	for line := range strings.Lines(string(text)) {
		if line == "\n" || strings.HasPrefix(line, "#") {
			continue
		}
		cells := strings.Split(line, "|")
		id := strings.TrimSpace(cells[0])
		if _, twice := rules[id]; twice || len(cells) != 4 {
			t.Fatalf("%s: expected one line with four cells for %s", rulesFile, id)
		}
		if ownNumber.MatchString(placeholder.ReplaceAllString(cells[1], "")) {
			t.Errorf("%s: the threshold of %s has a number; name the program's constant instead", rulesFile, id)
		}
		rules[id] = rule{threshold: strings.TrimSpace(cells[1]), source: strings.TrimSpace(cells[2]), fix: strings.TrimSpace(cells[3])}
	}
	return rules
}

// evaluate returns the value of an expression over the program's constants.
func (s *source) evaluate(t *testing.T, expr string) string {
	t.Helper()
	withValues := qualifiedName.ReplaceAllStringFunc(expr, func(qualified string) string {
		pkg, name, _ := strings.Cut(qualified, ".")
		value := s.constants[pkg][name]
		if pkg == "straggler" {
			value = cmp.Or(s.marginOf(name), value)
		}
		if value == nil {
			return qualified
		}
		return "(" + types.ExprString(value) + ")"
	})
	inSeconds := strings.NewReplacer("time.Millisecond", "0.001", "time.Second", "1", "time.Minute", "60", "time.Hour", "3600")
	v, err := types.Eval(token.NewFileSet(), nil, token.NoPos, inSeconds.Replace(withValues))
	if err != nil || v.Value == nil {
		t.Errorf("%s: {%s} is not a number: %v", rulesFile, expr, err)
		return expr
	}
	number, _ := constant.Float64Val(v.Value)
	return strconv.FormatFloat(number, 'g', 6, 64)
}

// failingXids lists the codes that fail. Their rows in judge.xidClasses begin with the codes and the verdict.
func (s *source) failingXids(t *testing.T) string {
	t.Helper()
	var codes []string
	for _, file := range s.files {
		if file.Name.Name != "judge" {
			continue
		}
		for n := range ast.Preorder(file) {
			row, ok := n.(*ast.CompositeLit)
			if !ok || len(row.Elts) < 2 || lastName(row.Elts[1]) != "Fail" {
				continue
			}
			if list, ok := row.Elts[0].(*ast.CompositeLit); ok {
				for _, code := range list.Elts {
					codes = append(codes, types.ExprString(code))
				}
			}
		}
	}
	if len(codes) == 0 {
		t.Fatal("package judge has no table of Xids")
	}
	slices.SortFunc(codes, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	return strings.Join(codes, ", ")
}

// marginOf returns the Margin in the row of a kind of evidence in the thresholds of package straggler, or nil.
func (s *source) marginOf(evidence string) ast.Expr {
	valueOf := func(root ast.Node, key string) ast.Expr {
		for n := range ast.Preorder(root) {
			if field, ok := n.(*ast.KeyValueExpr); ok && lastName(field.Key) == key {
				return field.Value
			}
		}
		return nil
	}
	for _, file := range s.files {
		if file.Name.Name != "straggler" {
			continue
		}
		if row := valueOf(file, evidence); row != nil {
			return valueOf(row, "Margin")
		}
	}
	return nil
}

// knownMessages returns the verdict and the remedy of each log message that warns or fails, by id. Their rows begin with
// the id, and end with the remedy.
func (s *source) knownMessages() map[string][]rule {
	known := map[string][]rule{}
	for _, file := range s.files {
		pkg := file.Name.Name
		if pkg != "nccllog" && pkg != "logs" {
			continue
		}
		for n := range ast.Preorder(file) {
			var row []ast.Expr
			switch n := n.(type) {
			case *ast.CallExpr:
				row = n.Args
			case *ast.CompositeLit:
				row = n.Elts
			}
			verdict := slices.IndexFunc(row, func(e ast.Expr) bool { return lastName(e) == "Fail" || lastName(e) == "Warn" })
			if len(row) < 4 || verdict < 0 {
				continue
			}
			id, _ := s.resolve(pkg, row[0])
			known[id] = append(known[id], rule{threshold: lastName(row[verdict]) + "s.", fix: s.text(pkg, row[len(row)-1])})
		}
	}
	return known
}

// text is like resolve, but also joins the terms of a sum.
func (s *source) text(pkg string, e ast.Expr) string {
	if sum, ok := e.(*ast.BinaryExpr); ok {
		return s.text(pkg, sum.X) + s.text(pkg, sum.Y)
	}
	value, _ := s.resolve(pkg, e)
	return value
}

// ruleOf returns the verdict and the remedy of an id's messages, each only if all have the same.
func ruleOf(messages []rule) (common rule) {
	for i, m := range messages {
		if i == 0 {
			common = m
		}
		if m.threshold != common.threshold {
			common.threshold = ""
		}
		if m.fix != common.fix {
			common.fix = ""
		}
	}
	return common
}
