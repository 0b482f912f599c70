// The modelled machine: an HGX H100 node with one NDR InfiniBand port below each GPU's PCIe switch.
// Rates are GB/s, which is bytes per ns. Times are ns. Measured values are from the archive of `busbw selftest`
// on one H200 in a virtual machine, with driver 580.178.04. It has the H100's processor, and faster memory.
#ifndef MODEL_CONSTANTS_H
#define MODEL_CONSTANTS_H

// Published: NDR carries 400 Gb/s of data. An RC packet has 26 bytes of headers and checksums
// (LRH 8, BTH 12, ICRC 4, VCRC 2) around at most 4096 bytes.
#define PORT_GBPS 50.0
#define PACKET_BYTES 4096
#define PACKET_HEADER_BYTES 26
// Assumption: from the doorbell to the completion at the receiver, through one switch.
// The acknowledgement takes as long again.
#define WIRE_LATENCY_NS 2000

// Published (stas00/ml-engineering, network/README.md): NCCL's ring reaches about 370 GB/s on H100,
// and nvbandwidth 376, of 450 per GPU and direction.
#define NVLINK_GBPS 370.0
// Measured: 55.4 GB/s to and 55.3 from a GPU on PCIe 5 x16.
// Used for each direction of the GPU's link, the NIC's link and the switch's uplink, which both share.
#define PCIE_GBPS 55.0
// Measured: a sum reads and writes 84 % of the data sheet's rate, which is 3350 GB/s for the H100 SXM.
#define HBM_GBPS 2820.0
// Measured: one core copying data that is not in its cache.
#define MEMCPY_GBPS 6.7

// Measured: time on the GPU.
#define KERNEL_NS 2100 // to start and end a kernel, besides its bytes
#define COPY_NS 1700   // the same for a copy engine
// Assumption: from an event to the start of a stream that waits for it.
#define SIGNAL_NS 2000

// Measured: time on the calling thread, if no other makes calls.
#define CALL_LAUNCH_NS 3700 // cuLaunchKernel, cuMemcpy*Async, cuMemset*Async
#define CALL_QUERY_NS 1400  // cuEventQuery, cuStreamQuery, and a synchronization that finds its work done

// Assumptions: time on the calling thread.
#define CALL_EVENT_NS 700   // cuEventRecord, cuStreamWaitEvent
#define CALL_WAKE_NS 1000   // more for a synchronization that has to wait
#define CALL_FLUSH_NS 2000  // cuFlushGPUDirectRDMAWrites

// Assumptions: time on the calling thread outside the CUDA driver.
#define POST_NS 100 // one work request
#define POLL_NS 50  // ibv_poll_cq
#define CLOCK_NS 30 // clock_gettime
#define YIELD_NS 250

// Not modelled: busbw's own instructions, locks inside the driver (but see machine.c), the depth of
// the driver's launch queue, CUDA graphs, congestion in the network, and the link between sockets.
#endif
