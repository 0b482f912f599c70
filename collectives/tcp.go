package collectives

import "busbw/collectives/transport/tcp"

// TCPConfig is the name under which the manual shows [tcp.Config].
type TCPConfig = tcp.Config
