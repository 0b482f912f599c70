title: "a node of MeluXina, whose four GPUs share two ports"
sources:
  - "https://github.com/NVIDIA/nccl/issues/595"
data_ports_from: "the node has no other RDMA device; nvidia-smi topo -m"
made_up: "the NICs' addresses; its NVLinks are left out"
line_gbps: 400
gpu: {product: NVIDIA A100-SXM4-40GB, device: 0x20b0, cc: 80, gen: 4, driver: "fabric=-"}
gpus:
  - {pci: "0000:03:00.0", numa: 1, switches: s0}
  - {pci: "0000:44:00.0", numa: 0, switches: s1}
  - {pci: "0000:84:00.0", numa: 3, switches: s2}
  - {pci: "0000:c4:00.0", numa: 2, switches: s3}
cards:
  data: {type: MT4123, device: 0x101b, gen: 4, lanes: 16, gbps: 200}
nics:
  - {name: mlx5_0, pci: "0000:43:00.0", numa: 0, switches: s1, card: data, for_gpus: [0, 1, 3]}
  - {name: mlx5_1, pci: "0000:83:00.0", numa: 3, switches: s2, card: data, for_gpus: [0, 2, 3]}
