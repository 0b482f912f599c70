title: "Google's A4, a guest with two GPUs and two virtual functions on each switch"
sources:
  - "https://github.com/kubernetes-sigs/dranet, site/content/docs/user/gke-rdma.md"
data_ports_from: "the guest has no other RDMA device; nvidia-smi topo -m"
made_up: "the addresses, and the model of the NICs"
guest: true
line_gbps: 3200
gpu: {product: NVIDIA B200, device: 0x2901, cc: 100, gen: 5, links: 18, mbps: 53125, driver: "remote=2 link_pci=-"}
gpus:
  - {pci: "0000:8f:00.0", numa: 0, switches: s0}
  - {pci: "0000:90:00.0", numa: 0, switches: s0}
  - {pci: "0000:96:00.0", numa: 0, switches: s1}
  - {pci: "0000:97:00.0", numa: 0, switches: s1}
  - {pci: "0000:c4:00.0", numa: 1, switches: s2}
  - {pci: "0000:c5:00.0", numa: 1, switches: s2}
  - {pci: "0000:cb:00.0", numa: 1, switches: s3}
  - {pci: "0000:cc:00.0", numa: 1, switches: s3}
cards:
  data: {type: MT4126, device: 0x101e, gen: 5, lanes: 16, gbps: 400, ethernet: true}
nics:
  - {name: mlx5_0, pci: "0000:91:00.0", numa: 0, switches: s0, card: data, for_gpus: [0, 1]}
  - {name: mlx5_1, pci: "0000:92:00.0", numa: 0, switches: s0, card: data, for_gpus: [0, 1]}
  - {name: mlx5_2, pci: "0000:98:00.0", numa: 0, switches: s1, card: data, for_gpus: [2, 3]}
  - {name: mlx5_3, pci: "0000:99:00.0", numa: 0, switches: s1, card: data, for_gpus: [2, 3]}
  - {name: mlx5_4, pci: "0000:c6:00.0", numa: 1, switches: s2, card: data, for_gpus: [4, 5]}
  - {name: mlx5_5, pci: "0000:c7:00.0", numa: 1, switches: s2, card: data, for_gpus: [4, 5]}
  - {name: mlx5_6, pci: "0000:cd:00.0", numa: 1, switches: s3, card: data, for_gpus: [6, 7]}
  - {name: mlx5_7, pci: "0000:ce:00.0", numa: 1, switches: s3, card: data, for_gpus: [6, 7]}
