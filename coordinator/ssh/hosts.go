package ssh

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strconv"
	"strings"

	"busbw/coordinator/cluster"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/record"
)

// MaxHosts limits the hosts of a command. Each costs this machine an ssh process.
const MaxHosts = 4096

// A Host is a machine to start a worker on.
type Host struct {
	User  string // "": as ssh is configured
	Name  string // as typed; it also names the node
	Slots int    // 0: not given
	Port  int    // 0: as ssh is configured
}

// destination returns the host as ssh takes it.
func (h Host) destination() string {
	if h.User == "" {
		return h.Name
	}
	return h.User + "@" + h.Name
}

var (
	// ssh passes names to the shell of a ProxyCommand, so they may have none of its special characters.
	validName = regexp.MustCompile(`^\w[\w.+-]*$`)
	validUser = regexp.MustCompile(`^\w[\w.@-]*$`)
	// element matches a quoted name, a host, a range of hosts or a key=value. Commas in brackets do not end it, nor do the
	// spaces around "=" or in "NAME (ID)".
	element   = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|(?:\[[^\]\s]*\]|[ \t]*=[ \t]*| \(|[^,\s])+`)
	withSlots = regexp.MustCompile(`^([^:]*):(\d+)$`)
)

// ParseHosts parses a list in Slurm's notation ("gpu[01-16]"), in mpirun's ("a:8,b:8"), or the text of a host file without its
// comments ("a slots=8"). As for mpirun, each repetition of a name adds its slots, or one. Overlapping ranges add none.
func ParseHosts(text string) ([]Host, error) {
	list := hostList{index: map[string]int{}}
	if err := scanHosts(text, list.add); err != nil {
		return nil, err
	}
	return list.hosts, nil
}

// ParseNames returns the distinct names in such a text. Nobody logs in to them, so they may be those of any workers.
func ParseNames(text string) (names []string, err error) {
	seen := map[string]bool{}
	err = scanHosts(text, func(h Host, _ bool) error {
		if seen[h.Name] {
			return nil
		}
		if len(names) == textfmt.MaxHostlistNames {
			return fmt.Errorf("more than %d names", textfmt.MaxHostlistNames)
		}
		seen[h.Name] = true
		names = append(names, h.Name)
		return nil
	})
	return names, err
}

// HostFileList returns the text of a host file without its comments. It refuses a bare number, as in "gpu001 8", which
// ssh would take for an IPv4 address.
func HostFileList(text string) (string, error) {
	var list strings.Builder
	for i, line := range strings.Split(text, "\n") {
		entries, _, _ := strings.Cut(line, "#")
		for _, word := range element.FindAllString(entries, -1) {
			if err := textio.CheckName(i+1, record.RedactValue("", word)); err != nil {
				return "", err
			}
			if strings.Trim(word, "0123456789") == "" {
				return "", fmt.Errorf("line %d: %.20s is a number, not a host; for a host's ranks, write HOST slots=%.20[2]s", i+1, word)
			}
		}
		list.WriteString(entries + "\n")
	}
	return list.String(), nil
}

// maxExpanded allows for a host file with a line for each core.
const maxExpanded = 256 * MaxHosts

// scanHosts calls add for each host of a text, in order and with repetitions.
func scanHosts(text string, add func(h Host, inRange bool) error) error {
	expanded := 0
	for line := range strings.Lines(text) {
		for words := element.FindAllString(line, -1); len(words) > 0; {
			end := 1
			for end < len(words) && isOption(words[end]) {
				end++
			}
			h, names, err := parseEntry(words[0], words[1:end])
			if expanded += len(names); expanded > maxExpanded {
				return fmt.Errorf("more than %d names, with their repetitions", maxExpanded)
			}
			inRange := strings.Contains(words[0], "[")
			for i := 0; i < len(names) && err == nil; i++ {
				h.Name = names[i]
				err = add(h, inRange)
			}
			if err != nil {
				return fmt.Errorf("%.80q: %w", record.RedactValue("", words[0]), err) // USER:PASSWORD@HOST
			}
			words = words[end:]
		}
	}
	return nil
}

func isQuoted(word string) bool { return strings.HasPrefix(word, `"`) }

func isOption(word string) bool { return strings.Contains(word, "=") && !isQuoted(word) }

// parseEntry parses "[USER@]NAMES[:SLOTS]" with the options of a host file. It returns what the hosts have in common, and their names.
func parseEntry(word string, options []string) (h Host, names []string, err error) {
	if isOption(word) {
		return h, nil, errNoHostName
	}
	if at := strings.LastIndexByte(word, '@'); at >= 0 && !isQuoted(word) {
		h.User, word = word[:at], word[at+1:]
		if !validUser.MatchString(h.User) {
			return h, nil, errors.New("expected a user name before @")
		}
	}
	if m := withSlots.FindStringSubmatch(word); m != nil {
		word, options = m[1], append([]string{"slots=" + m[2]}, options...)
	}
	if err := h.setOptions(options); err != nil {
		return h, nil, err
	}
	names, err = textfmt.ParseHostlist(word)
	if err == nil && len(names) == 0 {
		err = errNoHostName
	}
	return h, names, err
}

var errNoHostName = errors.New("expected a host name or an IP address")

// A hostList is the state of ParseHosts.
type hostList struct {
	hosts   []Host
	inRange []bool         // by host: a range has named it
	index   map[string]int // by name in lower case
}

func (l *hostList) add(h Host, inRange bool) error {
	if !validName.MatchString(h.Name) && !isAddress(h.Name) {
		return errNoHostName
	}
	i, isRepeated := l.index[strings.ToLower(h.Name)]
	if !isRepeated && len(l.hosts) == MaxHosts {
		return fmt.Errorf("more than %d hosts: start workers on so many, and use --join", MaxHosts)
	}
	switch {
	case !isRepeated:
		l.index[strings.ToLower(h.Name)] = len(l.hosts)
		l.hosts, l.inRange = append(l.hosts, h), append(l.inRange, inRange)
	case l.hosts[i].User != h.User:
		return fmt.Errorf("%s is listed with two users", h.Name)
	case l.hosts[i].Port != h.Port:
		return fmt.Errorf("%s is listed with two ports", h.Name)
	case inRange || l.inRange[i]:
		l.hosts[i].Slots = max(l.hosts[i].Slots, h.Slots)
	default:
		l.hosts[i].Slots = min(max(l.hosts[i].Slots, 1)+max(h.Slots, 1), cluster.MaxRanks)
	}
	return nil
}

func isAddress(name string) bool {
	addr, err := netip.ParseAddr(name)
	return err == nil && addr.Zone() == ""
}

// setOptions sets the slots and the port. The keys are those of Open MPI's host files.
func (h *Host) setOptions(options []string) (err error) {
	maxSlots := 0
	for _, option := range options {
		key, value, _ := strings.Cut(option, "=")
		value = strings.TrimSpace(value)
		switch strings.TrimSpace(key) {
		case "slots":
			h.Slots, err = parseSlots(value)
		case "max_slots", "max-slots":
			maxSlots, err = parseSlots(value)
		case "port":
			h.Port, err = parsePort(value)
		default:
			err = fmt.Errorf("%.40q: expected slots=N or port=N; other settings belong in ~/.ssh/config or --ssh-command", option)
		}
		if err != nil {
			return err
		}
	}
	h.Slots = cmp.Or(h.Slots, maxSlots)
	return nil
}

func parseSlots(value string) (int, error) {
	n, err := strconv.Atoi(value)
	if err != nil || n < 1 || n > cluster.MaxRanks {
		return 0, fmt.Errorf("expected 1 to %d slots, not %.40q; for a port, write 'HOST port=PORT'", cluster.MaxRanks, value)
	}
	return n, nil
}

func parsePort(value string) (int, error) {
	n, err := strconv.ParseUint(value, 10, 16)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("expected a port from 1 to 65535, not %.40q", value)
	}
	return int(n), nil
}

