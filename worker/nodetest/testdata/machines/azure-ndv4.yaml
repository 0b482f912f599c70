title: "Azure's ND96asr v4, a guest with flat buses and an Ethernet function beside InfiniBand"
sources:
  - "https://github.com/Azure/azhpc-images, topology/ndv4-topo.xml"
  - "https://github.com/Azure/azurehpc-health-checks, conf/nd96asr_v4.conf"
data_ports_from: "Microsoft's health check and topology file"
made_up: "everything about mlx5_an0"
profile: hgx-a100-hdr
guest: true
line_gbps: 1600
gpu: {product: NVIDIA A100-SXM4-80GB, device: 0x20b2, cc: 80, gen: 4, links: 12, mbps: 25000, driver: "remote=2 fabric=-"}
gpus:
  - {pci: "0001:00:00.0", numa: 1, flat: true}
  - {pci: "0002:00:00.0", numa: 1, flat: true}
  - {pci: "0003:00:00.0", numa: 0, flat: true}
  - {pci: "0004:00:00.0", numa: 0, flat: true}
  - {pci: "000b:00:00.0", numa: 3, flat: true}
  - {pci: "000c:00:00.0", numa: 3, flat: true}
  - {pci: "000d:00:00.0", numa: 2, flat: true}
  - {pci: "000e:00:00.0", numa: 2, flat: true}
cards:
  data: {type: MT4124, device: 0x101c, gen: 4, lanes: 16, gbps: 200}
  front: {type: MT4120, device: 0x1018, gen: 3, lanes: 16, gbps: 100, ethernet: true}
nics:
  - {name: mlx5_ib0, pci: "0101:00:00.0", numa: 1, flat: true, card: data, for_gpus: [0, 1]}
  - {name: mlx5_ib1, pci: "0102:00:00.0", numa: 1, flat: true, card: data, for_gpus: [0, 1]}
  - {name: mlx5_ib2, pci: "0103:00:00.0", numa: 0, flat: true, card: data, for_gpus: [2, 3]}
  - {name: mlx5_ib3, pci: "0104:00:00.0", numa: 0, flat: true, card: data, for_gpus: [2, 3]}
  - {name: mlx5_ib4, pci: "0105:00:00.0", numa: 3, flat: true, card: data, for_gpus: [4, 5]}
  - {name: mlx5_ib5, pci: "0106:00:00.0", numa: 3, flat: true, card: data, for_gpus: [4, 5]}
  - {name: mlx5_ib6, pci: "0107:00:00.0", numa: 2, flat: true, card: data, for_gpus: [6, 7]}
  - {name: mlx5_ib7, pci: "0108:00:00.0", numa: 2, flat: true, card: data, for_gpus: [6, 7]}
  - {name: mlx5_an0, pci: "7870:00:02.0", numa: 0, flat: true, card: front}
