name: hgx-b200-ndr
title: 8 × B200 SXM with NVLink 5, 8 × 400 Gb/s (DGX B200, HGX B200)
gpus: {count: 8, product: 'NVIDIA B200', nvlinks: 18, nvlink_gb_per_s: 900, source: 'ml-engineering network/README.md; MLPerf system description (Nebius)'}
nics: {count: 8, gbps: 400, link: '', source: 'MLPerf system description (Nebius); gpud: at least 8 × 400'}
pcie: {gen: 5, width: 16}
warn_percent: 0
source_nodes: 12
limits:
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 603, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '67 % of NVLink, 900 GB/s'}
  - {test: all_gather, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 540, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 900 GB/s'}
  - {test: reduce_scatter, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 540, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 900 GB/s'}
  - {test: alltoall, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 540, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 900 GB/s'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nvls: true, nodes: 2, max_nodes: 2, bytes: 1GiB, measure_at: 8GiB, at_least: 525, unit: GB/s, latency_us: 100, latency_us_per_rank: 16,
     source: '70 % of the 750 GB/s that the network allows on two nodes'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 37.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '75 % of the network, 50 GB/s per GPU'}
  - {test: all_gather, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 37.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of the network, 50 GB/s per GPU'}
  - {test: reduce_scatter, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 37.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of the network, 50 GB/s per GPU'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, ranks: 16, nodes: 2, max_nodes: 2, bytes: 1GiB, measure_at: 8GiB, at_least: 67.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '72 % of the 94 GB/s that the network allows on 2 nodes'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 3, max_nodes: 4, bytes: 1GiB, measure_at: 8GiB, at_least: 46.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '72 % of the 65 GB/s that the network allows on 4 nodes'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 5, max_nodes: 16, bytes: 1GiB, measure_at: 8GiB, at_least: 39.7, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of the 53 GB/s that the network allows on 16 nodes'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth, on the PCIe 5 of H200'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth, on the PCIe 5 of H200'}
  - {test: gpu to gpu, memory: device, bytes: 64MiB, at_least: 675, unit: GB/s,
     source: '75 % of NVLink, the share that Azure requires on H100'}
  - {test: pair, link: verbs, bytes: 64KiB, at_least: 360, unit: Gb/s,
     source: '90 % of the port, the share that Azure requires from GPU memory on A100 and H200'}
  - {test: pair, link: verbs, memory: host, bytes: 64KiB, at_least: 384, unit: Gb/s,
     source: 'oci-hpc healthchecks: ib_write_bw between two nodes'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on one node: 846 GB/s at 16 GiB, 682 with rings; four nodes 382',
     source: 'ml-engineering network/README.md'}
  - {text: 'OCI requires a mean of 440 GB/s on one and two nodes, which the limits above exceed',
     source: 'oci-hpc healthchecks'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
