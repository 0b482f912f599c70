# For new hardware, copy this file. Its rates go into gpus (NVLink), nics (ports) and pcie, each with its source.
name: hgx-h100-ndr
title: 8 × H100 SXM with NVLink 4, 8 × 400 Gb/s InfiniBand (DGX H100, HGX H100)
gpus: {count: 8, product: 'H100.*(HBM3|SXM)', nvlinks: 18, nvlink_gb_per_s: 450, source: 'ml-engineering network/README.md; oci-hpc healthchecks: 18 links of 25 GB/s'}
nics: {count: 8, gbps: 400, link: InfiniBand, source: 'Azure azurehpc-health-checks nd96isr_h100_v5; gpud: at least 8 × 400'}
pcie: {gen: 5, width: 16}
warn_percent: 0
source_nodes: 12
# With percent_of, at_least is the product for the hardware above. To change either, delete at_least.
limits:
  - {test: all_gather, scope: intra, memory: device, engine: nccl, ranks: 8, bytes: 1GiB, measure_at: 8GiB, percent_of: {nvlink: 60}, at_least: 270, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: 'healthy results: ml-engineering'}
  - {test: reduce_scatter, scope: intra, memory: device, engine: nccl, ranks: 8, bytes: 1GiB, measure_at: 8GiB, percent_of: {nvlink: 60}, at_least: 270, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: 'healthy results: ml-engineering'}
  - {test: alltoall, scope: intra, memory: device, engine: nccl, ranks: 8, bytes: 1GiB, measure_at: 8GiB, percent_of: {nvlink: 60}, at_least: 270, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: 'healthy results: oci-gpu-quickstarts'}
  - {test: all_reduce, scope: intra, memory: device, engine: nccl, ranks: 8, bytes: 1GiB, measure_at: 8GiB, percent_of: {nvlink: 77}, at_least: 346.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: 'healthy results on rings: ml-engineering'}
  - {test: all_reduce, scope: global, memory: device, engine: nccl, ranks: 16, nvls: true, nodes: 2, max_nodes: 2, bytes: 1GiB, measure_at: 8GiB, percent_of: {network: 70, nvlink: 76.67}, at_least: 345, unit: GB/s, latency_us: 100, latency_us_per_rank: 16,
     source: 'healthy results: oci-hpc and the MPI Operator'}
  - {test: gpu to gpu, memory: device, bytes: 64MiB, at_least: 335, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: all_reduce, scope: global, memory: device, engine: nccl, nodes: 2, bytes: 1GiB, measure_at: 8GiB, percent_of: {network: 75}, at_least: 37.5, per_rank: true, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: 'healthy results: xxrjun/nccl-tests-cluster'}
  - {test: all_gather, scope: global, memory: device, engine: nccl, nodes: 2, bytes: 1GiB, measure_at: 8GiB, percent_of: {network: 75}, at_least: 37.5, per_rank: true, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: 'healthy results: xxrjun/nccl-tests-cluster'}
  - {test: reduce_scatter, scope: global, memory: device, engine: nccl, nodes: 2, bytes: 1GiB, measure_at: 8GiB, percent_of: {network: 75}, at_least: 37.5, per_rank: true, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: 'healthy results: xxrjun/nccl-tests-cluster'}
  - {test: alltoall, scope: global, memory: device, engine: nccl, ranks: 16, nodes: 2, max_nodes: 2, bytes: 1GiB, measure_at: 8GiB, percent_of: {network: 72}, at_least: 67.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: 'healthy results: NVIDIA/cluster-readiness-engine'}
  - {test: alltoall, scope: global, memory: device, engine: nccl, nodes: 3, max_nodes: 4, bytes: 1GiB, measure_at: 8GiB, percent_of: {network: 72}, at_least: 46.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: the share of two nodes}
  - {test: alltoall, scope: global, memory: device, engine: nccl, nodes: 5, max_nodes: 16, bytes: 1GiB, measure_at: 8GiB, percent_of: {network: 75}, at_least: 39.7, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: 'healthy results: xxrjun/nccl-tests-cluster'}
  - {test: pair, link: verbs, bytes: 64KiB, lenient_below: 1MiB, percent_of: {port: 90}, at_least: 360, unit: Gb/s,
     source: the share that Azure requires from GPU memory on A100 and H200}
  - {test: all_reduce, scope: intra, memory: device, engine: nccl, ranks: 8, nvls: true, bytes: 16GiB, at_least: 460, unit: GB/s,
     source: 'Azure azurehpc-health-checks: all_reduce_perf at this size, with NVLS'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 48, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 45, unit: GB/s,
     source: 4 % below the 46.8 GB/s of a healthy node (Voltage Park); Azure requires 48}
  - {test: nic loopback, memory: device, network: 8x400-ib, bytes: 8MiB, at_least: 380, unit: Gb/s,
     source: 'Azure azurehpc-health-checks: ib_write_bw of a port to itself'}
  - {test: pair, link: verbs, network: 8x400-ib, bytes: 8MiB, at_least: 380, unit: Gb/s,
     source: 'Azure azurehpc-health-checks: ib_write_bw from GPU memory, there of a port to itself'}
  - {test: pair both ways, memory: device, link: verbs, network: 8x400-ib, bytes: 8MiB, at_least: 360, unit: Gb/s,
     source: 'imbue-ai/cluster-health: 720 Gb/s in both directions together'}
  - {test: pair latency, link: verbs, network: 8x400-ib, at_most: 4.2, percentile: 99, unit: µs,
     source: 'imbue-ai/cluster-health: p99 of ib_write_lat, on NDR'}
notes:
  - {text: 'measured on one node: 480 GB/s with NVLS, 370 with rings; two nodes 471 to 487; four 331; ten 321',
     source: 'NVIDIA dgxc-benchmarking; oci-hpc; Voltage Park; xxrjun/nccl-tests-cluster'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
  - {text: 'OCI requires a mean of 440 GB/s on two of its RoCE nodes; that is not used as a limit, because two healthy H100 nodes on NDR have been published at 391',
     source: 'oci-hpc healthchecks; Azure ai-infrastructure-on-azure expects 450 and fails below 300'}
