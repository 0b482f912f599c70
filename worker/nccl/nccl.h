// Declarations of the part of NCCL's API that busbw uses. RCCL has the same names and layouts. The library is
// loaded at run time.
#ifndef BUSBW_NCCL_H
#define BUSBW_NCCL_H
#include <limits.h>
#include <stddef.h>

typedef struct ncclComm *ncclComm_t;
typedef void *nccl_stream;                            // a CUstream
typedef struct { char internal[128]; } ncclUniqueId; // passed by value
typedef int nccl_result, nccl_dtype, nccl_redop;      // enums, the size of int

enum { NCCL_OK = 0, NCCL_IN_PROGRESS = 7 };

// ncclConfig_t up to 2.30. A library reads as many fields as the size says, and fills the rest by version (src/init.cc).
typedef struct {
  size_t size;
  unsigned magic, version;
  int blocking, cga_cluster_size, min_ctas, max_ctas;
  const char *net_name;
  int split_share;
  int traffic_class; // 2.25
  const char *comm_name; // 2.27, as the next four
  int collnet_enable, cta_policy, shrink_share, nvls_ctas;
  int channels_per_net_peer, nvlink_centric_sched; // 2.28
  int graph_usage_mode, rma_contexts;              // 2.29
  int max_p2p_peers;                               // 2.30
} nccl_config;

// R: required; O: optional, added after 2.8.
#define NCCL_TABLE(R, O)                                                                                        \
  R(GetVersion, (int *))                                                                                        \
  R(GetUniqueId, (ncclUniqueId *))                                                                              \
  R(CommInitRank, (ncclComm_t *, int, ncclUniqueId, int))                                                       \
  O(CommInitRankConfig, (ncclComm_t *, int, ncclUniqueId, int, nccl_config *)) /* 2.14 */                       \
  O(MemAlloc, (void **, size_t)) /* 2.19, as the next three */                                                  \
  O(MemFree, (void *))                                                                                          \
  O(CommRegister, (ncclComm_t, void *, size_t, void **))                                                        \
  O(CommDeregister, (ncclComm_t, void *))                                                                       \
  O(AlltoAll, (const void *, void *, size_t, nccl_dtype, ncclComm_t, nccl_stream)) /* 2.28, as the next two */  \
  O(Gather, (const void *, void *, size_t, nccl_dtype, int, ncclComm_t, nccl_stream))                           \
  O(Scatter, (const void *, void *, size_t, nccl_dtype, int, ncclComm_t, nccl_stream))                          \
  R(CommDestroy, (ncclComm_t))                                                                                  \
  R(CommAbort, (ncclComm_t))                                                                                    \
  R(CommGetAsyncError, (ncclComm_t, nccl_result *))                                                             \
  R(GroupStart, (void))                                                                                         \
  R(GroupEnd, (void))                                                                                           \
  R(AllReduce, (const void *, void *, size_t, nccl_dtype, nccl_redop, ncclComm_t, nccl_stream))                 \
  R(Reduce, (const void *, void *, size_t, nccl_dtype, nccl_redop, int, ncclComm_t, nccl_stream))               \
  R(Broadcast, (const void *, void *, size_t, nccl_dtype, int, ncclComm_t, nccl_stream))                        \
  R(AllGather, (const void *, void *, size_t, nccl_dtype, ncclComm_t, nccl_stream))                             \
  R(ReduceScatter, (const void *, void *, size_t, nccl_dtype, nccl_redop, ncclComm_t, nccl_stream))             \
  R(Send, (const void *, size_t, nccl_dtype, int, ncclComm_t, nccl_stream))                                     \
  R(Recv, (void *, size_t, nccl_dtype, int, ncclComm_t, nccl_stream))

// nccl_load opens a library: 0, 1 (not there) or 2 (a symbol is missing), with why.
int nccl_load(const char *name, char *why, int n);
int nccl_can_reopen_log(void);
void nccl_reopen_log(void);
nccl_result nccl_version(int *v);
nccl_result nccl_unique_id(char *id);
// nccl_init creates a blocking communicator, and returns when all ranks have joined. Since 2.23 a non-blocking one
// starts a thread per call (src/group.cc), a cost that nccl-tests does not have. It returns NCCL_IN_PROGRESS under
// NCCL_COMM_BLOCKING=0.
nccl_result nccl_init(ncclComm_t *c, int n, const char *id, int rank, int graphs, int ring_only);
int nccl_can_alloc(void);
// Reports whether the library has ncclAlltoAll, ncclGather and ncclScatter.
int nccl_has_exchanges(void);
// Allocates registrable memory on the thread's current GPU.
nccl_result nccl_alloc(void **p, size_t n);
nccl_result nccl_free(void *p);
// nccl_register returns a handle. NULL with success means that the library did not register the memory.
nccl_result nccl_register(ncclComm_t c, void *p, size_t n, void **handle, int symmetric);
nccl_result nccl_deregister(ncclComm_t c, void *handle, int symmetric);
nccl_result nccl_async(ncclComm_t c, nccl_result *e);
nccl_result nccl_destroy(ncclComm_t c);
nccl_result nccl_abort(ncclComm_t c);
nccl_result nccl_group(int end);
nccl_result nccl_all_reduce(const void *s, void *d, size_t n, int t, int op, ncclComm_t c, nccl_stream st);
nccl_result nccl_reduce(const void *s, void *d, size_t n, int t, int op, int root, ncclComm_t c, nccl_stream st);
nccl_result nccl_broadcast(const void *s, void *d, size_t n, int t, int root, ncclComm_t c, nccl_stream st);
nccl_result nccl_all_gather(const void *s, void *d, size_t n, int t, ncclComm_t c, nccl_stream st);
nccl_result nccl_reduce_scatter(const void *s, void *d, size_t n, int t, int op, ncclComm_t c, nccl_stream st);
nccl_result nccl_alltoall(const void *s, void *d, size_t n, int t, ncclComm_t c, nccl_stream st);
nccl_result nccl_gather(const void *s, void *d, size_t n, int t, int root, ncclComm_t c, nccl_stream st);
nccl_result nccl_scatter(const void *s, void *d, size_t n, int t, int root, ncclComm_t c, nccl_stream st);
nccl_result nccl_send(const void *s, size_t n, int t, int peer, ncclComm_t c, nccl_stream st);
nccl_result nccl_recv(void *d, size_t n, int t, int peer, ncclComm_t c, nccl_stream st);
const char *nccl_error_text(nccl_result r);
const char *nccl_last_error(ncclComm_t c);
#endif
