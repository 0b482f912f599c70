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

// closedValue matches a value that is already redacted, or is in quotes.
const closedValue = `(\(redacted\)|(?:'[^']*'|\\')+|"(?:[^"\\]|\\.)*")(?:$|[\s,;.)}\]])`

var (
	// assignment matches a variable up to its value, as shells, nccl.conf, JSON, YAML, Python and NCCL's log write it.
	assignment = lazyregexp.New(`\b([A-Za-z][A-Za-z0-9_]*)(?:[ \t]*=[ \t]*|\\*["'][:,] ?|:[ \t]+|, value: | set by environment to )`)
	// option matches an option up to its argument, on a command line or in a list of arguments.
	option = lazyregexp.New(`(?:^|[\s"'])--?([A-Za-z][\w-]*)(?:[ \t]+|["'], ?)`)
	// listedOption matches the beginning of an option in such a list.
	listedOption = lazyregexp.New(`^["']--`)
	// namesFile matches an option whose argument is only the name of a file.
	namesFile = lazyregexp.New(`(?i:file|path|dir)$`)
	// prose matches the beginning of an error message.
	prose = lazyregexp.New(`^[A-Za-z][a-z]* (?:/|[a-z]+(?:$|[\s:,.]))`)
	// verbsKey matches the keys of InfiniBand, such as P_Key, which are no secrets.
	verbsKey = lazyregexp.New(`^(?i:[pqlr]_key)$`)
	// assignedValue matches a value. Without quotes, nothing marks its end, so it takes the rest of the line.
	assignedValue = lazyregexp.New(`^(?:` + closedValue + `|(.+))`)
	// argument is like assignedValue, but a value without quotes is one word, and no option.
	argument = lazyregexp.New(`^(?:` + closedValue + `|([^\s"'-]\S*|["'].+))`)
	// innerName and innerValue match an option within a value, such as "mode=1,password=…".
	innerName  = lazyregexp.New(`([A-Za-z][\w-]*)=`)
	innerValue = lazyregexp.New(`^(?:('[^']*'|"[^"]*")|([^\s,;&'"]+))`)
	// userOption matches the password in the option of curl and its like.
	userOption = lazyregexp.New(`((?:^|[\s"'=])(?:-u|--user|--proxy-user)[ =]?["']?[\w.@%-]*[A-Za-z][\w.@%-]*:)[^\s"']+`)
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

// redactWithin removes the credentials within a value whose name is no secret.
func redactWithin(value string) string {
	if strings.Contains(value, "=") {
		value = redactAfter(value, innerName, func(_, _ string, rest []byte) int { return valueLength(innerValue, rest) })
	}
	return redactURLs(redactUsers(value))
}

func redactUsers(text string) string {
	if !strings.Contains(text, "-u") || !strings.Contains(text, ":") {
		return text
	}
	return userOption.ReplaceAllString(text, "${1}"+Redacted)
}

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
var mayHoldSecret = lazyregexp.AnyWord(slices.Concat(secretWords[:], secretEndings[:], []string{slingshotPrefix, "://", "-u"})...)

// RedactText returns text without the credentials in URLs, and without the values of secret variables: those that it
// assigns or passes as options, and those of env ("NAME=VALUE" strings) wherever they stand. JSON may not stay valid.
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
	return redactURLs(redactUsers(redactAfter(redactAfter(text, assignment, assignedLength), option, argumentLength)))
}

// redactAfter redacts the values that follow a secret name, which is the first group of before. length returns how much of
// the rest is the value.
func redactAfter(text string, before *lazyregexp.Pattern, length func(name, separator string, rest []byte) int) string {
	var out strings.Builder
	for rest := []byte(text); ; {
		m := before.FindSubmatchIndex(rest)
		if m == nil {
			return out.String() + string(rest)
		}
		name, separator := string(rest[m[2]:m[3]]), string(rest[m[3]:m[1]])
		isSwitch := strings.Contains(separator, ",") && listedOption.Match(rest[m[1]:min(len(rest), m[1]+3)])
		if !IsSecret(name) || verbsKey.MatchString(name) || isSwitch {
			out.Write(rest[:m[3]])
			rest = rest[m[3]:] // another name may follow within a harmless value
			continue
		}
		out.Write(rest[:m[1]])
		rest = rest[m[1]:]
		if n := length(name, separator, rest); n > 0 {
			out.WriteString(Redacted)
			rest = rest[n:]
		}
	}
}

// assignedLength returns the length of a variable's value. In "secret: permission denied", there is none.
func assignedLength(name, separator string, rest []byte) int {
	if separator[0] == ':' && name != strings.ToUpper(name) && prose.Match(rest) {
		return 0
	}
	return valueLength(assignedValue, rest)
}

// argumentLength returns the length of an option's argument. That of --secret-file is no secret.
func argumentLength(name, _ string, rest []byte) int {
	if namesFile.MatchString(name) {
		return 0
	}
	return valueLength(argument, rest)
}

// valueLength returns where the first or second group of value ends.
func valueLength(value *lazyregexp.Pattern, rest []byte) int {
	m := value.FindSubmatchIndex(rest)
	if m == nil {
		return 0
	}
	return max(m[3], m[5])
}
