// Package ssh starts the workers of one command through the system's ssh, and ends them with it.
//
// The login shell of a host sees one constant command, which starts /bin/sh. All else travels on standard input:
//
//  1. bootstrap.sh, which finds this build in a private directory or asks for a copy, and executes it;
//  2. an Order with a fresh secret, which the worker answers with a Ready;
//  3. at the end, the request to stop.
//
// Shells read ahead, so nothing is sent before the host has asked for it. Its messages are lines with a marker, which sets
// them apart from the greetings of login scripts.
//
// The command then joins every worker by gossip, so no host is special. A worker's life depends on a launch.Lease and not on
// its ssh connection, which may drop during a long soak. If the command's machine vanishes, sshd keeps its idle session until its
// ClientAliveInterval or TCP ends it. Workers are started only once, so a host that reboots gets no new one.
package ssh
