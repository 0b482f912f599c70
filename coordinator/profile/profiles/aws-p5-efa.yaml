name: aws-p5-efa
title: 8 × H100 SXM with NVLink 4, 32 × 100 Gb/s EFA (AWS p5.48xlarge)
gpus: {count: 8, product: 'H100.*(HBM3|SXM)', nvlinks: 18, nvlink_gb_per_s: 450, source: 'ml-engineering network/README.md'}
nics: {count: 32, gbps: 100, link: '', fabric: efa, source: 'ml-engineering network/README.md: EFA v2'}
warn_percent: 0
source_nodes: 12
include: [hopper, nvlink, rings, alltoall, efa]
limits: []
notes:
  - {text: 'measured on two nodes: 437 GB/s at 1 GiB, 487 at 16 GiB',
     source: 'aws-samples/awsome-distributed-training'}
  - {text: 'EFA has no RC queue pairs, so pairs are judged on NCCL; no source has a limit for latency or for copies to the host',
     source: 'none found'}
  - {text: 'no source has a limit for alltoall on more than 16 nodes; it depends on the fabric',
     source: 'none found'}
