// Package terminal writes text for people: tables and paragraphs that fit the width, colors, notices and progress bars.
package terminal
