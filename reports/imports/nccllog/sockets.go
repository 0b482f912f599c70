package nccllog

import (
	"io"
	"slices"
	"strconv"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/record/ncclpath"
)

var (
	socketListPattern   = lazyregexp.New(`NCCL INFO NET/Socket ?: ?Using (.*)`)
	socketDevicePattern = lazyregexp.New(`\[(\d{1,2})\]([^\s:/]{1,15}):`)
)

// SocketDevices maps the device numbers of NCCL's socket transport on one node to the names of their interfaces.
type SocketDevices map[int]string

// ReadSocketDevices parses the list that NCCL logs once per process (src/transport/net_socket.cc).
func ReadSocketDevices(r io.Reader) SocketDevices {
	devices := SocketDevices{}
	eachLine(r, func(line []byte, _ int) {
		list := socketListPattern.FindStringSubmatch(string(line))
		if list == nil {
			return
		}
		for _, m := range socketDevicePattern.FindAllStringSubmatch(list[1], -1) {
			number, _ := strconv.Atoi(m[1])
			devices[number] = m[2]
		}
	})
	return devices
}

// UsedBy returns the interfaces of the socket channels in a result of [Log.Transports], or nil if one is unknown.
// NCCL also lists interfaces that it never uses, such as bridges.
func (d SocketDevices) UsedBy(transports string) (names []string) {
	for c := range ncclpath.ParseChannels(transports) {
		if c.Network != ncclpath.Socket {
			continue
		}
		if d[c.Device] == "" {
			return nil
		}
		names = append(names, d[c.Device])
	}
	slices.Sort(names)
	return slices.Compact(names)
}
