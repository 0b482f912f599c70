title: "an HGX B200 at MIT, with NVSwitch management ports and unused BlueFields"
sources:
  - "https://github.com/mit-orcd/orcd-benchmarks, b200-nodes"
data_ports_from: "NCCL's log and the site's notes"
made_up: "the addresses and the tree; the models of the devices that carry no data"
profile: hgx-b200-ndr
line_gbps: 3200
gpu: {product: NVIDIA B200, device: 0x2901, cc: 100, gen: 5, links: 18, mbps: 53125, driver: "remote=2 link_pci=-"}
gpus:
  - {pci: "0000:1b:00.0", numa: 0, switches: s0/g}
  - {pci: "0000:43:00.0", numa: 0, switches: s1/g}
  - {pci: "0000:52:00.0", numa: 0, switches: s2/g}
  - {pci: "0000:61:00.0", numa: 0, switches: s3/g}
  - {pci: "0000:9d:00.0", numa: 1, switches: s4/g}
  - {pci: "0000:c3:00.0", numa: 1, switches: s5/g}
  - {pci: "0000:d1:00.0", numa: 1, switches: s6/g}
  - {pci: "0000:df:00.0", numa: 1, switches: s7/g}
cards:
  management: {type: MT4129, device: 0x1021, gen: 3, lanes: 2, gbps: 100}
  data: {type: MT4129, device: 0x1021, gen: 5, lanes: 16, gbps: 400}
  front: {type: MT41692, device: 0xa2dc, gen: 5, lanes: 16, gbps: 200}
nics:
  - {name: mlx5_0, pci: "0000:05:00.0", numa: 0, card: management}
  - {name: mlx5_1, pci: "0000:05:00.1", numa: 0, card: management}
  - {name: mlx5_2, pci: "0000:05:00.2", numa: 0, card: management}
  - {name: mlx5_3, pci: "0000:05:00.3", numa: 0, card: management}
  - {name: mlx5_4, pci: "0000:18:00.0", numa: 0, switches: s0/n, card: data, for_gpus: [0]}
  - {name: mlx5_5, pci: "0000:29:00.0", numa: 0, card: front, uncabled: true}
  - {name: mlx5_6, pci: "0000:29:00.1", numa: 0, card: front, uncabled: true}
  - {name: mlx5_7, pci: "0000:40:00.0", numa: 0, switches: s1/n, card: data, for_gpus: [1]}
  - {name: mlx5_8, pci: "0000:4f:00.0", numa: 0, switches: s2/n, card: data, for_gpus: [2]}
  - {name: mlx5_9, pci: "0000:5e:00.0", numa: 0, switches: s3/n, card: data, for_gpus: [3]}
  - {name: mlx5_10, pci: "0000:9a:00.0", numa: 1, switches: s4/n, card: data, for_gpus: [4]}
  - {name: mlx5_11, pci: "0000:aa:00.0", numa: 1, card: front, uncabled: true}
  - {name: mlx5_12, pci: "0000:aa:00.1", numa: 1, card: front, uncabled: true}
  - {name: mlx5_13, pci: "0000:c0:00.0", numa: 1, switches: s5/n, card: data, for_gpus: [5]}
  - {name: mlx5_14, pci: "0000:ce:00.0", numa: 1, switches: s6/n, card: data, for_gpus: [6]}
  - {name: mlx5_15, pci: "0000:dc:00.0", numa: 1, switches: s7/n, card: data, for_gpus: [7]}
