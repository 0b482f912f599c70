// Package verbstest runs programs on fake machines with RDMA devices. It builds the fake libibverbs in
// rdma/testdata/fakeverbs, and provides /sys and /dev in a mount namespace.
//
// InfiniBand, ECE, EFA, iWARP, bonds, planes, data-direct and the vendors' counters have run only on this fake. Package lab has real
// RC queue pairs.
package verbstest
