title: "a GB300 tray on InfiniBand, with a BlueField-3 in front"
sources:
  - "https://github.com/NVIDIA/k8s-test-infra, tests/hardware-captures/gb300-ib"
data_ports_from: "the capture's README"
made_up: "the PCIe links of the front end, and most ACS bits; its smi devices are left out"
profile: gb300-nvl72
line_gbps: 3200
host_gbps: 447
uplinks: # pci-nic-sysfs.txt
  n0: {gen: 5, lanes: 16}
  n1: {gen: 5, lanes: 16}
  n2: {gen: 5, lanes: 16}
  n3: {gen: 5, lanes: 16}
  g0: {gen: 4, lanes: 1}
  g1: {gen: 4, lanes: 1}
  g2: {gen: 4, lanes: 1}
  g3: {gen: 4, lanes: 1}
gpu: {product: NVIDIA GB300, device: 0x31c2, cc: 103, gen: 6, links: 18, mbps: 53125, driver: "remote=2 link_pci=- c2c=1 clique=32766"}
gpus:
  - {pci: "0008:06:00.0", numa: 0, switches: g0/gpu, data_direct: "0008:03:00.0"}
  - {pci: "0009:06:00.0", numa: 0, switches: g1/gpu, data_direct: "0009:03:00.0"}
  - {pci: "0018:06:00.0", numa: 1, switches: g2/gpu, data_direct: "0018:03:00.0"}
  - {pci: "0019:06:00.0", numa: 1, switches: g3/gpu, data_direct: "0019:03:00.0"}
cards:
  data: {type: MT4131, device: 0x1023, gen: 6, lanes: 16, gbps: 800}
  front: {type: MT41692, device: 0xa2dc, gen: 5, lanes: 16, gbps: 400, ethernet: true}
nics:
  - {name: mlx5_0, pci: "0000:03:00.0", numa: 0, switches: n0, card: data, for_gpus: [1], data_direct: "0009:03:00.0"}
  - {name: mlx5_1, pci: "0002:03:00.0", numa: 0, switches: n1, card: data, for_gpus: [0], data_direct: "0008:03:00.0"}
  - {name: mlx5_2, pci: "0010:03:00.0", numa: 1, switches: n2, card: data, for_gpus: [3], data_direct: "0019:03:00.0"}
  - {name: mlx5_3, pci: "0012:03:00.0", numa: 1, switches: n3, card: data, for_gpus: [2], data_direct: "0018:03:00.0"}
  - {name: mlx5_4, pci: "0016:01:00.0", numa: 1, card: front}
  - {name: mlx5_5, pci: "0016:01:00.1", numa: 1, card: front}
