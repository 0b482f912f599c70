name: hgx-a100-hdr
title: 8 × A100 SXM with NVLink 3, 8 × 200 Gb/s InfiniBand (DGX A100, HGX A100)
gpus: {count: 8, product: 'A100.*SXM', nvlinks: 12, nvlink_gb_per_s: 300, source: 'ml-engineering network/README.md; Azure azurehpc-health-checks nd96asr_v4'}
nics: {count: 8, gbps: 200, link: InfiniBand, source: 'Azure azurehpc-health-checks nd96asr_v4, nd96amsr_a100_v4'}
pcie: {gen: 4, width: 16}
warn_percent: 0
source_nodes: 12
include: [all-reduce, nvlink, ampere, rings, alltoall, port]
limits:
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 8GiB, at_least: 228, unit: GB/s,
     source: 'Azure azurehpc-health-checks: all_reduce_perf at this size (16 GiB on 80 GB cards)'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 21, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 21, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: nic loopback, memory: device, bytes: 8MiB, network: 8x200-ib, at_least: 180, unit: Gb/s,
     source: 'Azure azurehpc-health-checks: ib_write_bw of a port to itself'}
notes:
  - {text: 'measured on one node: 235 GB/s at 16 GiB, 229 at 1 GiB; two nodes 185 to 192',
     source: 'ml-engineering network/README.md; oci-hpc-oke; NVIDIA/nccl#812'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
  - {text: 'no source has a limit for latency on HDR',
     source: 'none found'}
