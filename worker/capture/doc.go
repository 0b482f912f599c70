// Package capture checks the saved output of other programs (ibstat, lspci, nvidia-smi, kernel logs, NCCL logs and
// others) with the rules that also apply to a live machine. It implements busbw check --from.
//
// Package section splits a text by node. Packages ib, nvidia, pci and logs each parse one family of tools. The parsers
// are lenient, because pasted output is often trimmed, concatenated, reindented or interleaved with notes. A rule that
// also applies to a live machine belongs in worker/judge.
//
// The hosts in NCCL's lines name nodes first. Otherwise only a launcher's prefix, a tool's banner, a prompt, or a heading
// that is a host name does: "=== gpu01 ===", but not "=== Devices ===". "==> NAME <==" works for any name.
// Other headings name nodes if devices of the same name, and not of the same GUID or UUID, repeat below them.
// Whether and why a job failed comes from package imports.
//
// # Verdicts on saved output
//
// A port that is not up, and that
//
//   - is disabled on InfiniBand, which is also the state without a cable: fail if over 75 % of its type are up, such as 7 of 8,
//     or if no network port is; warn if its whole type is down and outnumbers the ports that work; otherwise n/a.
//   - is one of several such ports beside 8 or 16 of its type that are up, like two storage ports of the data ports' model: n/a.
//   - is one of several of its type, and none of them is up, like two uncabled storage ports: n/a.
//   - is an idle virtual function: n/a.
//   - is a RoCE port without carrier, while others work: warn.
//   - is the only port of its type, or is an interface in the output of ibdev2netdev: warn.
//
// Other cases:
//
//   - a benchmark's table: unknown, because busbw import judges it.
//   - an NVLink counter that busbw does not know: warn, with its name; unknown if it is 0 beside known ones.
//   - a port's counter that busbw does not know, with a name such as tx_errors_phy: warn if it rose or, in one reading, is not 0.
//   - truncated output; a port that appears twice and is better the second time: warn.
//   - a port is down beside a working one of its NIC: warn, as a second port is often unused; fail if it is not a disabled RoCE
//     port and over 75 % of its type are up, such as 15 of 16.
//   - ibportstate shows a slow link: warn, as the peer may be slower; fail for one lane.
//   - all NVLinks are inactive: fail; warn if the model needs a bridge or is not named.
//   - a matrix has fewer NVLinks than the GPU's model: warn, if the node's output names a model whose number is known.
//   - a NIC's firmware command timed out: warn; fail from the third time.
//   - "Cable unplugged" in the kernel log: warn when the driver starts, fail later.
//   - NCCL finds no RDMA device: warn; n/a with NCCL_IB_DISABLE=1 or a network plugin.
//   - NCCL's topology has a NIC whose PCIe link is slower than its port: warn; fail at half the rate, or if an equal NIC has a
//     faster link.
//   - a connection or launch error, and then results of the same test: n/a; port events and failed work requests still count.
//   - any other message of NCCL that did not end the job: warn.
//   - four ConnectX-7 ports at 100 Gb/s have consecutive GUIDs, or without GUIDs stand beside eight faster ports: they manage a
//     B200's NVSwitches, so their rate is n/a, and they do not count as working network ports.
//   - the default IOMMU domain is "Translated": warn only if a device then joins an IOMMU group.
package capture
