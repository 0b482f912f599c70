package section

import (
	"cmp"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// This file finds the devices in a text, only to tell whether two of its parts show the same machine.

const busAddress = `(?:[[:xdigit:]]{4,8}:)?[[:xdigit:]]{2}:[[:xdigit:]]{2}\.[0-7]`

var (
	// deviceBlock matches the line above a device's fields in ibstat, ibv_devinfo, ibstatus, ethtool, nvidia-smi -q and lspci.
	deviceBlock = lazyregexp.New(`^(?:CA ['"]\S+|hca_id:\s*\S+|Infiniband device .*|Settings for \S+|(?:GPU )?` + busAddress + `)`)
	// deviceRow matches a device's line in rdma link, ibdev2netdev and sysfs, and in nvidia-smi's list, matrix and table.
	deviceRow = lazyregexp.New(`^(?:(link \S+/\d+ |\S+ port \d+ ==>|/sys/class/infiniband/\S+/(?:state|rate)\b|GPU \d+: [A-Z])` +
		`|(GPU\d+)\s.*\b(?:NV\d+|PIX|PXB|PHB|NODE|SYS)\b|\|[^|]*\|\s*(` + busAddress + ` O))`)
	// queryHeader matches the first line of nvidia-smi --query-gpu.
	queryHeader = lazyregexp.New(`^(?:[a-z][\w.]*(?: \[\S+\])?, )+[a-z][\w.]*(?: \[\S+\])?$`)
	idWords     = []string{"GUID", "guid", "gid:", "GPU-"}
	uniqueID    = lazyregexp.New(`(?:(?:Node GUID|Port GUID|node_guid):\s*|default gid:\s*(?:\w{4}:){4}|\bGPU-)([[:xdigit:]][\w:-]*)`)
)

// A device is a NIC or GPU as one command shows it. Two commands give it different names, since one node may run both.
type device struct {
	name string
	id   string // its GUID or UUID, if that is shown
}

func findDevices(lines []string) (all []device) {
	for i, l := range lines {
		if name := deviceName(l, cmp.Or(lines[i+1:min(i+3, len(lines))]...)); name != "" {
			all = append(all, device{name: name})
		}
		if len(all) == 0 || all[len(all)-1].id != "" || !ContainsAny(l, idWords) {
			continue
		}
		if m := uniqueID.FindStringSubmatch(l); m != nil && strings.Trim(m[1], "0x:-") != "" { // virtual functions may have zeros
			all[len(all)-1].id = m[1]
		}
	}
	return all
}

// findNamesakes returns the IDs of two devices of a section that have the same name, or "".
func findNamesakes(s Section) string {
	if !s.Mentions(idWords...) {
		return ""
	}
	idOf := map[string]string{}
	for _, d := range findDevices(s.Lines) {
		if compareIDs(idOf[d.name], d.id) == differentIDs {
			return idOf[d.name] + " and " + d.id
		}
		idOf[d.name] = cmp.Or(d.id, idOf[d.name])
	}
	return ""
}

// deviceName returns the name of the device that begins on a line, or "". The name includes the first field, which tells
// excerpts apart, such as those of nvidia-smi -q -d ECC and -d CLOCK.
func deviceName(line, next string) string {
	line, next = strings.TrimSpace(line), strings.TrimSpace(next)
	if name := deviceBlock.FindString(line); name != "" {
		if next == "" || deviceBlock.MatchString(next) { // a mere list
			return ""
		}
		field, _, _ := strings.Cut(next, ":")
		return name + " " + strings.TrimSpace(field)
	}
	if m := deviceRow.FindStringSubmatch(line); m != nil {
		return cmp.Or(m[1:]...)
	}
	if strings.Contains(line, ", ") && queryHeader.MatchString(line) {
		firstCell, _, _ := strings.Cut(next, ",")
		if strings.HasPrefix(line, "timestamp,") || uniqueID.MatchString(firstCell) {
			return line
		}
		return line + " " + firstCell
	}
	return ""
}
