package textfmt

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// List joins at most limit names with commas and counts the rest: "a, b, c and 5 more".
func List(names []string, limit int) string {
	if len(names) <= limit {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
}

// Some is List for the middle of a sentence: it gives up to four names, or three and the number of the rest.
func Some(names []string) string {
	if len(names) <= 4 {
		return List(names, 4)
	}
	return List(names, 3)
}

// Names is List for a line of its own: it gives up to twelve names.
func Names(names []string) string { return List(names, 12) }

// Clauses joins the parts of a line with semicolons, and skips the empty ones.
func Clauses(parts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(parts), func(part string) bool { return part == "" }), "; ")
}

// AppendUnique appends those of more that list does not contain yet.
func AppendUnique(list []string, more ...string) []string {
	for _, s := range more {
		if !slices.Contains(list, s) {
			list = append(list, s)
		}
	}
	return list
}

// maxPlainNames is the longest list that Hostlist does not compress.
const maxPlainNames = 6

// Hostlist formats names in the syntax of Slurm, clush and pdsh: gpu[000-016,018]. A few names are simply listed.
func Hostlist(names []string) string {
	if len(names) <= maxPlainNames {
		return strings.Join(names, ", ")
	}
	var families []hostFamily
	numbers := map[hostFamily][]int{}
	for _, name := range names {
		family, number := familyOf(name)
		if numbers[family] == nil {
			families = append(families, family)
		}
		numbers[family] = append(numbers[family], number)
	}
	var out []string
	for _, family := range families {
		slices.Sort(numbers[family])
		out = append(out, family.format(slices.Compact(numbers[family])))
	}
	return strings.Join(out, ",")
}

// A hostFamily is the names that differ only in the last number before their domain.
type hostFamily struct {
	prefix, suffix string
	digits         int // including leading zeros; 0 for a name without a number
}

func familyOf(name string) (family hostFamily, number int) {
	short, _, _ := strings.Cut(name, ".")
	end := strings.LastIndexAny(short, "0123456789") + 1
	from := end
	for from > 0 && end-from < 9 && name[from-1] >= '0' && name[from-1] <= '9' {
		from--
	}
	number, _ = strconv.Atoi(name[from:end]) // fails only without digits
	return hostFamily{prefix: name[:from], suffix: name[end:], digits: end - from}, number
}

// format returns the names with these numbers, in their order.
func (f hostFamily) format(numbers []int) string {
	if f.digits == 0 {
		return f.prefix + f.suffix
	}
	var parts []string
	for _, r := range Ranges(numbers) {
		text := fmt.Sprintf("%0*d", f.digits, r.First)
		if r.Last > r.First {
			text += fmt.Sprintf("-%0*d", f.digits, r.Last)
		}
		parts = append(parts, text)
	}
	text := strings.Join(parts, ",")
	if len(numbers) > 1 {
		text = "[" + text + "]"
	}
	return f.prefix + text + f.suffix
}

// Range is a run of consecutive numbers. It includes both ends.
type Range struct{ First, Last int }

// Ranges groups numbers into ascending runs of consecutive ones.
func Ranges(numbers []int) []Range {
	var out []Range
	for _, n := range numbers {
		if i := len(out) - 1; i >= 0 && out[i].Last == n-1 {
			out[i].Last = n
			continue
		}
		out = append(out, Range{n, n})
	}
	return out
}

// CompareNatural compares names with their numbers by value: gpu-2 sorts before gpu-10.
func CompareNatural(a, b string) int {
	for a != "" && b != "" {
		da, db := LeadingDigits(a), LeadingDigits(b)
		if da > 0 && db > 0 {
			x, y := strings.TrimLeft(a[:da], "0"), strings.TrimLeft(b[:db], "0")
			if c := cmp.Or(cmp.Compare(len(x), len(y)), strings.Compare(x, y)); c != 0 {
				return c
			}
			a, b = a[da:], b[db:]
			continue
		}
		if a[0] != b[0] {
			return cmp.Compare(a[0], b[0])
		}
		a, b = a[1:], b[1:]
	}
	return cmp.Compare(len(a), len(b))
}

// LeadingDigits returns the number of digits with which s begins.
func LeadingDigits(s string) int { return len(s) - len(strings.TrimLeft(s, "0123456789")) }

// CountEach counts equal values, and sorts them: "1 × 28.36.1010, 7 × 28.39.1002".
func CountEach(values []string) string {
	count := map[string]int{}
	for _, v := range values {
		count[v]++
	}
	var out []string
	for _, v := range slices.Sorted(maps.Keys(count)) {
		out = append(out, fmt.Sprintf("%d × %s", count[v], v))
	}
	return strings.Join(out, ", ")
}

// ParseCounts returns the number of each value in a result of CountEach. It skips any other text.
func ParseCounts(text string) map[string]int {
	counts := map[string]int{}
	for item := range strings.SplitSeq(text, ", ") {
		number, value, ok := strings.Cut(item, " × ")
		if n, err := strconv.ParseUint(number, 10, 16); ok && err == nil && n > 0 {
			counts[value] += int(n)
		}
	}
	return counts
}

// And joins words as in a sentence: "a, b and c".
func And[S ~string](words []S) string {
	var b strings.Builder
	for i, word := range words {
		switch {
		case i == 0:
		case i == len(words)-1:
			b.WriteString(" and ")
		default:
			b.WriteString(", ")
		}
		b.WriteString(string(word))
	}
	return b.String()
}
