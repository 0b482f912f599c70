name: hgx-b300
title: 8 × B300 SXM with NVLink 5, 400 or 800 Gb/s per GPU (HGX B300, OCI BM.GPU.B300.8)
gpus: {count: 8, product: 'NVIDIA B300', nvlinks: 18, nvlink_gb_per_s: 900, source: 'oci-gpu-quickstarts; oci-hpc healthchecks'}
nics: {count: 8, gbps: 400, link: '', assumed: 16x400, source: 'oci-gpu-quickstarts: 16 × 400; other systems have 8 × 800'}
pcie: {gen: 5, width: 16} # towards the CPU
warn_percent: 0
source_nodes: 12
include: [all-reduce, nvlink, blackwell, hgx-blackwell, rings-b300, alltoall, port]
limits:
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nodes: 2, max_nodes: 2, nvls: true, bytes: 1GiB, max_bytes: 16GiB, mean: true, network: 16x400, at_least: 700, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on two nodes, with NVLS'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth, on the PCIe 5 of H200'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth, on the PCIe 5 of H200'}
  - {test: pair, link: verbs, memory: host, queue_pairs: 2, bytes: 1MiB, network: 16x400, at_least: 375, unit: Gb/s,
     source: 'oci-hpc healthchecks: ib_write_bw between two nodes'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured: 835 GB/s on one node, 767 on two; no larger set is published',
     source: 'oci-gpu-quickstarts'}
  - {text: 'OCI requires a mean of 800 GB/s on one node; a healthy B200, which has the same NVLink, reaches 723 at 1 GiB, so that is not used as a limit',
     source: 'oci-hpc healthchecks; ml-engineering network/README.md'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
