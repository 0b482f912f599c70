name: mi300x
title: 8 × MI300X with Infinity Fabric, 8 × 400 Gb/s
gpus: {count: 8, product: 'MI300X', source: 'ml-engineering network/README.md: 7 peers of 64 GB/s'}
nics: {count: 8, gbps: 400, link: '', source: 'ml-engineering network/README.md'}
pcie: {gen: 5, width: 16}
warn_percent: 0
source_nodes: 2
limits:
  - {test: all_reduce, scope: intra, engine: rccl, memory: device, ranks: 8, bytes: 1GiB, at_least: 282, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '63 % of Infinity Fabric, 448 GB/s'}
  - {test: all_reduce, scope: intra, engine: rccl, memory: device, ranks: 8, bytes: 8GiB, at_least: 304, unit: GB/s,
     source: 'AMD system-acceptance-docs: rccl-tests at 8 GB'}
  - {test: all_reduce, scope: global, engine: rccl, memory: device, nodes: 2, bytes: 1GiB, per_rank: true, percent_of: {network: 68}, latency_us: 100, latency_us_per_rank: 4,
     source: 'healthy results: oci-hpc-oke and oci-gpu-quickstarts'}
  - {test: pair, link: verbs, memory: host, queue_pairs: 2, bytes: 64KiB, percent_of: {port: 87.5},
     source: 'oci-hpc healthchecks: 350 of 400 Gb/s with ib_write_bw between two nodes'}
  - {test: pair latency, link: verbs, at_most: 5, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'busbw cannot use AMD GPUs: an acceptance tests ports in host memory, and the limits for RCCL serve busbw import --profile',
     source: 'busbw'}
  - {text: 'measured: 313 to 330 GB/s on one node; two nodes 350 to 375',
     source: 'ml-engineering network/README.md; oci-gpu-quickstarts; oci-hpc-oke'}
