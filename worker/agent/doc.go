// Package agent is the service that busbw worker runs on each node. It joins the cluster, starts a runner process
// for each job, and answers queries about its node. It runs no ranks itself, so it survives their crashes.
package agent
