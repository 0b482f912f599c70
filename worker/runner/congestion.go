package runner

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// congestionControl keeps BBR out of the pair tests. On healthy links of 100 Mbit/s, BBR stalled up to a third of the messages
// that went both ways for 75 ms, which looks like a faulty port. NCCL has no setting for this, so it changes all connections of
// the process.
type congestionControl struct {
	replaced map[uint64]string // the version of BBR that a socket had, by inode
	err      error             // the first since the last call of takeWarnings
}

// avoidBBR selects Reno for the connections that use BBR, or restores BBR. Other algorithms stay. Linux always has Reno, and by
// default lets every user select it.
func (c *congestionControl) avoidBBR(avoid bool) {
	if !avoid && len(c.replaced) == 0 {
		return
	}
	connections, err := tcpConnections()
	c.err = cmp.Or(c.err, err)
	replaced := map[uint64]string{}
	for _, s := range connections {
		bbr := c.replaced[s.inode]
		switch {
		case avoid && strings.HasPrefix(s.algorithm, "bbr"):
			replaced[s.inode] = s.algorithm
			c.set(s, "reno")
		case avoid && bbr != "":
			replaced[s.inode] = bbr
		case bbr != "":
			c.set(s, bbr)
		}
	}
	c.replaced = replaced
}

func (c *congestionControl) set(s tcpConnection, algorithm string) {
	if err := unix.SetsockoptString(s.fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, algorithm); err != nil && c.err == nil {
		c.err = fmt.Errorf("select %s: %w", algorithm, err)
	}
}

func (c *congestionControl) takeWarnings() []string {
	if c.err == nil {
		return nil
	}
	warning := fmt.Sprintf("cannot change TCP's congestion control (%v); with BBR, a healthy port can seem to stall: "+
		"set net.ipv4.tcp_congestion_control=cubic", c.err)
	c.err = nil
	return []string{warning}
}

type tcpConnection struct {
	fd        int
	inode     uint64
	algorithm string // of congestion control
}

// tcpConnections lists those of this process. It leaves out listeners, whose algorithm later connections would inherit.
func tcpConnections() (all []tcpConnection, err error) {
	files, err := os.ReadDir("/proc/self/fd")
	for _, file := range files {
		fd, err := strconv.Atoi(file.Name())
		if err != nil {
			continue
		}
		algorithm, err := unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION)
		if err != nil {
			continue // not TCP, or closed meanwhile
		}
		var stat unix.Stat_t
		listens, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN)
		if err == nil && listens == 0 && unix.Fstat(fd, &stat) == nil {
			all = append(all, tcpConnection{fd, stat.Ino, algorithm})
		}
	}
	return all, err
}
