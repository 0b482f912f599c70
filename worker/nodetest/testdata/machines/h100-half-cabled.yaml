title: "an HGX H100 whose site has cabled every second NIC"
sources:
  - "https://github.com/deepseek-ai/DeepEP/issues/38"
data_ports_from: "the site's NVSHMEM_HCA_LIST"
made_up: "the addresses and the tree; the uncabled NICs other than mlx5_0"
line_gbps: 1600
excused:
  data ports: one node cannot tell an uncabled NIC from a dead one
  healthy: one node cannot tell an uncabled NIC from a dead one
gpu: {product: NVIDIA H100 80GB HBM3, device: 0x2330, cc: 90, gen: 5, links: 18, mbps: 26562, driver: "remote=2"}
gpus:
  - {pci: "0000:1b:00.0", numa: 0, switches: s0}
  - {pci: "0000:43:00.0", numa: 0, switches: s1}
  - {pci: "0000:52:00.0", numa: 0, switches: s2}
  - {pci: "0000:61:00.0", numa: 0, switches: s3}
  - {pci: "0000:9d:00.0", numa: 1, switches: s4}
  - {pci: "0000:c3:00.0", numa: 1, switches: s5}
  - {pci: "0000:d1:00.0", numa: 1, switches: s6}
  - {pci: "0000:df:00.0", numa: 1, switches: s7}
cards:
  data: {type: MT4129, device: 0x1021, gen: 5, lanes: 16, gbps: 400}
  front: {type: MT4119, device: 0x1017, gen: 3, lanes: 16, gbps: 25, ethernet: true}
nics:
  - {name: mlx5_0, pci: "0000:18:00.0", numa: 0, switches: s0, card: data, uncabled: true}
  - {name: mlx5_6, pci: "0000:29:00.0", numa: 0, card: front}
  - {name: mlx5_1, pci: "0000:40:00.0", numa: 0, switches: s1, card: data, for_gpus: [0, 1, 2, 3]}
  - {name: mlx5_2, pci: "0000:4f:00.0", numa: 0, switches: s2, card: data, uncabled: true}
  - {name: mlx5_7, pci: "0000:5e:00.0", numa: 0, switches: s3, card: data, for_gpus: [0, 1, 2, 3]}
  - {name: mlx5_8, pci: "0000:9a:00.0", numa: 1, switches: s4, card: data, uncabled: true}
  - {name: mlx5_9, pci: "0000:c0:00.0", numa: 1, switches: s5, card: data, for_gpus: [4, 5, 6, 7]}
  - {name: mlx5_12, pci: "0000:ce:00.0", numa: 1, switches: s6, card: data, uncabled: true}
  - {name: mlx5_13, pci: "0000:dc:00.0", numa: 1, switches: s7, card: data, for_gpus: [4, 5, 6, 7]}
