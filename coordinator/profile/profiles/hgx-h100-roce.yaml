name: hgx-h100-roce
title: 8 × H100 SXM with NVLink 4, 16 × 200 Gb/s RoCE (OCI BM.GPU.H100.8)
gpus: {count: 8, product: 'H100.*(HBM3|SXM)', nvlinks: 18, nvlink_gb_per_s: 450, source: 'oci-hpc healthchecks: 18 links of 25 GB/s'}
nics: {count: 16, gbps: 200, link: Ethernet, source: 'oci-hpc healthchecks'}
pcie: {gen: 5, width: 16}
warn_percent: 0
source_nodes: 12
include: [hopper, nvlink, rings, alltoall, port]
limits:
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 8, nvls: true, bytes: 1GiB, max_bytes: 16GiB, mean: true, at_least: 440, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on one node, with NVLS'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nodes: 2, max_nodes: 2, nvls: true, bytes: 1GiB, max_bytes: 16GiB, mean: true, network: 16x200, at_least: 440, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on two nodes, with NVLS'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 45, unit: GB/s,
     source: '4 % below the 46.8 GB/s of a healthy node (Voltage Park); Azure requires 48'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on one node: 480 GB/s with NVLS, 370 with rings; two nodes 471 to 487; four 331; ten 321',
     source: 'NVIDIA dgxc-benchmarking; oci-hpc; Voltage Park; xxrjun/nccl-tests-cluster'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
