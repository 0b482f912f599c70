name: hgx-b200-ndr
title: 8 × B200 SXM with NVLink 5, 8 × 400 Gb/s (DGX B200, HGX B200)
gpus: {count: 8, product: 'NVIDIA B200', nvlinks: 18, nvlink_gb_per_s: 900, source: 'ml-engineering network/README.md; MLPerf system description (Nebius)'}
nics: {count: 8, gbps: 400, link: '', source: 'MLPerf system description (Nebius); gpud: at least 8 × 400'}
pcie: {gen: 5, width: 16}
warn_percent: 0
source_nodes: 12
include: [all-reduce, nvlink, blackwell, hgx-blackwell, rings, alltoall, port]
limits:
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth, on the PCIe 5 of H200'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth, on the PCIe 5 of H200'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on one node: 846 GB/s at 16 GiB, 682 with rings; four nodes 382',
     source: 'ml-engineering network/README.md'}
  - {text: 'OCI requires a mean of 440 GB/s on one and two nodes, which the limits above exceed',
     source: 'oci-hpc healthchecks'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
