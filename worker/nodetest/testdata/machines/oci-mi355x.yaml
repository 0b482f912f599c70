title: "OCI's BM.GPU.MI355X.v0.8, with AMD's GPUs and Pollara NICs"
sources:
  - "https://github.com/oracle-quickstart/oci-hpc-oke:docs/recommended-nccl-rccl-parameters-by-shape.md"
  - "https://github.com/oracle-quickstart/oci-gpu-quickstarts"
data_ports_from: "Oracle's NCCL_IB_HCA"
made_up: "the addresses and the tree"
line_gbps: 3200
gpu: {product: AMD Instinct MI355X, device: 0x75a3, amd: true, gen: 5}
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
  data: {vendor: 0x1dd8, device: 0x1002, gen: 5, lanes: 16, gbps: 400, ethernet: true}
  front: {type: MT4129, device: 0x1021, gen: 5, lanes: 16, gbps: 200, ethernet: true}
nics:
  - {name: ionic_0, pci: "0000:0c:00.0", numa: 0, switches: s0/n, card: data, for_gpus: [0]}
  - {name: mlx5_0, pci: "0000:1f:00.0", numa: 0, switches: s0/f, card: front}
  - {name: ionic_2, pci: "0000:2a:00.0", numa: 0, switches: s1/n, card: data, for_gpus: [1]}
  - {name: ionic_3, pci: "0000:41:00.0", numa: 0, switches: s2/n, card: data, for_gpus: [2]}
  - {name: ionic_4, pci: "0000:58:00.0", numa: 0, switches: s3/n, card: data, for_gpus: [3]}
  - {name: ionic_5, pci: "0000:86:00.0", numa: 1, switches: s4/n, card: data, for_gpus: [4]}
  - {name: mlx5_1, pci: "0000:9a:00.0", numa: 1, switches: s4/f, card: front}
  - {name: ionic_7, pci: "0000:a5:00.0", numa: 1, switches: s5/n, card: data, for_gpus: [5]}
  - {name: ionic_8, pci: "0000:bd:00.0", numa: 1, switches: s6/n, card: data, for_gpus: [6]}
  - {name: ionic_9, pci: "0000:d5:00.0", numa: 1, switches: s7/n, card: data, for_gpus: [7]}
