package textio

import (
	"bufio"
	"bytes"
	"fmt"
	"math"
	"slices"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"busbw/reports/sliceutil"
)

// This file serves one odd kind of input: tables with node or site names that were saved in a legacy code page.
// Do not add more code pages: the warning tells the user to save the file as UTF-8.

// codePage is a single-byte encoding. Windows-1252 and the letters of code page 437 count as one: see
// decodeWestern.
type codePage struct {
	name   string
	decode func(b byte, inside bool) rune // inside means between two letters
}

// codePages returns the candidates, the default first.
func codePages() []codePage {
	table := func(c *charmap.Charmap) func(byte, bool) rune {
		return func(b byte, _ bool) rune { return c.DecodeByte(b) }
	}
	return []codePage{
		{"Windows-1252", decodeWestern},
		{"code page 850", table(charmap.CodePage850)},
		{"Mac Roman", table(charmap.Macintosh)},
		{"Windows-1251", table(charmap.Windows1251)},
		{"KOI8-R", table(charmap.KOI8R)},
		{"code page 866", table(charmap.CodePage866)},
		{"Mac Cyrillic", table(charmap.MacintoshCyrillic)},
		{"ISO 8859-5", table(charmap.ISO8859_5)},
	}
}

// recoder converts a text to UTF-8 if its words reveal its code page. Valid UTF-8 passes unchanged. If the code
// page is uncertain, recoder warns once and passes the bytes on, and the cleaner reads them as Windows-1252.
type recoder struct {
	in       *bufio.Reader
	name     string
	warnings *[]string // of the Text
	pass     int       // buffered bytes to pass on unchanged
	out      []byte    // converted text that has not been read yet
	page     *codePage
	decided  bool // page is decided; nil means Windows-1252
	warned   bool
}

func newRecoder(in *bufio.Reader, name string, warnings *[]string) *recoder {
	return &recoder{in: in, name: name, warnings: warnings}
}

func (r *recoder) Read(p []byte) (int, error) {
	for {
		if len(r.out) > 0 {
			n := copy(p, r.out)
			r.out = r.out[:copy(r.out, r.out[n:])]
			return n, nil
		}
		if r.pass > 0 {
			b, _ := r.in.Peek(min(r.pass, len(p)))
			n := copy(p, b)
			r.pass -= n
			_, err := r.in.Discard(n)
			return n, err
		}
		if r.decided && r.page == nil {
			return r.in.Read(p)
		}
		block, err := r.in.Peek(r.in.Size())
		if len(block) == 0 {
			return 0, err
		}
		r.pass = validPrefix(block, err != nil)
		if r.pass > 0 {
			continue
		}
		if !r.decided {
			r.detect(block)
		}
		end := len(block)
		if err == nil { // the last word may be incomplete
			for end > 0 && partOfWord(block[end-1]) {
				end--
			}
			if end == 0 {
				end = len(block)
			}
		}
		if r.page == nil {
			r.pass = end
			continue
		}
		r.out = r.recode(r.out, block[:end])
		if _, err := r.in.Discard(end); err != nil {
			return 0, err
		}
	}
}

// validPrefix returns the length of b up to the first word that is not valid UTF-8.
func validPrefix(b []byte, last bool) int {
	if utf8.Valid(b) {
		return len(b)
	}
	i := 0
	for i < len(b) {
		if b[i] < utf8.RuneSelf {
			i++
			continue
		}
		r, n := utf8.DecodeRune(b[i:])
		if r == utf8.RuneError && n == 1 {
			if !last && i > 0 && !utf8.FullRune(b[i:]) {
				return i // split by the end of the block
			}
			break
		}
		i += n
	}
	for i > 0 && partOfWord(b[i-1]) {
		i--
	}
	return i
}

func partOfWord(c byte) bool { return c >= utf8.RuneSelf || isLetter(c) }

// recode appends the converted text. Runs of UTF-8 stay unchanged.
func (r *recoder) recode(out, in []byte) []byte {
	for i := 0; i < len(in); {
		if in[i] < utf8.RuneSelf {
			out = append(out, in[i])
			i++
			continue
		}
		end := i
		for end < len(in) && in[end] >= utf8.RuneSelf {
			end++
		}
		if isPlausibleUTF8(in[i:end]) {
			out = append(out, in[i:end]...)
		} else {
			for ; i < end; i++ {
				out = utf8.AppendRune(out, r.page.decode(in[i], false))
			}
		}
		i = end
	}
	return out
}

// isPlausibleUTF8 reports whether run is UTF-8, and not letters of a code page that happen to be valid. Those
// decode to characters of rare scripts.
func isPlausibleUTF8(run []byte) bool {
	isUnlikely := func(c rune) bool { return c >= 0x250 && c < 0x370 || c >= 0x530 && c < 0x1e00 }
	return utf8.Valid(run) && !bytes.ContainsFunc(run, isUnlikely)
}

// detect determines the code page of a block that begins with an invalid word.
func (r *recoder) detect(block []byte) {
	words := invalidWords(block)
	all := codePages()
	score := make([]float64, len(all))
	best := 0
	for i := range all {
		for _, w := range words {
			score[i] += logLikelihood(w, &all[i])
		}
		if score[i] > score[best] {
			best = i
		}
	}
	most, next := score[best], math.Inf(-1)
	for i := range all {
		if score[i] > next && !slices.Equal(decodeWords(words, &all[i]), decodeWords(words, &all[best])) {
			next = score[i]
		}
	}
	r.decided = most-next > minLead && most > minLogLikelihood*float64(countNonASCII(words))
	if r.decided {
		if best > 0 {
			r.page = &all[best]
		}
		return
	}
	if onlySymbols(words) || r.warned { // µs and similar symbols are the same in all candidates, or harmless
		return
	}
	r.warned = true
	*r.warnings = append(*r.warnings, fmt.Sprintf(
		"%s: the bytes %q are not UTF-8, and their code page is uncertain: read as %q; save the text as UTF-8",
		r.name, words[0], Clean([]byte(words[0]))))
}

