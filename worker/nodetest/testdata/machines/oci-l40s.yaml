title: "OCI's BM.GPU.L40S.4, a PCIe server with two data NICs and two front-end cards"
sources:
  - "https://github.com/ai2-compute-gpu/oci-dr-hpc-v2, internal/shapes/shapes.json"
data_ports_from: "Oracle's health check, which tells the RDMA NICs from the front end"
made_up: "the rates; a root port for each card; which ports of the front end are down"
line_gbps: 800
gpu: {product: NVIDIA L40S, device: 0x26b9, cc: 89, gen: 4, driver: "fabric=-"}
gpus:
  - {pci: "0000:16:00.0", numa: 0}
  - {pci: "0000:38:00.0", numa: 0}
  - {pci: "0000:82:00.0", numa: 1}
  - {pci: "0000:ac:00.0", numa: 1}
cards:
  data: {type: MT4129, device: 0x1021, gen: 5, lanes: 16, gbps: 400, ethernet: true}
  front: {type: MT4129, device: 0x1021, gen: 5, lanes: 16, gbps: 200, ethernet: true}
nics:
  - {name: mlx5_0, pci: "0000:27:00.0", numa: 0, card: data, for_gpus: [0, 1]}
  - {name: mlx5_1, pci: "0000:5a:00.0", numa: 0, card: front}
  - {name: mlx5_4, pci: "0000:5a:00.1", numa: 0, card: front, uncabled: true}
  - {name: mlx5_2, pci: "0000:97:00.0", numa: 1, card: data, for_gpus: [2, 3]}
  - {name: mlx5_3, pci: "0000:d4:00.0", numa: 1, card: front, uncabled: true}
  - {name: mlx5_5, pci: "0000:d4:00.1", numa: 1, card: front, uncabled: true}
