package document

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"

	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
)

// ErrEmpty is returned for a text that has only whitespace and comments.
var ErrEmpty = errors.New("the file is empty")

// Maximum length of a message and of a quoted line, in characters.
const (
	maxMessage = 160
	maxQuote   = 60
)

// Decode decodes the single document in a clean text of package textio, which may be a fenced block in Markdown. Unknown fields and
// values of the wrong type are errors that name the field and its line. It recovers from the YAML library's panics on malformed input.
func Decode(text []byte, into any) (err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("malformed YAML: a tag or a list without a value")
		}
	}()
	text, err = textio.ExtractCodeBlock(text, "yaml", "yml")
	if err != nil {
		return err
	}
	if err := checkUTF8(text); err != nil {
		return err
	}
	documents, err := parse(text, false)
	if err != nil {
		return err
	}
	if len(documents) == 0 {
		return ErrEmpty
	}
	if len(documents) > 1 {
		return errors.New("it holds more than one document")
	}
	var all any
	if err := yaml.NodeToValue(documents[0], &all, yaml.Strict()); err != nil {
		return errors.New(formatError(err, text))
	}
	if err := checkType("", reflect.TypeOf(into), all); err != nil {
		return err.withLine(documents[0])
	}
	if err := yaml.NodeToValue(documents[0], into, yaml.Strict()); err != nil {
		return errors.New(formatError(err, text))
	}
	return nil
}

// Parse returns the syntax trees of another program's documents, such as Kubernetes manifests. They may have aliases,
// so the caller must bound its work.
func Parse(text []byte) ([]ast.Node, error) { return parse(text, true) }

func parse(text []byte, allowAliases bool) (documents []ast.Node, err error) {
	if err := checkLimits(text, allowAliases); err != nil {
		return nil, err
	}
	file, err := parser.Parse(tokenize(text), 0)
	if err != nil {
		return nil, errors.New(formatError(err, text))
	}
	for _, d := range file.Docs {
		if d.Body != nil && d.Body.Type() != ast.DirectiveType {
			documents = append(documents, d.Body)
		}
	}
	return documents, nil
}

// tokenize returns the tokens of a text. A number becomes text unless it has its shortest decimal form, because the
// library would read 064 as 52, and turn the text 1.10 into 1.1. A numeric field parses text as a decimal number.
func tokenize(text []byte) token.Tokens {
	tokens := lexer.Tokenize(string(text))
	for _, t := range tokens {
		switch t.Type {
		case token.IntegerType, token.BinaryIntegerType, token.OctetIntegerType, token.HexIntegerType, token.FloatType:
			if n := token.ToNumber(t.Value); n == nil || fmt.Sprint(n.Value) != t.Value {
				t.Type = token.StringType
			}
		}
	}
	return tokens
}

// checkUTF8 refuses a key or value that was not UTF-8.
func checkUTF8(text []byte) error {
	if !textio.IsDamaged(string(text)) {
		return nil
	}
	for _, t := range lexer.Tokenize(string(text)) {
		if err := textio.CheckName(t.Position.Line, t.Value); err != nil && t.Type != token.CommentType {
			return err
		}
	}
	return nil
}

var errorPosition = regexp.MustCompile(`^\[(\d+):\d+\] `)

// formatError formats an error of the YAML library on one line, followed by the offending source line.
func formatError(err error, text []byte) string {
	message := strings.TrimSpace(yaml.FormatError(err, false, false))
	message = strings.Replace(message, "found character '\t' that cannot start any token", "a tab cannot indent: use spaces", 1)
	out := textfmt.Sanitize(message, maxMessage)
	if m := errorPosition.FindStringSubmatch(message); m != nil {
		lines := strings.Split(string(text), "\n")
		if n, err := strconv.Atoi(m[1]); err == nil && n >= 1 && n <= len(lines) {
			out += ": " + strconv.Quote(truncate(strings.TrimSpace(lines[n-1]), maxQuote))
		}
	}
	return out
}

func truncate(s string, limit int) string {
	if r := []rune(s); len(r) > limit {
		return string(r[:limit]) + "…"
	}
	return s
}

// MatchWord returns the known word that s stands for, or s if there is none. Case is ignored if the match is
// unambiguous, and microseconds may be spelled with either mu or as "us".
func MatchWord(s string, known ...string) string {
	s = NormalizeMicro(s)
	meant := ""
	for _, k := range known {
		if k == s {
			return k
		}
		if strings.EqualFold(k, s) {
			if meant != "" {
				return s
			}
			meant = k
		}
	}
	return cmp.Or(meant, s)
}

// NormalizeMicro rewrites the unit of microseconds as µs, with the micro sign U+00B5.
func NormalizeMicro(s string) string {
	s = strings.ReplaceAll(s, "\u03bc", "\u00b5")
	if number, ok := strings.CutSuffix(s, "us"); ok && (number == "" || strings.ContainsAny(number[len(number)-1:], "0123456789. ")) {
		return number + "\u00b5s"
	}
	return s
}
