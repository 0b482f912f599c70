name: gb300-nvl72
title: GB300 NVL72, a tray of 4 GPUs, 400 or 800 Gb/s per GPU
gpus: {count: 4, product: 'GB300', nvlinks: 18, nvlink_gb_per_s: 900, nvlink_domain_nodes: 18, source: 'oci-gpu-quickstarts'}
nics: {count: 4, gbps: 400, link: '', source: 'oci-gpu-quickstarts: 8 × 400; Azure ai-infrastructure-on-azure: 4 × 400'}
warn_percent: 0
source_nodes: 32
limits:
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, ranks: 4, bytes: 1GiB, measure_at: 8GiB, at_least: 603, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '67 % of NVLink, 900 GB/s'}
  - {test: all_gather, scope: intra, engine: nccl, memory: device, ranks: 4, bytes: 1GiB, measure_at: 8GiB, at_least: 540, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 900 GB/s'}
  - {test: reduce_scatter, scope: intra, engine: nccl, memory: device, ranks: 4, bytes: 1GiB, measure_at: 8GiB, at_least: 540, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 900 GB/s'}
  - {test: alltoall, scope: intra, engine: nccl, memory: device, ranks: 4, bytes: 1GiB, measure_at: 8GiB, at_least: 540, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '60 % of NVLink, 900 GB/s'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 2, max_nodes: 18, nvlink_domain: inside, bytes: 1GiB, measure_at: 8GiB, at_least: 675, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '75 % of NVLink, 900 GB/s'}
  - {test: all_gather, scope: global, engine: nccl, memory: device, nodes: 2, max_nodes: 18, nvlink_domain: inside, bytes: 1GiB, measure_at: 8GiB, at_least: 450, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '50 % of NVLink, 900 GB/s; Google publishes 454 to 482 for A4X'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 2, max_nodes: 18, nvlink_domain: inside, bytes: 1GiB, measure_at: 8GiB, at_least: 540, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '60 % of NVLink, 900 GB/s'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 24, max_nodes: 72, nvlink_domain: between, bytes: 512MiB, measure_at: 8GiB, at_least: 603, unit: GB/s, latency_us: 100, latency_us_per_rank: 8,
     source: '67 % of NVLink, 900 GB/s, which bounds up to four racks'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 73, nvlink_domain: between, bytes: 1GiB, measure_at: 8GiB, at_least: 360, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '40 % of NVLink, 900 GB/s; coreweave/nccl-tests publishes 406 for 20 racks'}
  - {test: alltoall, scope: global, engine: nccl, memory: device, nodes: 28, max_nodes: 54, nvlink_domain: between, bytes: 1GiB, measure_at: 8GiB, at_least: 37.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of one port of 400 Gb/s; oci-gpu-quickstarts publishes only 47 on two racks'}
  - {test: all_reduce, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 37.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 4,
     source: '75 % of the network, at least 50 GB/s per GPU; it holds without NVLink between trays'}
  - {test: all_gather, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 37.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of the network, at least 50 GB/s per GPU; it holds without NVLink between trays'}
  - {test: reduce_scatter, scope: global, engine: nccl, memory: device, nodes: 2, bytes: 1GiB, measure_at: 8GiB, per_rank: true, at_least: 37.5, unit: GB/s, latency_us: 100, latency_us_per_rank: 7,
     source: '75 % of the network, at least 50 GB/s per GPU; it holds without NVLink between trays'}
  - {test: host to device, memory: device, bytes: 64MiB, at_least: 145, unit: GB/s,
     source: '75 % of the 193 GB/s over C2C in oci-gpu-quickstarts'}
  - {test: device to host, memory: device, bytes: 64MiB, at_least: 145, unit: GB/s,
     source: '75 % of the 193 GB/s over C2C in oci-gpu-quickstarts'}
  - {test: gpu to gpu, memory: device, bytes: 64MiB, at_least: 675, unit: GB/s,
     source: '75 % of NVLink, the share that Azure requires on H100'}
  - {test: pair, link: verbs, bytes: 64KiB, at_least: 360, unit: Gb/s,
     source: '90 % of the port, the share that Azure requires from GPU memory on A100 and H200'}
  - {test: pair, link: verbs, memory: host, bytes: 64KiB, at_least: 375, unit: Gb/s,
     source: 'oci-hpc healthchecks, for B300; its 384 for this shape is above the 380 that oci-gpu-quickstarts expects'}
  - {test: pair latency, link: verbs, at_most: 9, unit: µs,
     source: 'oci-hpc healthchecks: mean of ib_write_lat'}
notes:
  - {text: 'measured on 16 trays of a rack: 930 GB/s at 16 GiB; two racks 738',
     source: 'oci-gpu-quickstarts'}
  - {text: 'the limits for ports are for 400 Gb/s; double them for ports of 800 Gb/s',
     source: 'calculated'}
  - {text: 'no source has a limit for alltoall on more than three racks',
     source: 'none found'}
