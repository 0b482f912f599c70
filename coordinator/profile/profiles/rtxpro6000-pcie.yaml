name: rtxpro6000-pcie
title: RTX PRO 6000 on PCIe 5, without NVLink
gpus: {count: 8, product: 'RTX PRO 6000', source: 'voipmonitor report: no NVLink, PCIe 5 x16'}
pcie: {gen: 5, width: 16}
limits: []
notes:
  - {text: 'measured GPU to GPU: 54 to 56.6 GB/s on one socket, 39 to 51 across', source: 'voipmonitor report'}
  - {text: 'no limits are published: learn a profile from nodes that are known to be good (busbw profile learn)', source: 'none found'}
  - {text: 'no source has a limit for pairs, for two nodes or for larger sets: the NICs of such servers vary',
     source: 'none found'}
