name: hgx-a100-roce
title: 8 × A100 SXM with NVLink 3, 16 × 100 Gb/s RoCE (OCI BM.GPU4.8, BM.GPU.A100-v2.8)
gpus: {count: 8, product: 'A100.*SXM', nvlinks: 12, nvlink_gb_per_s: 300, source: 'oci-hpc healthchecks: 12 links of 25 GB/s'}
nics: {count: 16, gbps: 100, link: Ethernet, source: 'oci-hpc healthchecks'}
pcie: {gen: 4, width: 16}
warn_percent: 0
source_nodes: 12
include: [all-reduce, nvlink, ampere, rings, alltoall, port]
limits:
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, max_bytes: 8GiB, mean: true, at_least: 185, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on one node'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nodes: 2, max_nodes: 2, bytes: 1GiB, max_bytes: 8GiB, mean: true, network: 16x100, at_least: 185, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on two nodes, there of 1 and 10 GiB'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 21, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 21, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on one node: 235 GB/s at 16 GiB, 229 at 1 GiB; two nodes 185 to 192',
     source: 'ml-engineering network/README.md; oci-hpc-oke; NVIDIA/nccl#812'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
