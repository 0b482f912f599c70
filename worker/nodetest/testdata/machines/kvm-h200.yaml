title: "an HGX H200 under KVM, whose emulated switches show links of one lane"
sources:
  - "https://github.com/NVIDIA/nccl-tests/issues/256"
data_ports_from: "NCCL's graph"
made_up: "the names, and five of the eight addresses"
profile: hgx-h200-ndr
guest: true
bridges: {gen: 1, lanes: 1}
line_gbps: 3200
gpu: {product: NVIDIA H200, device: 0x2335, cc: 90, gen: 5, links: 18, mbps: 26562, driver: "remote=2"}
gpus:
  - {pci: "0000:68:00.0", numa: 0, switches: s0}
  - {pci: "0000:6c:00.0", numa: 0, switches: s1}
  - {pci: "0000:70:00.0", numa: 0, switches: s2}
  - {pci: "0000:74:00.0", numa: 0, switches: s3}
  - {pci: "0000:78:00.0", numa: 1, switches: s4}
  - {pci: "0000:7c:00.0", numa: 1, switches: s5}
  - {pci: "0000:80:00.0", numa: 1, switches: s6}
  - {pci: "0000:84:00.0", numa: 1, switches: s7}
cards:
  data: {type: MT4129, device: 0x1021, gen: 5, lanes: 16, gbps: 400}
nics:
  - {name: mlx5_0, pci: "0000:67:00.0", numa: 0, switches: s0, card: data, for_gpus: [0]}
  - {name: mlx5_1, pci: "0000:6b:00.0", numa: 0, switches: s1, card: data, for_gpus: [1]}
  - {name: mlx5_2, pci: "0000:6f:00.0", numa: 0, switches: s2, card: data, for_gpus: [2]}
  - {name: mlx5_3, pci: "0000:73:00.0", numa: 0, switches: s3, card: data, for_gpus: [3]}
  - {name: mlx5_4, pci: "0000:77:00.0", numa: 1, switches: s4, card: data, for_gpus: [4]}
  - {name: mlx5_5, pci: "0000:7b:00.0", numa: 1, switches: s5, card: data, for_gpus: [5]}
  - {name: mlx5_6, pci: "0000:7f:00.0", numa: 1, switches: s6, card: data, for_gpus: [6]}
  - {name: mlx5_7, pci: "0000:83:00.0", numa: 1, switches: s7, card: data, for_gpus: [7]}
