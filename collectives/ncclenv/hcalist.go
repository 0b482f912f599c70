package ncclenv

import (
	"fmt"
	"strconv"
	"strings"
)

// An HCAList selects devices in the syntax of NCCL_IB_HCA: comma-separated names, each with an optional ":port",
// ":rail" and ":plane". Any of these may be empty, and the last two do not affect the selection. Names are prefixes,
// unless the list begins with "=". A leading "^" ("^mlx5_3", "^=mlx5_3") inverts the list. Extra commas are ignored
// (NCCL 2.30, parseStringList in src/misc/utils.cc).
type HCAList struct {
	Exclude, Exact bool
	Entries        []HCAEntry
	More           int // entries beyond those that NCCL reads

	// WithBlanks lists the names that have blanks around them. NCCL keeps those, so that the names match no device.
	WithBlanks []string
}

// BlanksWarning returns a warning if NCCL selects other devices than the list seems to, or "".
func (l HCAList) BlanksWarning() string {
	if len(l.WithBlanks) == 0 {
		return ""
	}
	return "NCCL_IB_HCA has blanks around " + strings.Join(l.WithBlanks, ", ") +
		": busbw ignores them, but NCCL matches no device with such a name; remove the blanks"
}

// An HCAEntry is one name in a list. Port 0 stands for all ports.
type HCAEntry struct {
	Name string
	Port int
}

// maxHCAs is how many entries NCCL reads; it ignores the rest (MAX_IB_DEVS).
const maxHCAs = 32

// ParseHCAList parses a list. An empty one selects every device.
func ParseHCAList(s string) (HCAList, error) {
	var l HCAList
	rest, ok := strings.CutPrefix(strings.TrimLeft(s, " \t"), "^")
	l.Exclude = ok
	rest, l.Exact = strings.CutPrefix(rest, "=")
	for item := range strings.SplitSeq(rest, ",") {
		fields := strings.Split(strings.TrimSpace(item), ":")
		e := HCAEntry{Name: fields[0]}
		for i, what := range []string{"port", "rail", "plane"} {
			if len(fields) < i+2 || fields[i+1] == "" || fields[i+1] == "-1" {
				continue // any
			}
			n, err := strconv.Atoi(fields[i+1])
			if err != nil || n < 0 || i == 0 && (n < 1 || n > 255) {
				return HCAList{}, fmt.Errorf("NCCL_IB_HCA=%q: %s %q of %q is not a number of at least %d",
					s, what, fields[i+1], e.Name, max(0, 1-i))
			}
			if i == 0 {
				e.Port = n
			}
		}
		switch {
		case e.Name == "":
			continue
		case strings.ContainsAny(e.Name, "^=/ "):
			return HCAList{}, fmt.Errorf("NCCL_IB_HCA=%q: %q is not a device name (\"^\" and \"=\" go before the whole list)", s, item)
		case len(l.Entries) == maxHCAs:
			l.More++
		default:
			l.Entries = append(l.Entries, e)
			if name, _, _ := strings.Cut(item, ":"); name != e.Name {
				l.WithBlanks = append(l.WithBlanks, e.Name)
			}
		}
	}
	if l.Exclude && len(l.Entries) == 0 {
		return HCAList{}, fmt.Errorf("NCCL_IB_HCA=%q names no device to exclude", s)
	}
	return l, nil
}

// Match reports whether the list selects a device's port.
func (l HCAList) Match(device string, port int) bool {
	if len(l.Entries) == 0 {
		return true
	}
	for _, e := range l.Entries {
		name := e.Name == device || !l.Exact && strings.HasPrefix(device, e.Name)
		if name && (e.Port == 0 || e.Port == port) {
			return !l.Exclude
		}
	}
	return l.Exclude
}
