package render

import (
	"html/template"
	"strings"

	"busbw/reports/conclusion"
	"busbw/reports/terminal"
)

// summaryLines breaks a row of a conclusion where the screen does.
func summaryLines(row headerRow) []string {
	if conclusion.HasParts(row.Label) {
		return conclusion.SpeedLines(row.Text)
	}
	return []string{row.Text}
}

// prose returns a sentence as HTML, with its commands set as code. A command that ends it can get a line of its own.
func prose(text string) template.HTML {
	var b strings.Builder
	for text != "" {
		before, command, after := terminal.FindCommand(text)
		b.WriteString(escapeWords(before))
		switch {
		case command != "" && after == "":
			b.WriteString(`<code class="last">` + escapeWords(command) + "</code>")
		case command != "":
			b.WriteString("<code>" + escapeWords(command) + "</code>")
		}
		text = after
	}
	return template.HTML(b.String())
}

// escapeWords escapes text, and keeps the browser from wrapping within a flag.
func escapeWords(text string) string {
	words := strings.Split(template.HTMLEscapeString(text), " ")
	for i, word := range words {
		if strings.HasPrefix(word, "-") {
			words[i] = `<span class="whole">` + word + "</span>"
		}
	}
	return strings.Join(words, " ")
}
