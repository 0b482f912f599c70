title: "OCI's BM.GPU.B300.8, with two planes, each on a PCI function of every NIC"
sources:
  - "https://github.com/oracle-quickstart/oci-hpc-oke:docs/recommended-nccl-rccl-parameters-by-shape.md"
  - "https://github.com/oracle-quickstart/oci-gpu-quickstarts"
data_ports_from: "Oracle's NCCL_IB_HCA"
made_up: "the addresses and the tree; that mlx5_2 to mlx5_5 manage NVSwitches; that mlx5_15 is down"
profile: hgx-b300
line_gbps: 6400
gpu: {product: NVIDIA B300 SXM6 AC, device: 0x3182, cc: 103, gen: 6, links: 18, mbps: 53125, driver: "remote=2 link_pci=-"}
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
  data: {type: MT4131, device: 0x1023, gen: 6, lanes: 16, gbps: 400, ethernet: true}
  management: {type: MT4129, device: 0x1021, gen: 3, lanes: 2, gbps: 100}
  front: {type: MT4129, device: 0x1021, gen: 5, lanes: 16, gbps: 100, ethernet: true}
nics:
  - {name: mlx5_0, pci: "0000:0c:00.0", numa: 0, switches: s0, card: data, for_gpus: [0]}
  - {name: mlx5_1, pci: "0000:0c:00.1", numa: 0, switches: s0, card: data, for_gpus: [0]}
  - {name: mlx5_2, pci: "0000:1c:00.0", numa: 0, card: management}
  - {name: mlx5_3, pci: "0000:1c:00.1", numa: 0, card: management}
  - {name: mlx5_4, pci: "0000:1c:00.2", numa: 0, card: management}
  - {name: mlx5_5, pci: "0000:1c:00.3", numa: 0, card: management}
  - {name: mlx5_6, pci: "0000:1f:00.0", numa: 0, card: front}
  - {name: mlx5_7, pci: "0000:2a:00.0", numa: 0, switches: s1, card: data, for_gpus: [1]}
  - {name: mlx5_8, pci: "0000:2a:00.1", numa: 0, switches: s1, card: data, for_gpus: [1]}
  - {name: mlx5_9, pci: "0000:41:00.0", numa: 0, switches: s2, card: data, for_gpus: [2]}
  - {name: mlx5_10, pci: "0000:41:00.1", numa: 0, switches: s2, card: data, for_gpus: [2]}
  - {name: mlx5_11, pci: "0000:58:00.0", numa: 0, switches: s3, card: data, for_gpus: [3]}
  - {name: mlx5_12, pci: "0000:58:00.1", numa: 0, switches: s3, card: data, for_gpus: [3]}
  - {name: mlx5_13, pci: "0000:86:00.0", numa: 1, switches: s4, card: data, for_gpus: [4]}
  - {name: mlx5_14, pci: "0000:86:00.1", numa: 1, switches: s4, card: data, for_gpus: [4]}
  - {name: mlx5_15, pci: "0000:9a:00.0", numa: 1, card: front, uncabled: true}
  - {name: mlx5_16, pci: "0000:a5:00.0", numa: 1, switches: s5, card: data, for_gpus: [5]}
  - {name: mlx5_17, pci: "0000:a5:00.1", numa: 1, switches: s5, card: data, for_gpus: [5]}
  - {name: mlx5_18, pci: "0000:bd:00.0", numa: 1, switches: s6, card: data, for_gpus: [6]}
  - {name: mlx5_19, pci: "0000:bd:00.1", numa: 1, switches: s6, card: data, for_gpus: [6]}
  - {name: mlx5_20, pci: "0000:d5:00.0", numa: 1, switches: s7, card: data, for_gpus: [7]}
  - {name: mlx5_21, pci: "0000:d5:00.1", numa: 1, switches: s7, card: data, for_gpus: [7]}
