package record

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// minSecretBytes is the shortest value that is redacted wherever it stands. Shorter ones would match ordinary numbers.
const minSecretBytes = 8

var (
	// assignment matches a variable up to its value, as shells, nccl.conf, JSON, Python and NCCL's log write it.
	assignment = lazyregexp.New(`\b([A-Za-z][A-Za-z0-9_]*)(?:[ \t]*=[ \t]*|["']: ?| set by environment to )`)
	// verbsKey matches the keys of InfiniBand, such as P_Key, which are no secrets.
	verbsKey = lazyregexp.New(`^(?i:[pqlr]_key)$`)
	// assignedValue matches a value that is already redacted, or is in quotes. Nothing marks the end of any other value,
	// so that takes the rest of the line.
	assignedValue = lazyregexp.New(`^(?:(\(redacted\)|(?:'[^']*'|\\')+|"(?:[^"\\]|\\.)*")(?:$|[\s,;.)}])|(.+))`)
	// urlUser matches the user and password of a URL. Proxies are also given without a scheme.
	urlUser = lazyregexp.New(`(://)\S+@|(^|[\s='"])[\w.%-]+:[^\s/]\S*@`)
	// urlQuery matches the query and fragment of a URL. Each service has its own name for the token in them.
	urlQuery = lazyregexp.New(`(://[^\s?#]*[?#])\S+`)
	// urlPath matches a URL with a host, up to the end of its path. Of a file's URL, it matches only the scheme.
	urlPath = lazyregexp.New(`file://|://[^\s/?#'"<>]+/[^\s?#'"<>]+`)
	// pathToken matches what no word in a path looks like: ID:SECRET, or too many letters and digits in a row.
	pathToken = lazyregexp.New(`\d:\w|[A-Za-z0-9]{20}`)
	// longName matches enough letters and digits to be a token, unless they are plainWords.
	longName   = lazyregexp.New(`[A-Za-z0-9]{8,}`)
	plainWords = lazyregexp.New(`^(?:(?:[A-Z]?[a-z]{2,})+|[A-Z]+)$`)
)

// homeDirectory matches the name of a user in a path.
var homeDirectory = lazyregexp.New(`/home/(?:\(redacted\)|[\w.@+-]+)`)

// RedactHomes returns text without the names of the users whose home directories it mentions.
func RedactHomes(text string) string { return homeDirectory.ReplaceAllString(text, "/home/"+Redacted) }

// redactURLs removes the parts of URLs that may hold credentials.
func redactURLs(text string) string {
	if strings.Contains(text, "@") {
		text = urlUser.ReplaceAllString(text, "${1}${2}"+Redacted+"@")
	}
	if strings.Contains(text, "://") {
		text = urlQuery.ReplaceAllString(text, "${1}"+Redacted)
		text = urlPath.ReplaceAllStringFunc(text, redactPath)
	}
	return text
}

// redactPath removes the whole path from a match of urlPath if a part of it may be a token, as in a webhook.
// A path of words and short numbers, such as that of a manual, stays.
func redactPath(url string) string {
	_, rest, _ := strings.Cut(url, "://")
	_, path, _ := strings.Cut(rest, "/")
	isToken := func(name []string) bool { return !plainWords.MatchString(name[0]) }
	if pathToken.MatchString(path) || slices.ContainsFunc(longName.FindAllStringSubmatch(path, -1), isToken) {
		return strings.TrimSuffix(url, path) + Redacted
	}
	return url
}

// QuoteLine returns at most so many bytes of a log's line, without secrets. It redacts first, because a cut text no longer shows
// where a secret ends.
func QuoteLine(line string, maxBytes int) (quoted string, isCut bool) {
	if line = strings.TrimSpace(line); mayHoldSecret(line) {
		line = RedactText(line, nil)
	}
	if len(line) <= maxBytes {
		return line, false
	}
	return strings.Clone(strings.ToValidUTF8(line[:maxBytes], "")), true
}

// mayHoldSecret saves the time of RedactText for most lines. A log can have millions of errors.
func mayHoldSecret(line string) bool {
	for _, mark := range [...]string{"=", `":`, "':", " set by environment to "} {
		for before, rest, ok := strings.Cut(line, mark); ok; before, rest, ok = strings.Cut(rest, mark) {
			if name := strings.TrimSpace(before); IsSecret(name[strings.LastIndexAny(name, ` "',`)+1:]) {
				return true
			}
		}
	}
	return strings.Contains(line, "://")
}

// RedactText returns text without the credentials in URLs, and without the values of secret variables: those that it
// assigns, and those of env ("NAME=VALUE" strings) wherever they stand. JSON may not stay valid.
func RedactText(text string, env []string) string {
	var secrets []string
	for _, kv := range env {
		if name, value, _ := strings.Cut(kv, "="); IsSecret(name) && len(value) >= minSecretBytes {
			quoted, _ := json.Marshal(value) // a string always encodes
			secrets = append(secrets, value, string(quoted[1:len(quoted)-1]))
		}
	}
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) }) // one may contain another
	for _, s := range secrets {
		text = strings.ReplaceAll(text, s, Redacted)
	}
	var out strings.Builder
	for rest := []byte(text); ; {
		m := assignment.FindSubmatchIndex(rest)
		if m == nil {
			return redactURLs(out.String() + string(rest))
		}
		name := string(rest[m[2]:m[3]])
		out.Write(rest[:m[1]])
		rest = rest[m[1]:] // another assignment may follow within a harmless value
		if !IsSecret(name) || verbsKey.MatchString(name) {
			continue
		}
		if value := assignedValue.FindSubmatchIndex(rest); value != nil {
			out.WriteString(Redacted)
			rest = rest[max(value[3], value[5]):]
		}
	}
}
