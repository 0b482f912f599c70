// Package nodetest builds fake machines on which tests run the real busbw binary. A machine is a mount namespace
// with its own /sys, /proc, /dev and /etc, and fake driver libraries that report the same devices. The machines
// model common GPU platforms. Only tests use this package, and they need root.
//
// # Faults
//
// A healthy machine must pass busbw check and busbw topo without a warning, and a pair must pass busbw accept (some only in
// make test-platforms). Each faulty machine has one fault, such as an NVLink that is down, a narrow PCIe slot or
// different firmware. busbw check must report it and nothing else, and a simulated acceptance beside two healthy nodes
// must name it as the only cause. The test keeps the list of all faults in testdata/faults.md up to date.
//
// The machines also have a background, chosen by a seed: conditions of healthy nodes, on one node, on some or on all.
// These are a governor that saves power, unused ports, interrupts on the other socket, old counters, an Xid before a
// reset, and others. The status, cause, fix and confidence must be the same as without it. make test-nodes NODES="-run
// Faults -background 7" tries another seed, and 0 none.
//
// For the faults whose repair leaves traces or needs a reboot, a test applies the fix and keeps the kernel log and the
// counters. busbw check must then pass. For three of them, so must the printed re-test and the last acceptance. The log
// lines follow the drivers' formats, but no real repair was recorded. How long links train after a boot, and the fabric's
// state meanwhile, are assumed. So are the readings of a hot GPU or NIC.
//
// # Real machines
//
// Each file in testdata/machines describes a machine from a public source, with its data ports. TestRealMachines builds it, and compares
// busbw's choice of ports and its verdicts with the description. No capture shows a dead port or plane, or Spectrum-X with its virtual
// functions up.
//
// # Small machines
//
// On SmallPlatforms, tests type what a new user would, and then each next command that busbw prints. All must succeed.
// With -defaults, they add no flags that save time.
//
// # An untidy site
//
// A site has network namespaces, a real sshd, an ordinary user, an interface that leads nowhere and a storage adapter
// (site_test.go). The README's commands run there on the fake NCCL, and the real one chooses its own network.
//
// # Timing model
//
// testdata/model gives the fake driver and the fake libibverbs a shared, modelled clock and counters. Copies, kernels
// and RDMA writes are flows that share NVLink, HBM, PCIe and ports; each call costs its thread a fixed time. Only the
// thread with the earliest clock runs, so results do not depend on load. The binary is the real one, except for hooks
// where it reads the clock, yields or counts CPUs (modelled.go).
package nodetest
