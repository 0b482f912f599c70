package textfmt

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
)

// Limits of a host list.
const (
	MaxHostlistNames = 1 << 16
	MaxHostName      = 255 // bytes, as in DNS
)

const hostSeparators = ", \t\r\n"

var errTooManyHosts = errors.New("too many names")

// ParseHostlist expands a list in Slurm's notation, such as "rack[1-2]-gpu[08-11,15],login", and drops repeated names.
// Commas and white space separate names. Numbers are padded to the width of the first of their range. A name in double
// quotes is taken literally.
func ParseHostlist(list string) (names []string, err error) {
	return ParseHostlistUpTo(list, MaxHostlistNames)
}

// ParseHostlistUpTo is ParseHostlist for at most limit names.
func ParseHostlistUpTo(list string, limit int) (names []string, err error) {
	for {
		if list = strings.TrimLeft(list, hostSeparators); list == "" {
			return sliceutil.Distinct(names), nil
		}
		var more []string
		if more, list, err = nextHosts(list, limit-len(names)); errors.Is(err, errTooManyHosts) {
			return nil, fmt.Errorf("more than %d names", limit)
		} else if err != nil {
			return nil, err
		}
		names = append(names, more...)
	}
}

// nextHosts expands the first element of a list into at most room names.
func nextHosts(list string, room int) (names []string, rest string, err error) {
	if room == 0 {
		return nil, "", errTooManyHosts
	}
	if list[0] == '"' {
		quoted, _ := strconv.QuotedPrefix(list)
		name, _ := strconv.Unquote(quoted)
		if name == "" || len(name) > MaxHostName {
			return nil, "", fmt.Errorf("expected a name of 1 to %d bytes in double quotes", MaxHostName)
		}
		return []string{name}, list[len(quoted):], nil
	}
	names = []string{""}
	for !endsHost(list) {
		var parts []string
		if parts, list, err = nextHostPart(list, room/len(names)); err != nil {
			return nil, "", err
		}
		longer := make([]string, 0, len(names)*len(parts))
		for _, name := range names {
			for _, part := range parts {
				if len(name)+len(part) > MaxHostName {
					return nil, "", fmt.Errorf("a name is longer than %d bytes", MaxHostName)
				}
				longer = append(longer, name+part)
			}
		}
		names = longer
	}
	return names, list, nil
}

// endsHost reports whether a name ends here. The space in "NAME (ID)", as messages print a worker, does not end it.
func endsHost(rest string) bool {
	return rest == "" || strings.IndexByte(hostSeparators, rest[0]) >= 0 && !strings.HasPrefix(rest, " (")
}

// nextHostPart returns the text up to the next bracket or separator, or at most room numbers of a bracket.
func nextHostPart(list string, room int) (parts []string, rest string, err error) {
	switch list[0] {
	case ']':
		return nil, "", errors.New("] without [")
	case '[':
		inside, rest, closed := strings.Cut(list[1:], "]")
		if !closed {
			return nil, "", errors.New("[ without ]")
		}
		parts, err = expandRanges(inside, room)
		return parts, rest, err
	}
	end := 1 + strings.IndexAny(list[1:], hostSeparators+"[]")
	if end == 0 {
		end = len(list)
	}
	return []string{list[:end]}, list[end:], nil
}

// expandRanges expands "08-11,15" into at most room numbers.
func expandRanges(ranges string, room int) (numbers []string, err error) {
	for text := range strings.SplitSeq(ranges, ",") {
		from, to, isRange := strings.Cut(text, "-")
		if !isRange {
			to = from
		}
		first, errFirst := strconv.ParseUint(from, 10, 63)
		last, errLast := strconv.ParseUint(to, 10, 63)
		if errFirst != nil || errLast != nil || first > last || len(from) > MaxHostName {
			return nil, fmt.Errorf("%.40q is not a number or an ascending range such as 01-16", text)
		}
		if last-first >= uint64(room-len(numbers)) {
			return nil, errTooManyHosts
		}
		for n := first; n <= last; n++ {
			numbers = append(numbers, fmt.Sprintf("%0*d", len(from), n))
		}
	}
	return numbers, nil
}

// HostlistArgument returns a list that ParseHostlist expands to the names, in any order. It is not quoted for a shell.
func HostlistArgument(names []string) string {
	var plain, words []string
	for _, name := range names {
		if strings.ContainsAny(name, hostSeparators+`[]"/@:=`) { // to a flag, these mean a file, a user or slots
			words = append(words, strconv.Quote(name))
		} else {
			plain = append(plain, name)
		}
	}
	if len(plain) > 0 {
		words = slices.Insert(words, 0, strings.ReplaceAll(Hostlist(plain), ", ", ","))
	}
	return strings.Join(words, ",")
}

// CompressInOrder returns the elements of a list that ParseHostlist expands to the names in their order. The names need no quotes.
func CompressInOrder(names []string) (elements []string) {
	if len(names) <= maxPlainNames {
		return names
	}
	for len(names) > 0 {
		family, first := familyOf(names[0])
		numbers := []int{first}
		for _, name := range names[1:] {
			next, number := familyOf(name)
			if next != family {
				break
			}
			numbers = append(numbers, number)
		}
		elements, names = append(elements, family.format(numbers)), names[len(numbers):]
	}
	return elements
}
