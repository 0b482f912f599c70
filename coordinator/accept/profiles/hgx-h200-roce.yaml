name: hgx-h200-roce
title: 8 × H200 SXM with NVLink 4, 8 × 400 Gb/s RoCE (OCI BM.GPU.H200.8)
gpus: {count: 8, product: 'NVIDIA H200', nvlinks: 18, nvlink_gb_per_s: 450, source: 'ml-engineering network/README.md'}
nics: {count: 8, gbps: 400, link: Ethernet, source: 'oci-hpc healthchecks'}
pcie: {gen: 5, width: 16}
warn_percent: 0
source_nodes: 12
limits:
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 346.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '77 % of NVLink, 450 GB/s'}
  - {test: all_gather, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 270, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 450 GB/s'}
  - {test: reduce_scatter, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 270, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 450 GB/s'}
  - {test: alltoall, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 270, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 450 GB/s'}
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 8, nvls: true, bytes: 1GiB, max_bytes: 16GiB, mean: true, at_least: 440, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on one node, with NVLS'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nvls: true, nodes: 2, max_nodes: 2, bytes: 1GiB, measure_at: 8GiB, at_least: 345, unit: GB/s, latency_us: 100, latency_us_per_rank: 16,
     source: '77 % of NVLink, 450 GB/s, which bounds two nodes'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nodes: 2, max_nodes: 2, nvls: true, bytes: 1GiB, max_bytes: 16GiB, mean: true, at_least: 440, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on two nodes, with NVLS'}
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
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 52, unit: GB/s,
     source: 'oci-hpc healthchecks: gpu_bw_test.py'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 52, unit: GB/s,
     source: 'oci-hpc healthchecks: gpu_bw_test.py'}
  - {test: gpu to gpu, memory: device, bytes: 64MiB, at_least: 335, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: pair, link: verbs, bytes: 64KiB, at_least: 360, unit: Gb/s,
     source: '90 % of the port, the share that Azure requires from GPU memory on A100 and H200'}
  - {test: pair, link: verbs, memory: host, bytes: 64KiB, at_least: 384, unit: Gb/s,
     source: 'oci-hpc healthchecks: ib_write_bw between two nodes'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on one node: 482 GB/s with NVLS, 368 with rings; four nodes 365 at 4 GiB',
     source: 'ml-engineering network/README.md'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
