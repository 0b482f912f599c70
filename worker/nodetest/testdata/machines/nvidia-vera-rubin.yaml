title: "a Vera Rubin tray, whose front end is as fast in total as its eight ConnectX-9"
sources:
  - "https://github.com/NVIDIA/k8s-test-infra, tests/hardware-captures/vr-nvl72"
data_ports_from: "the models: the capture does not say which ports jobs use"
made_up: "the rates of the PCIe links and of NVLink; the MTU, which is 1500 in the capture"
line_gbps: 1600
gpu: {product: NVIDIA Graphics Device, device: 0x3041, cc: 107, gen: 6, links: 36, mbps: 41000, driver: "remote=2 link_pci=- c2c=1 clique=32766 pcie_width=2"}
gpus:
  - {pci: "0002:81:00.0", numa: 0}
  - {pci: "0002:c1:00.0", numa: 0}
  - {pci: "000a:81:00.0", numa: 1}
  - {pci: "000a:e1:00.0", numa: 1}
cards:
  data: {type: MT4133, device: 0x1025, gen: 6, lanes: 16, gbps: 200, ethernet: true}
  front: {type: MT41695, device: 0xa2df, gen: 6, lanes: 16, gbps: 400, ethernet: true}
nics:
  - {name: mlx5_0, pci: "0001:03:00.0", numa: 0, switches: n0, card: data, for_gpus: [0, 1]}
  - {name: mlx5_1, pci: "0003:01:00.0", numa: 0, card: data, for_gpus: [0, 1]}
  - {name: mlx5_2, pci: "0004:03:00.0", numa: 0, switches: n2, card: data, for_gpus: [0, 1]}
  - {name: mlx5_3, pci: "0005:41:00.0", numa: 0, card: front}
  - {name: mlx5_4, pci: "0005:41:00.1", numa: 0, card: front}
  - {name: mlx5_5, pci: "0006:01:00.0", numa: 0, card: data, for_gpus: [0, 1]}
  - {name: mlx5_6, pci: "0009:03:00.0", numa: 1, switches: n6, card: data, for_gpus: [2, 3]}
  - {name: mlx5_7, pci: "000b:01:00.0", numa: 1, card: data, for_gpus: [2, 3]}
  - {name: mlx5_8, pci: "000c:03:00.0", numa: 1, switches: n8, card: data, for_gpus: [2, 3]}
  - {name: mlx5_9, pci: "000d:41:00.0", numa: 1, card: front}
  - {name: mlx5_10, pci: "000d:41:00.1", numa: 1, card: front}
  - {name: mlx5_11, pci: "000e:01:00.0", numa: 1, card: data, for_gpus: [2, 3]}
