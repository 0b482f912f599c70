package document

import (
	"errors"
	"fmt"

	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/token"

	"busbw/reports/base/textfmt"
)

// Limits of a document. The library's parser stores the path of every value, and copies a mapping for each of its keys.
// Without limits, its time and memory grow with the square of the text.
const (
	maxDepth    = 32      // lists and mappings inside each other
	maxKeys     = 256     // of one mapping
	maxKeyBytes = 128     // of one key
	maxTokens   = 1 << 16 // keys, values and punctuation
)

// ErrAlias is returned for a document with aliases, because a few lines of them can expand to gigabytes.
var ErrAlias = errors.New("aliases (*name) are not supported: write the value out")

// ErrLimit is returned for a document that is nested too deeply or has too many parts.
var ErrLimit = errors.New("too complex")

// level is a list or a mapping that is still open.
type level struct {
	kind   token.Type // of the token that opened it
	indent int        // twice the column, plus 1 for a list, which may have the column of its key; 0 for brackets
	keys   int
}

// nesting follows the open levels through the tokens of a document.
type nesting struct {
	levels []level
	depth  int
}

// checkLimits refuses a document before the parser sees it.
func checkLimits(text []byte, allowAliases bool) error {
	var n nesting
	var node, last *token.Token // the first and the last token of the latest scalar, with its tag and anchor
	properties := 0
	for i, t := range lexer.Tokenize(string(text)) {
		var err error
		switch t.Type {
		case token.CommentType:
			continue
		case token.AliasType:
			if !allowAliases {
				err = ErrAlias
			}
		case token.SequenceStartType, token.MappingStartType:
			n.push(level{kind: t.Type})
		case token.CollectEntryType:
			n.popBlocks(1)
		case token.SequenceEndType, token.MappingEndType:
			n.popBlocks(1)
			n.pop()
		case token.SequenceEntryType:
			n.enter(t.Type, 2*t.Position.Column+1)
		case token.MappingKeyType:
			n.enter(token.MappingValueType, 2*t.Position.Column)
		case token.MappingValueType:
			err = n.addKey(t, node, last)
		}
		hasProperty := last != nil && (isProperty(last) || last.Prev != nil && last.Prev.Type == token.AnchorType)
		if !hasProperty {
			properties = 0
		}
		if !hasProperty || last.Position.Line != t.Position.Line {
			node = t
		}
		if last = t; isProperty(t) {
			properties++ // the parser nests a value in each
		}
		switch {
		case max(n.depth, properties) > maxDepth:
			err = fmt.Errorf("%w: nested more than %d levels deep", ErrLimit, maxDepth)
		case i >= maxTokens:
			err = fmt.Errorf("%w: more than %d keys, values and punctuation marks", ErrLimit, maxTokens)
		}
		if err != nil {
			return fmt.Errorf("[%d:%d] %w", t.Position.Line, t.Position.Column, err)
		}
	}
	return nil
}

func isProperty(t *token.Token) bool { return t.Type == token.TagType || t.Type == token.AnchorType }

// addKey counts the key in front of a colon. first and last are its tokens.
func (n *nesting) addKey(colon, first, last *token.Token) error {
	if first == nil || first.Position.Line != colon.Position.Line {
		first = colon
	}
	if last != nil && len(last.Value) > maxKeyBytes {
		return fmt.Errorf("%w: the key %q has more than %d bytes", ErrLimit, textfmt.Sanitize(last.Value, maxQuote), maxKeyBytes)
	}
	n.enter(token.MappingValueType, 2*first.Position.Column)
	mapping := len(n.levels) - 1
	if n.inBraces(mapping) {
		mapping--
	}
	n.levels[mapping].keys++
	if n.levels[mapping].keys > maxKeys {
		return fmt.Errorf("%w: a mapping has more than %d keys", ErrLimit, maxKeys)
	}
	return nil
}

// enter continues the level with the given indentation, or opens it.
func (n *nesting) enter(kind token.Type, indent int) {
	n.popBlocks(indent + 1)
	if len(n.levels) == 0 || n.levels[len(n.levels)-1].indent != indent {
		n.push(level{kind: kind, indent: max(indent, 1)})
	}
}

// popBlocks closes the levels with at least the given indentation, as far as the innermost bracket.
func (n *nesting) popBlocks(indent int) {
	for len(n.levels) > 0 && n.levels[len(n.levels)-1].indent >= max(indent, 1) {
		n.pop()
	}
}

func (n *nesting) push(l level) {
	n.levels = append(n.levels, l)
	if !n.inBraces(len(n.levels) - 1) {
		n.depth++
	}
}

func (n *nesting) pop() {
	if len(n.levels) == 0 {
		return
	}
	if !n.inBraces(len(n.levels) - 1) {
		n.depth--
	}
	n.levels = n.levels[:len(n.levels)-1]
}

// inBraces reports whether level i is a key of a mapping in braces, and so no level of its own.
func (n *nesting) inBraces(i int) bool {
	return i > 0 && n.levels[i].kind == token.MappingValueType && n.levels[i-1].kind == token.MappingStartType
}
