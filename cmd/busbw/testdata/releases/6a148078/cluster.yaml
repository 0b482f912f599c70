# A cluster for busbw plan. A number that is not known exactly is [low, high],
# which widens the interval. Rates are GB/s (1e9 bytes) per direction, from the data sheet.
name: H100, 8 x NDR
nodes: 64
gpus_per_node: 8
nics_per_node: 8          # default: one per GPU
gpu: H100                 # a product, or ampere, hopper, blackwell, amd, pcie

nvlink:
  domain: 8               # GPUs that reach each other without a NIC; default: those of a node
  gb_per_s: 450           # per GPU

nic:
  gb_per_s: 50            # per NIC
  fabric: infiniband      # or roce, efa, slingshot, tcp
  rail_optimized: true    # a leaf connects the same NIC of many nodes; false: all NICs of a node

leaf:
  nodes: 32               # per leaf (with rails: per group of leaves)
  oversubscription: 2     # NIC bandwidth / uplink bandwidth; default 1
  latency_us: [0.5, 2]    # added to messages between leaves
  # placement: packed     # ranks in leaf order, or scattered; default: the range has both

# sharp: true             # NCCL reduces in the InfiniBand switches
# docs/reference/predictions.md lists the keys for efficiencies, latencies and the native engine.
