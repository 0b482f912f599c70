package rdma

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Commands and string sets of the kernel's ethtool interface (linux/ethtool.h).
const (
	ethtoolSets    = 0x37 // ETHTOOL_GSSET_INFO
	ethtoolStrings = 0x1b // ETHTOOL_GSTRINGS
	ethtoolStats   = 0x1d // ETHTOOL_GSTATS
	setStats       = 1    // ETH_SS_STATS
	nameBytes      = 32   // ETH_GSTRING_LEN
	maxStats       = 1 << 16
)

// congestionWords select the counters of congestion, loss, corrupt frames and flaps. A driver has hundreds of
// others, per queue.
var congestionWords = []string{"pause", "ecn", "cnp", "discard", "drop", "crc", "fcs", "symbol_err", "link_down", "out_of_buffer"}

// InterfaceCounters returns a network interface's counters of pauses, ECN marks, drops and errors, under the
// driver's names (ethtool -S). PFC pauses are counted nowhere else.
func InterfaceCounters(name string) (Counters, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("counters of %s: %w", name, err)
	}
	defer unix.Close(fd)
	sets := make([]byte, 20) // struct ethtool_sset_info with one length
	binary.NativeEndian.PutUint32(sets, ethtoolSets)
	binary.NativeEndian.PutUint64(sets[8:], 1<<setStats)
	if err := ethtool(fd, name, sets); err != nil {
		return nil, err
	}
	n := binary.NativeEndian.Uint32(sets[16:])
	if binary.NativeEndian.Uint64(sets[8:]) == 0 || n == 0 {
		return Counters{}, nil // the driver has no statistics
	}
	if n > maxStats {
		return nil, fmt.Errorf("counters of %s: the driver reports too many (%d)", name, n)
	}
	names, values := make([]byte, 12+nameBytes*n), make([]byte, 8+8*n)
	binary.NativeEndian.PutUint32(names, ethtoolStrings)
	binary.NativeEndian.PutUint32(names[4:], setStats)
	binary.NativeEndian.PutUint32(names[8:], n)
	binary.NativeEndian.PutUint32(values, ethtoolStats)
	binary.NativeEndian.PutUint32(values[4:], n)
	if err := ethtool(fd, name, names); err != nil {
		return nil, err
	}
	if err := ethtool(fd, name, values); err != nil {
		return nil, err
	}
	out := Counters{}
	for i := range n {
		counter, _, _ := bytes.Cut(names[12+nameBytes*i:][:nameBytes], []byte{0})
		for _, word := range congestionWords {
			if strings.Contains(string(counter), word) {
				out[string(counter)] = binary.NativeEndian.Uint64(values[8+8*i:])
				break
			}
		}
	}
	return out, nil
}

// ethtool sends a request to an interface's driver, which overwrites it with the reply.
//
// github.com/safchain/ethtool 0.7.0 is no substitute: it hands the kernel the address of a stack variable as a
// uintptr, which becomes invalid if the stack grows before the system call.
func ethtool(fd int, name string, request []byte) error {
	var ifreq struct { // netdevice(7)
		name [unix.IFNAMSIZ]byte
		data unsafe.Pointer
		_    [16]byte
	}
	copy(ifreq.name[:unix.IFNAMSIZ-1], name)
	ifreq.data = unsafe.Pointer(&request[0])
	if _, _, e := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), unix.SIOCETHTOOL, uintptr(unsafe.Pointer(&ifreq))); e != 0 {
		return fmt.Errorf("counters of %s: %w", name, e)
	}
	return nil
}
