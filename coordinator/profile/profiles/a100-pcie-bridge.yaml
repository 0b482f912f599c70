name: a100-pcie-bridge
title: A100 on PCIe 4 with NVLink bridges between pairs (Azure NC A100)
gpus: {count: 4, product: 'A100.*PCIe', nvlinks: 12, source: 'Azure azurehpc-health-checks nc96ads_a100_v4'}
pcie: {gen: 4, width: 16}
warn_percent: 0
limits:
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 2, bytes: 16GiB, at_least: 193, unit: GB/s,
     source: 'Azure azurehpc-health-checks: all_reduce_perf at this size, two GPUs with a bridge'}
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 4, bytes: 8GiB, at_least: 25, unit: GB/s,
     source: 'Azure azurehpc-health-checks: all_reduce_perf at this size, four GPUs with two bridges'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 21, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 21, unit: GB/s,
     source: 'Azure azurehpc-health-checks: nvbandwidth'}
notes:
  - {text: 'no source has a limit for pairs, for two nodes or for larger sets: the NICs of such servers vary',
     source: 'none found'}
