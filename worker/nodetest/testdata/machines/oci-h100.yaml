title: "OCI's BM.GPU.H100.8, with two data ports on every NIC"
sources:
  - "https://github.com/ai2-compute-gpu/oci-dr-hpc-v2, internal/shapes/shapes.json"
  - "https://github.com/oracle-quickstart/oci-hpc, samples/gpu/H100-topology.xml"
data_ports_from: "Oracle's health check, which tells the RDMA NICs from the front end"
made_up: "that the front end is on two of the GPUs' switches, as its bus numbers suggest; that mlx5_11 is down"
profile: hgx-h100-roce
line_gbps: 3200
gpu: {product: NVIDIA H100 80GB HBM3, device: 0x2330, cc: 90, gen: 5, links: 18, mbps: 26562, driver: "remote=2"}
gpus:
  - {pci: "0000:0f:00.0", numa: 0, switches: s0/g}
  - {pci: "0000:2d:00.0", numa: 0, switches: s1/g}
  - {pci: "0000:44:00.0", numa: 0, switches: s2/g}
  - {pci: "0000:5b:00.0", numa: 0, switches: s3/g}
  - {pci: "0000:89:00.0", numa: 1, switches: s4/g}
  - {pci: "0000:a8:00.0", numa: 1, switches: s5/g}
  - {pci: "0000:c0:00.0", numa: 1, switches: s6/g}
  - {pci: "0000:d8:00.0", numa: 1, switches: s7/g}
cards:
  data: {type: MT4129, device: 0x1021, gen: 5, lanes: 16, gbps: 200, ethernet: true}
  front: {type: MT4125, device: 0x101d, gen: 4, lanes: 16, gbps: 100, ethernet: true}
nics:
  - {name: mlx5_0, pci: "0000:0c:00.0", numa: 0, switches: s0/n, card: data, for_gpus: [0]}
  - {name: mlx5_1, pci: "0000:0c:00.1", numa: 0, switches: s0/n, card: data, for_gpus: [0]}
  - {name: mlx5_2, pci: "0000:1f:00.0", numa: 0, switches: s0/f, card: front}
  - {name: mlx5_3, pci: "0000:2a:00.0", numa: 0, switches: s1/n, card: data, for_gpus: [1]}
  - {name: mlx5_4, pci: "0000:2a:00.1", numa: 0, switches: s1/n, card: data, for_gpus: [1]}
  - {name: mlx5_5, pci: "0000:41:00.0", numa: 0, switches: s2/n, card: data, for_gpus: [2]}
  - {name: mlx5_6, pci: "0000:41:00.1", numa: 0, switches: s2/n, card: data, for_gpus: [2]}
  - {name: mlx5_7, pci: "0000:58:00.0", numa: 0, switches: s3/n, card: data, for_gpus: [3]}
  - {name: mlx5_8, pci: "0000:58:00.1", numa: 0, switches: s3/n, card: data, for_gpus: [3]}
  - {name: mlx5_9, pci: "0000:86:00.0", numa: 1, switches: s4/n, card: data, for_gpus: [4]}
  - {name: mlx5_10, pci: "0000:86:00.1", numa: 1, switches: s4/n, card: data, for_gpus: [4]}
  - {name: mlx5_11, pci: "0000:9a:00.0", numa: 1, switches: s4/f, card: front, uncabled: true}
  - {name: mlx5_12, pci: "0000:a5:00.0", numa: 1, switches: s5/n, card: data, for_gpus: [5]}
  - {name: mlx5_13, pci: "0000:a5:00.1", numa: 1, switches: s5/n, card: data, for_gpus: [5]}
  - {name: mlx5_14, pci: "0000:bd:00.0", numa: 1, switches: s6/n, card: data, for_gpus: [6]}
  - {name: mlx5_15, pci: "0000:bd:00.1", numa: 1, switches: s6/n, card: data, for_gpus: [6]}
  - {name: mlx5_16, pci: "0000:d5:00.0", numa: 1, switches: s7/n, card: data, for_gpus: [7]}
  - {name: mlx5_17, pci: "0000:d5:00.1", numa: 1, switches: s7/n, card: data, for_gpus: [7]}
