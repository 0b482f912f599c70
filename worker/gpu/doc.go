// Package gpu runs collectives in the memory of NVIDIA GPUs. It wraps the CUDA driver's devices, memory, streams
// and kernels. The driver is loaded at run time, so neither a build nor a machine without GPUs needs CUDA. GPU
// inventory and health come from worker/nvml.
//
// # Pieces and slots
//
// GPUs with peer access to each other form an island. A [Link] carries spans between islands in pieces of an eighth of
// NCCL_BUFFSIZE, by default 4 MiB. It never synchronizes a stream; a collective does so at most once, at its end.
//
//  1. A send records an event and waits in a queue. Every wait of the rank polls the events, and posts up to 4 pieces
//     per peer.
//  2. A piece is written to the next of the 8 slots that the receiver has for this peer.
//  3. The receiver sees the completion and queues a kernel that reduces from the slot, or a copy. Before Hopper it
//     flushes RDMA writes first, as NCCL does.
//  4. When the stream has passed that kernel, the slot is released to the sender.
//
// Where a piece leaves from, and where its slot is, depends on the path:
//
//   - If the RDMA device registers GPU memory, as a dma-buf or through nvidia_peermem, a piece goes from the rank's
//     buffer to a slot in GPU memory.
//   - With NCCL_NET_GDR_READ=0, or if the buffer cannot be registered, it goes from a staging buffer to a slot in GPU
//     memory.
//   - Without GPUDirect, with a device beyond NCCL_NET_GDR_LEVEL, or over TCP, it goes from a staging buffer to a slot
//     in pinned host memory.
//   - For another island of the same node, the staging buffer is itself the slot.
//
// Staging buffers are pinned host memory, filled by a second stream. A rank's slots take at most 512 MiB, and its
// staging buffers no more: with over 16 peers the slots become fewer, and with over 32 smaller.
//
// # Registrations
//
// Memory owns its registrations and closes them when it is freed: a stale key would still refer to the old pages after
// their address is reused. A link refuses a region that overlaps a live one. On exit, a runner drains every stream, then closes
// the queue pairs, and only then frees memory.
//
// # Tests
//
// The fakes of CUDA, libibverbs and NCCL take their rules from the vendors' documentation and source, and end a process
// that breaks one (worker/gpu/testdata/rules.h). They also do what the specifications allow: handles are reused, new memory is
// not cleared, and on request streams and NICs work as late as they may. The C source of the kernels also compiles for
// the host, and tests compare it and the PTX with the kernels in Go.
package gpu
