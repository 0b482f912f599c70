package collectives

import "busbw/collectives/transport/tcp"

// TCPConfig is [tcp.Config], for other programs.
type TCPConfig = tcp.Config