const (
	minLead          = 4.6  // ln 100: how much likelier the best code page must be than the next
	minLogLikelihood = -5.5 // lowest mean log-likelihood per byte in the right code page
	maxWords         = 500  // words examined per block
)

// letterFrequency returns the share of r among non-ASCII letters, in Russian and Ukrainian text or in western
// European names.
func letterFrequency(r rune) float64 {
	if n := cyrillic[unicode.ToLower(r)]; n > 0 {
		return n / 1000
	}
	return accented[unicode.ToLower(r)] / 1000
}

var cyrillic = map[rune]float64{'о': 110, 'е': 85, 'а': 80, 'и': 73, 'н': 67, 'т': 63, 'с': 55, 'р': 47, 'в': 45, 'л': 44, 'к': 35, 'м': 32,
	'д': 30, 'п': 28, 'у': 26, 'я': 20, 'ы': 19, 'ь': 17, 'г': 17, 'з': 16, 'б': 16, 'ч': 14, 'й': 12, 'х': 10, 'ж': 9, 'ш': 7,
	'ю': 6, 'ц': 5,
	'щ': 4, 'э': 3, 'ф': 3, 'і': 3, 'ї': 1, 'є': 1, 'ъ': 0.4, 'ё': 0.4, 'ґ': 0.1}

var accented = map[rune]float64{'é': 180, 'ü': 110, 'ö': 100, 'ä': 100, 'ó': 60, 'á': 60, 'í': 50, 'è': 50, 'à': 40, 'ç': 40,
	'ã': 30, 'ñ': 30,
	'å': 30, 'ß': 25, 'ø': 20, 'ê': 20, 'ú': 20, 'ô': 12, 'æ': 8, 'â': 8, 'î': 6, 'ë': 6, 'ï': 5, 'û': 4, 'ù': 4, 'õ': 4,
	'ò': 4, 'ì': 4, 'š': 20,
	'ž': 15, 'ý': 3, 'œ': 2, 'ð': 1, 'þ': 1}

// invalidWords returns the distinct words of a block that are not valid UTF-8, in order.
func invalidWords(block []byte) (words []string) {
	seen := map[string]bool{}
	for i := 0; i < len(block) && len(words) < maxWords; {
		if !partOfWord(block[i]) {
			i++
			continue
		}
		end := i
		for end < len(block) && end < i+64 && partOfWord(block[end]) {
			end++
		}
		if w := block[i:end]; !utf8.Valid(w) && !seen[string(w)] && end < len(block) || i == 0 {
			seen[string(w)] = true
			words = append(words, string(w))
		}
		i = end
	}
	return words
}

// countNonASCII counts the non-ASCII bytes of words.
func countNonASCII(words []string) (n int) {
	for _, w := range words {
		for i := range len(w) {
			if w[i] >= utf8.RuneSelf {
				n++
			}
		}
	}
	return n
}

// onlySymbols reports whether every word is one non-ASCII byte with at most one letter, as in µs and °C.
func onlySymbols(words []string) bool {
	return sliceutil.All(words, func(w string) bool { return countNonASCII([]string{w}) <= 1 && len(w) <= 2 })
}

// logLikelihood returns the natural logarithm of the probability of a word in a code page.
func logLikelihood(w string, p *codePage) (sum float64) {
	before := rune(0) // the previous character
	for i := range len(w) {
		c := rune(w[i])
		if w[i] < utf8.RuneSelf {
			if unicode.IsUpper(before) && before >= utf8.RuneSelf && i > 1 && unicode.IsLower(c) {
				sum -= 5 // a capital within a word: mÜn
			}
			if unicode.Is(unicode.Cyrillic, before) {
				sum -= 7
			}
			before = c
			continue
		}
		inside := i > 0 && i+1 < len(w)
		c = p.decode(w[i], inside)
		prob := letterFrequency(c)
		switch {
		case prob > 0:
		case c == 'µ' || c == '°':
			prob = 0.1 // common in units
		case unicode.IsLetter(c):
			prob = 1e-4
		case i > 0 && i+1 < len(w), c == utf8.RuneError, c < 0xa0:
			prob = 1e-6 // not a letter, within a word
		case len(w) == 1, unicode.In(c, unicode.Pi, unicode.Pf, unicode.Ps):
			prob = 1e-2
		default:
			prob = 1e-4
		}
		if unicode.IsUpper(c) {
			prob /= 5
			if unicode.IsLower(before) {
				prob /= 1000
			}
		}
		if unicode.Is(unicode.Cyrillic, c) {
			if before != 0 && before < utf8.RuneSelf {
				prob /= 1000
			}
		} else if unicode.IsLetter(c) && before >= utf8.RuneSelf && unicode.IsLetter(before) {
			prob /= 50 // accented letters are rarely adjacent
		}
		sum += math.Log(prob)
		before = c
	}
	return sum
}

// decodeWords decodes words in a code page.
func decodeWords(words []string, p *codePage) (out []string) {
	for _, w := range words {
		var c []rune
		for i := range len(w) {
			if w[i] < utf8.RuneSelf {
				c = append(c, rune(w[i]))
			} else {
				c = append(c, p.decode(w[i], i > 0 && i+1 < len(w)))
			}
		}
		out = append(out, string(c))
	}
	return out
}
