name: hgx-b300
title: 8 × B300 SXM with NVLink 5, 800 Gb/s per GPU in one or two ports (HGX B300, OCI BM.GPU.B300.8)
gpus: {count: 8, product: 'NVIDIA B300', nvlinks: 18, nvlink_gb_per_s: 900, source: 'oci-gpu-quickstarts; oci-hpc healthchecks'}
nics: {count: 8, gbps: 400, link: '', source: 'oci-gpu-quickstarts: 16 × 400; other systems have 8 × 800'}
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
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nvls: true, nodes: 2, max_nodes: 2, bytes: 1GiB, measure_at: 8GiB, at_least: 603, unit: GB/s, latency_us: 100, latency_us_per_rank: 16,
     source: '67 % of NVLink, 900 GB/s, which bounds two nodes'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, ranks: 16, nodes: 2, max_nodes: 2, nvls: true, bytes: 1GiB, max_bytes: 16GiB, mean: true, at_least: 700, unit: GB/s,
     source: 'oci-hpc healthchecks: mean busbw on two nodes, with NVLS'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 67, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '67 % of the network, 100 GB/s per GPU'}
  - {test: all_gather, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 67, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '67 % of the network, 100 GB/s per GPU'}
  - {test: reduce_scatter, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 67, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '67 % of the network, 100 GB/s per GPU'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, ranks: 16, nodes: 2, max_nodes: 2, bytes: 1GiB, measure_at: 8GiB, at_least: 135, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '72 % of the 188 GB/s that the network allows on 2 nodes'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 3, max_nodes: 4, bytes: 1GiB, measure_at: 8GiB, at_least: 93, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '72 % of the 129 GB/s that the network allows on 4 nodes'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 5, max_nodes: 16, bytes: 1GiB, measure_at: 8GiB, at_least: 79.4, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of the 106 GB/s that the network allows on 16 nodes'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth, on the PCIe 5 of H200'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth, on the PCIe 5 of H200'}
  - {test: gpu to gpu, memory: device, bytes: 64MiB, at_least: 675, unit: GB/s,
     source: '75 % of NVLink, the share that Azure requires on H100'}
  - {test: pair, link: verbs, bytes: 64KiB, at_least: 360, unit: Gb/s,
     source: '90 % of the port, the share that Azure requires from GPU memory on A100 and H200'}
  - {test: pair, link: verbs, memory: host, bytes: 64KiB, at_least: 375, unit: Gb/s,
     source: 'oci-hpc healthchecks: ib_write_bw between two nodes'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured: 835 GB/s on one node, 767 on two; no larger set is published',
     source: 'oci-gpu-quickstarts'}
  - {text: 'OCI requires a mean of 800 GB/s on one node; a healthy B200, which has the same NVLink, reaches 723 at 1 GiB, so that is no limit here',
     source: 'oci-hpc healthchecks; ml-engineering network/README.md'}
  - {text: 'the limits for ports are for 400 Gb/s; double them for ports of 800 Gb/s',
     source: 'calculated'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
