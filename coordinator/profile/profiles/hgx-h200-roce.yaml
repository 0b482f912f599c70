name: hgx-h200-roce
title: 8 × H200 SXM with NVLink 4, 8 × 400 Gb/s RoCE (OCI BM.GPU.H200.8)
gpus: {count: 8, product: 'NVIDIA H200', nvlinks: 18, nvlink_gb_per_s: 450, source: 'ml-engineering network/README.md'}
nics: {count: 8, gbps: 400, link: Ethernet, source: 'oci-hpc healthchecks'}
pcie: {gen: 5, width: 16}
warn_percent: 0
source_nodes: 12
include: [hopper, nvlink, rings, alltoall, port]
limits:
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 8, nvls: true, bytes: 1GiB, max_bytes: 16GiB, mean: true, at_least: 440, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on one node, with NVLS'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nodes: 2, max_nodes: 2, nvls: true, bytes: 1GiB, max_bytes: 16GiB, mean: true, network: 8x400, at_least: 440, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on two nodes, with NVLS'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 52, unit: GB/s,
     source: 'oci-hpc healthchecks: gpu_bw_test.py'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 52, unit: GB/s,
     source: 'oci-hpc healthchecks: gpu_bw_test.py'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on one node: 482 GB/s with NVLS, 368 with rings; four nodes 365 at 4 GiB',
     source: 'ml-engineering network/README.md'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
