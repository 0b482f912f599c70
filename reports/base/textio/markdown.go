package textio

import (
	"bytes"
	"errors"
	"strings"
)

// ErrFences means that a Markdown page has several code blocks that could be meant.
var ErrFences = errors.New("the file has several code blocks: keep only one")

// ExtractCodeBlock extracts a code block from a Markdown page, because people keep configuration files in wikis. It takes
// the block in one of the languages, or else the block without a language. All other lines become blank, so that
// line numbers stay valid. A text without fences is returned unchanged; no line of YAML can begin like a fence.
func ExtractCodeBlock(text []byte, languages ...string) ([]byte, error) {
	if !bytes.Contains(text, []byte("```")) && !bytes.Contains(text, []byte("~~~")) {
		return text, nil
	}
	type block struct{ begin, end int } // line indexes
	var named, plain []block
	lines := strings.Split(string(text), "\n")
	fences := false
	for i := 0; i < len(lines); i++ {
		mark, language := parseFence(lines[i])
		if mark == "" {
			continue
		}
		fences = true
		b := block{i + 1, i + 1}
		for b.end < len(lines) {
			if m, rest := parseFence(lines[b.end]); rest == "" && strings.HasPrefix(m, mark) {
				break
			}
			b.end++
		}
		i = b.end
		if language == "" {
			plain = append(plain, b)
		}
		for _, l := range languages {
			if strings.EqualFold(language, l) {
				named = append(named, b)
			}
		}
	}
	if !fences {
		return text, nil
	}
	if named == nil {
		named = plain
	}
	if len(named) > 1 {
		return nil, ErrFences
	}
	for i := range lines {
		if len(named) == 0 || i < named[0].begin || i >= named[0].end {
			lines[i] = ""
		}
	}
	return []byte(strings.Join(lines, "\n")), nil
}

// parseFence parses a line that begins or ends a code block: "```yaml", "``` {.yaml}", "~~~".
func parseFence(line string) (mark, language string) {
	for _, c := range []string{"`", "~"} {
		if rest := strings.TrimLeft(line, c); len(line)-len(rest) >= 3 {
			language, _, _ = strings.Cut(strings.TrimLeft(rest, " {."), " ")
			return line[:len(line)-len(rest)], strings.TrimRight(language, "}")
		}
	}
	return "", ""
}
