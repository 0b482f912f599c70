name: hgx-a100-roce
title: 8 × A100 SXM with NVLink 3, 16 × 100 Gb/s RoCE (OCI BM.GPU4.8, BM.GPU.A100-v2.8)
gpus: {count: 8, product: 'A100.*SXM', nvlinks: 12, nvlink_gb_per_s: 300, source: 'oci-hpc healthchecks: 12 links of 25 GB/s'}
nics: {count: 16, gbps: 100, link: Ethernet, source: 'oci-hpc healthchecks'}
pcie: {gen: 4, width: 16}
warn_percent: 0
source_nodes: 12
limits:
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 201, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '67 % of NVLink, 300 GB/s'}
  - {test: all_gather, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 180, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 300 GB/s'}
  - {test: reduce_scatter, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 180, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 300 GB/s'}
  - {test: alltoall, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, measure_at: 8GiB, at_least: 180, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 300 GB/s'}
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 8, bytes: 1GiB, max_bytes: 8GiB, mean: true, at_least: 185, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on one node'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nodes: 2, max_nodes: 2, bytes: 1GiB, max_bytes: 8GiB, mean: true, at_least: 185, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on two nodes, there of 1 and 10 GiB'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 18.8, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '75 % of the network, 25 GB/s per GPU'}
  - {test: all_gather, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 18.8, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of the network, 25 GB/s per GPU'}
  - {test: reduce_scatter, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 18.8, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of the network, 25 GB/s per GPU'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, ranks: 16, nodes: 2, max_nodes: 2, bytes: 1GiB, measure_at: 8GiB, at_least: 33.8, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '72 % of the 47 GB/s that the network allows on 2 nodes'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 3, max_nodes: 4, bytes: 1GiB, measure_at: 8GiB, at_least: 23.2, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '72 % of the 32 GB/s that the network allows on 4 nodes'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 5, max_nodes: 16, bytes: 1GiB, measure_at: 8GiB, at_least: 19.8, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of the 26 GB/s that the network allows on 16 nodes'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 21, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 21, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: gpu to gpu, memory: device, bytes: 64MiB, at_least: 235, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: pair, link: verbs, bytes: 64KiB, at_least: 90, unit: Gb/s,
     source: '90 % of the port, the share that Azure requires from GPU memory on A100 and H200'}
  - {test: pair, link: verbs, memory: host, bytes: 64KiB, at_least: 96, unit: Gb/s,
     source: 'oci-hpc healthchecks: ib_write_bw between two nodes'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on one node: 235 GB/s at 16 GiB, 229 at 1 GiB; two nodes 185 to 192',
     source: 'ml-engineering network/README.md; oci-hpc-oke; NVIDIA/nccl#812'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
