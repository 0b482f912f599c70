title: "OCI's BM.GPU.GB200.4, a tray whose data NICs and front end have the same chip"
sources:
  - "https://github.com/ai2-compute-gpu/oci-dr-hpc-v2, internal/shapes/shapes.json"
  - "https://github.com/oracle-quickstart/oci-gpu-quickstarts"
data_ports_from: "Oracle's health check, which tells the RDMA NICs from the front end"
made_up: "the bridges"
profile: gb200-nvl72
line_gbps: 1600
gpu: {product: NVIDIA GB200, device: 0x2941, cc: 100, gen: 5, links: 18, mbps: 53125, driver: "remote=2 link_pci=- c2c=1 clique=32766"}
gpus:
  - {pci: "0008:01:00.0", numa: 0}
  - {pci: "0009:01:00.0", numa: 0}
  - {pci: "0018:01:00.0", numa: 1}
  - {pci: "0019:01:00.0", numa: 1}
cards:
  data: {type: MT4129, device: 0x1021, gen: 5, lanes: 16, gbps: 400}
  front: {type: MT4129, device: 0x1021, gen: 5, lanes: 16, gbps: 200, ethernet: true}
nics:
  - {name: mlx5_0, pci: "0000:03:00.0", numa: 0, switches: n0, card: data, for_gpus: [0, 1]}
  - {name: mlx5_1, pci: "0002:03:00.0", numa: 0, switches: n1, card: data, for_gpus: [0, 1]}
  - {name: mlx5_2, pci: "0006:09:00.0", numa: 0, switches: f0, card: front}
  - {name: mlx5_3, pci: "0010:03:00.0", numa: 1, switches: n2, card: data, for_gpus: [2, 3]}
  - {name: mlx5_4, pci: "0012:03:00.0", numa: 1, switches: n3, card: data, for_gpus: [2, 3]}
  - {name: mlx5_5, pci: "0016:0b:00.0", numa: 1, switches: f1, card: front}
