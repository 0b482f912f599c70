name: gb200-nvl72
title: GB200 NVL72, a tray of 4 GPUs, 4 × 400 Gb/s
gpus: {count: 4, product: 'GB200', nvlinks: 18, nvlink_gb_per_s: 900, nvlink_domain_nodes: 18, source: 'coreweave/nccl-tests; cluster-health-scanner'}
nics: {count: 4, gbps: 400, link: '', source: 'coreweave/nccl-tests; cluster-health-scanner'}
warn_percent: 0
source_nodes: 360
include: [all-reduce, nvlink, blackwell, nvl72, rings, port]
limits:
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 28, max_nodes: 36, nvlink_domain: between, bytes: 1GiB, measure_at: 8GiB, percent_of: {network: 71.5}, latency_us: 100, latency_us_per_rank: 7,
     source: 'healthy results: oci-gpu-quickstarts'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 42, max_nodes: 54, nvlink_domain: between, bytes: 1GiB, measure_at: 8GiB, percent_of: {network: 72.3}, latency_us: 100, latency_us_per_rank: 7,
     source: 'healthy results: oci-gpu-quickstarts'}
  - {test: pair, link: verbs, memory: host, queue_pairs: 2, bytes: 1MiB, network: 4x400, at_least: 375, unit: Gb/s,
     source: 'oci-hpc healthchecks, for B300; its 384 for this shape is above the 380 that oci-gpu-quickstarts expects'}
  - {test: pair latency, link: verbs, at_most: 9, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on one rack: 835 to 892 GB/s at 8 GiB; two racks 793; three 749; twenty 381',
     source: 'coreweave/nccl-tests; oci-gpu-quickstarts'}
  - {text: 'no source has a limit for alltoall on more than three racks',
     source: 'none found'}
