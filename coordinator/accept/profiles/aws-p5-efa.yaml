name: aws-p5-efa
title: 8 × H100 SXM with NVLink 4, 32 × 100 Gb/s EFA (AWS p5.48xlarge)
gpus: {count: 8, product: 'H100.*(HBM3|SXM)', nvlinks: 18, nvlink_gb_per_s: 450, source: 'ml-engineering network/README.md'}
nics: {count: 32, gbps: 100, link: '', fabric: efa, source: 'ml-engineering network/README.md: EFA v2'}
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
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nvls: true, nodes: 2, max_nodes: 2, bytes: 1GiB, measure_at: 8GiB, at_least: 345, unit: GB/s, latency_us: 100, latency_us_per_rank: 16,
     source: '77 % of NVLink, 450 GB/s, which bounds two nodes'}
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
  - {test: gpu to gpu, memory: device, bytes: 64MiB, at_least: 335, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: pair, engine: nccl, memory: device, bytes: 8MiB, at_least: 90, unit: Gb/s,
     source: '90 % of one of the four NICs of a GPU; no source has a limit'}
notes:
  - {text: 'measured on two nodes: 437 GB/s at 1 GiB, 487 at 16 GiB',
     source: 'aws-samples/awsome-distributed-training'}
  - {text: 'EFA has no RC queue pairs, so pairs are judged on NCCL; no source has a limit for latency or for copies to the host',
     source: 'none found'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
