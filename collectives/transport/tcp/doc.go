// Package tcp implements transport.Link over TCP. Each process opens one Listener, and each of its ranks calls
// Connect. Like NCCL's socket transport, a link can stripe its messages over several sockets and threads. It sends
// large spans without a copy (splice.go).
package tcp
