title: "Crusoe's B300 guest, with flat buses and five devices that carry no data"
sources:
  - "https://github.com/crusoecloud/solutions-library, b300-nccltest-cmk-mpijob and ib-health-probe-cmk"
data_ports_from: "Crusoe's NCCL_IB_HCA and topology file"
made_up: "the model and rate of the data ports; mlx5_4; the addresses of mlx5_0 to mlx5_3, which follow Crusoe's B200"
profile: hgx-b300
guest: true
line_gbps: 6400
gpu: {product: NVIDIA B300 SXM6 AC, device: 0x3182, cc: 103, gen: 6, links: 18, mbps: 53125, driver: "remote=2 link_pci=-"}
gpus:
  - {pci: "0002:00:01.0", numa: 0, flat: true}
  - {pci: "0002:00:02.0", numa: 0, flat: true}
  - {pci: "0002:00:03.0", numa: 0, flat: true}
  - {pci: "0002:00:04.0", numa: 0, flat: true}
  - {pci: "0003:00:01.0", numa: 1, flat: true}
  - {pci: "0003:00:02.0", numa: 1, flat: true}
  - {pci: "0003:00:03.0", numa: 1, flat: true}
  - {pci: "0003:00:04.0", numa: 1, flat: true}
cards:
  management: {type: MT4129, device: 0x1021, gen: 3, lanes: 2, gbps: 100}
  front: {type: MT4126, device: 0x101e, gen: 5, lanes: 16, gbps: 200, ethernet: true}
  data: {type: MT4126, device: 0x101e, gen: 6, lanes: 16, gbps: 800}
nics:
  - {name: mlx5_0, pci: "0001:00:01.0", numa: 0, flat: true, card: management}
  - {name: mlx5_1, pci: "0001:00:02.0", numa: 0, flat: true, card: management}
  - {name: mlx5_2, pci: "0001:00:03.0", numa: 0, flat: true, card: management}
  - {name: mlx5_3, pci: "0001:00:04.0", numa: 0, flat: true, card: management}
  - {name: mlx5_4, pci: "0001:00:07.0", numa: 0, flat: true, card: front}
  - {name: mlx5_5, pci: "0002:00:09.0", numa: 0, flat: true, card: data, for_gpus: [0]}
  - {name: mlx5_6, pci: "0002:00:0a.0", numa: 0, flat: true, card: data, for_gpus: [1]}
  - {name: mlx5_7, pci: "0002:00:0b.0", numa: 0, flat: true, card: data, for_gpus: [2]}
  - {name: mlx5_8, pci: "0002:00:0c.0", numa: 0, flat: true, card: data, for_gpus: [3]}
  - {name: mlx5_9, pci: "0003:00:09.0", numa: 1, flat: true, card: data, for_gpus: [4]}
  - {name: mlx5_10, pci: "0003:00:0a.0", numa: 1, flat: true, card: data, for_gpus: [5]}
  - {name: mlx5_11, pci: "0003:00:0b.0", numa: 1, flat: true, card: data, for_gpus: [6]}
  - {name: mlx5_12, pci: "0003:00:0c.0", numa: 1, flat: true, card: data, for_gpus: [7]}
