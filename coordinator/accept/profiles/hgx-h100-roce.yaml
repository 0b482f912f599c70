name: hgx-h100-roce
title: 8 × H100 SXM with NVLink 4, 16 × 200 Gb/s RoCE (OCI BM.GPU.H100.8)
gpus: {count: 8, product: 'H100.*(HBM3|SXM)', nvlinks: 18, nvlink_gb_per_s: 450, source: 'oci-hpc healthchecks: 18 links of 25 GB/s'}
nics: {count: 16, gbps: 200, link: Ethernet, source: 'oci-hpc healthchecks'}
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
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 45, unit: GB/s,
     source: '4 % below the 46.8 GB/s of a healthy node (Voltage Park); Azure requires 48'}
  - {test: gpu to gpu, memory: device, bytes: 64MiB, at_least: 335, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: pair, link: verbs, bytes: 64KiB, at_least: 180, unit: Gb/s,
     source: '90 % of the port, the share that Azure requires from GPU memory on A100 and H200'}
  - {test: pair, link: verbs, memory: host, bytes: 64KiB, at_least: 192, unit: Gb/s,
     source: 'oci-hpc healthchecks: ib_write_bw between two nodes'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on one node: 480 GB/s with NVLS, 370 with rings; two nodes 471 to 487; four 331; ten 321',
     source: 'NVIDIA dgxc-benchmarking; oci-hpc; Voltage Park; xxrjun/nccl-tests-cluster'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
