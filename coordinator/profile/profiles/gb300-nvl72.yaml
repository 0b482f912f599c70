name: gb300-nvl72
title: GB300 NVL72, a tray of 4 GPUs, 400 or 800 Gb/s per GPU
gpus: {count: 4, product: 'GB300', nvlinks: 18, nvlink_gb_per_s: 900, nvlink_domain_nodes: 18, source: 'oci-gpu-quickstarts'}
nics: {count: 4, gbps: 400, link: '', assumed: 4x400, source: 'oci-gpu-quickstarts: 8 × 400; Azure ai-infrastructure-on-azure: 4 × 400'}
pcie: {gen: 5, width: 16} # towards the CPU
warn_percent: 0
source_nodes: 32
include: [all-reduce, nvlink, blackwell, nvl72, rings, port]
limits:
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 28, max_nodes: 54, nvlink_domain: between, bytes: 1GiB, measure_at: 8GiB, network: 4x400, at_least: 37.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of one port of 400 Gb/s; oci-gpu-quickstarts publishes only 47 on two racks'}
  - {test: pair, link: verbs, memory: host, queue_pairs: 2, bytes: 1MiB, network: 4x400, at_least: 375, unit: Gb/s,
     source: 'oci-hpc healthchecks, for B300; its 384 for this shape is above the 380 that oci-gpu-quickstarts expects'}
  - {test: pair latency, link: verbs, at_most: 9, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on 16 trays of a rack: 930 GB/s at 16 GiB; two racks 738',
     source: 'oci-gpu-quickstarts'}
  - {text: 'no source has a limit for alltoall on more than three racks',
     source: 'none found'}
