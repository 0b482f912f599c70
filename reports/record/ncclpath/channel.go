package ncclpath

import (
	"iter"
	"slices"
	"strconv"
	"strings"
)

// Transport is one of NCCL's transports (src/transport).
type Transport string

// The transports. A channel may have another.
const (
	P2P Transport = "P2P"
	SHM Transport = "SHM"
	Net Transport = "NET"
)

// NoDevice is the Device of a channel that names none.
const NoDevice = -1

// A Channel is what follows "via" in a line such as "Channel 00/0 : 1[1] -> 8[0] [send] via NET/IB/0/GDRDMA".
type Channel struct {
	Transport Transport
	Method    string // of P2P and SHM, such as "CUMEM/read" and "MNNVL"

	Network   Network
	Device    int // NCCL's number of the NIC, or NoDevice
	GPUDirect bool
	Shared    bool // it has the shared buffers of send and receive
}

// ParseChannel parses a channel in NCCL's log, or the result of [Channel.String].
func ParseChannel(text string) Channel {
	const maxLength = 120
	text = text[:min(len(text), maxLength)]
	rest, isNet := strings.CutPrefix(text, "NET/")
	if !isNet {
		transport, method, _ := strings.Cut(firstWord(text), "/")
		return Channel{Transport: Transport(transport), Method: method, Device: NoDevice}
	}
	// The name may have spaces. PXN adds a rank to the device, as in "NET/AWS Libfabric/0(1)/GDRDMA".
	name, rest, _ := strings.Cut(rest, "/")
	rest, _, _ = strings.Cut(rest, " ")
	c := Channel{Transport: Net, Network: Network(name),
		GPUDirect: strings.Contains(rest, "GDRDMA"), Shared: strings.Contains(rest, "Shared")}
	digits := len(rest) - len(strings.TrimLeft(rest, "0123456789"))
	var err error
	if c.Device, err = strconv.Atoi(rest[:digits]); err != nil { // the line was cut, or runs into another
		c.Network, c.Device = Network(firstWord(name)), NoDevice
	}
	return c
}

func firstWord(text string) string {
	if i := strings.IndexAny(text, " (\t\r"); i >= 0 {
		return text[:i]
	}
	return text
}

// String returns the channel as results store it.
func (c Channel) String() string {
	if c.Transport != Net {
		return strings.TrimSuffix(string(c.Transport)+"/"+c.Method, "/")
	}
	text := "NET/" + string(c.Network)
	if c.Device != NoDevice {
		text += "/" + strconv.Itoa(c.Device)
	}
	if c.GPUDirect {
		text += "/GDRDMA"
	}
	if c.Shared {
		text += "/Shared"
	}
	return text
}

// IsStaged reports whether a channel of a network is known to pass through host memory.
func (c Channel) IsStaged() bool { return c.Device != NoDevice && !c.GPUDirect }

// Link returns a channel of a network as the link of an imported result, such as "net/ib/gdrdma".
func (c Channel) Link() string {
	short := Channel{Transport: Net, Network: Network(firstWord(string(c.Network))), Device: NoDevice, GPUDirect: c.GPUDirect}
	return strings.ToLower(short.String())
}

// FormatChannels returns counts of channels as the value of record.NCCLTransports: "NET/IB/0/GDRDMA × 4, P2P/CUMEM × 32".
func FormatChannels(counts map[Channel]int) string {
	var items []string
	for c, n := range counts {
		items = append(items, c.String()+" × "+strconv.Itoa(n))
	}
	slices.Sort(items)
	return strings.Join(items, ", ")
}

// ParseChannels parses a result of FormatChannels, or those of several nodes, joined by "/".
func ParseChannels(list string) iter.Seq[Channel] {
	return func(yield func(Channel) bool) {
		for item := range strings.SplitSeq(list, ", ") {
			for item != "" {
				channel, rest, _ := strings.Cut(item, " × ")
				if !yield(ParseChannel(channel)) {
					return
				}
				_, item, _ = strings.Cut(rest, "/")
			}
		}
	}
}
