title: "OCI's BM.GPU.GU1.2, whose data NIC and front end have the same chip"
sources:
  - "https://github.com/ai2-compute-gpu/oci-dr-hpc-v2, internal/shapes/shapes.json"
data_ports_from: "Oracle's health check, which tells the RDMA NICs from the front end"
made_up: "the rates, and a root port for each card"
line_gbps: 100
excused:
  data ports: nothing on the node tells its two NICs apart
  pairs: nothing on the node tells its two NICs apart
  line rate: nothing on the node tells its two NICs apart
  one down with auto: nothing on the node tells its two NICs apart
gpu: {product: NVIDIA A10, device: 0x2236, cc: 86, gen: 4, driver: "fabric=-"}
gpus:
  - {pci: "0000:17:00.0", numa: 0}
  - {pci: "0000:31:00.0", numa: 0}
cards:
  front: {type: MT4125, device: 0x101d, gen: 4, lanes: 16, gbps: 100, ethernet: true}
  data: {type: MT4125, device: 0x101d, gen: 4, lanes: 16, gbps: 100, ethernet: true}
nics:
  - {name: mlx5_0, pci: "0000:4b:00.0", numa: 0, card: front}
  - {name: mlx5_2, pci: "0000:50:00.0", numa: 0, card: data, for_gpus: [0, 1]}
