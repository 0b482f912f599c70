title: "a DGX Spark with one cable, which it shows on each of two PCIe links"
sources:
  - "https://github.com/geerlingguy/sbc-reviews/issues/92"
  - "https://github.com/NVIDIA/dgx-spark-playbooks/pull/103"
data_ports_from: "the NCCL_IB_HCA of NVIDIA's playbook"
line_gbps: 200
excused:
  line rate: sysfs does not show that the two devices have one cable
gpu: {product: NVIDIA GB10, device: 0x2e12, cc: 121, gen: 5, driver: "fabric=- c2c=1"}
gpus:
  - {pci: "000f:01:00.0", numa: 0}
cards:
  data: {type: MT4129, device: 0x1021, gen: 5, lanes: 4, gbps: 200, ethernet: true}
nics:
  - {name: rocep1s0f0, pci: "0000:01:00.0", numa: 0, card: data, for_gpus: [0]}
  - {name: rocep1s0f1, pci: "0000:01:00.1", numa: 0, card: data, uncabled: true}
  - {name: roceP2p1s0f0, pci: "0002:01:00.0", numa: 0, card: data, for_gpus: [0]}
  - {name: roceP2p1s0f1, pci: "0002:01:00.1", numa: 0, card: data, uncabled: true}