// FormatHosts returns a short list that ParseHosts turns into the same hosts, in the same order. It is not quoted for a shell.
func FormatHosts(hosts []Host) string {
	var entries []string
	for len(hosts) > 0 {
		h, names := hosts[0], []string{hosts[0].Name}
		for _, next := range hosts[1:] {
			if !h.canShareEntry(next) {
				break
			}
			names = append(names, next.Name)
		}
		for _, h.Name = range textfmt.CompressInOrder(names) {
			entries = append(entries, h.entry())
		}
		hosts = hosts[len(names):]
	}
	return strings.Join(entries, ",")
}

func (h Host) isIPv6() bool { return strings.Contains(h.Name, ":") }

func (h Host) canShareEntry(other Host) bool {
	areAlike := h.User == other.User && h.Slots == other.Slots && h.Port == other.Port
	return areAlike && !h.isIPv6() && !other.isIPv6()
}

// entry returns the host as a list has it.
func (h Host) entry() string {
	text := h.destination()
	switch {
	case h.Slots > 0 && h.isIPv6():
		text += fmt.Sprint(" slots=", h.Slots)
	case h.Slots > 0:
		text += fmt.Sprint(":", h.Slots)
	}
	if h.Port > 0 {
		text += fmt.Sprint(" port=", h.Port)
	}
	return text
}
