name: l40s-pcie-4
title: 4 × L40S on PCIe 4, without NVLink
gpus: {count: 4, product: 'L40S', source: 'NVIDIA L40S datasheet: no NVLink, PCIe 4 x16; half-width and 2U servers take four'}
pcie: {gen: 4, width: 16}
limits: []
notes:
  - {text: 'no limits are published for NVLink-less boxes: learn a profile from nodes that are known to be good (busbw profile learn)', source: 'none found'}
  - {text: 'no source has a limit for pairs, for two nodes or for larger sets: the NICs of such servers vary',
     source: 'none found'}
