title: "Azure's ND128isr GB300 v6, a guest with a virtual function for each GPU"
sources:
  - "https://github.com/kubernetes-sigs/dranet, examples/azure_aks_examples/gb300"
data_ports_from: "the guest has no other RDMA device"
made_up: "the rate of the ports, and the bridges"
profile: gb300-nvl72
guest: true
line_gbps: 3200
gpu: {product: NVIDIA GB300, device: 0x31c2, cc: 103, gen: 6, links: 18, mbps: 53125, driver: "remote=2 link_pci=- c2c=1 clique=32766"}
gpus:
  - {pci: "0008:06:00.0", numa: 0, switches: g0}
  - {pci: "0009:06:00.0", numa: 0, switches: g1}
  - {pci: "0018:06:00.0", numa: 1, switches: g2}
  - {pci: "0019:06:00.0", numa: 1, switches: g3}
cards:
  data: {type: MT4126, device: 0x101e, gen: 6, lanes: 16, gbps: 800}
nics:
  - {name: mlx5_0, pci: "0101:00:00.0", numa: 0, flat: true, card: data, for_gpus: [0, 1]}
  - {name: mlx5_1, pci: "0102:00:00.0", numa: 0, flat: true, card: data, for_gpus: [0, 1]}
  - {name: mlx5_2, pci: "0103:00:00.0", numa: 1, flat: true, card: data, for_gpus: [2, 3]}
  - {name: mlx5_3, pci: "0104:00:00.0", numa: 1, flat: true, card: data, for_gpus: [2, 3]}
