//go:build linux && cgo

#define _GNU_SOURCE
#include "nccl.h"

#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

static struct {
#define X(name, params) nccl_result(*name) params;
  NCCL_TABLE(X, X)
#undef X
  nccl_result (*CommWindowRegister)(ncclComm_t, void *, size_t, void **, int); // 2.27, as the next
  nccl_result (*CommWindowDeregister)(ncclComm_t, void *);
  const char *(*GetErrorString)(nccl_result);
  const char *(*GetLastError)(ncclComm_t); // 2.13
  void (*ResetDebugInit)(void);            // 2.24
} api;
static void *library;

int nccl_load(const char *name, char *why, int n) {
  if (library)
    return 0;
  void *h = dlopen(name, RTLD_NOW | RTLD_LOCAL);
  if (!h) {
    snprintf(why, n, "%s", dlerror());
    return 1;
  }
#define OPTIONAL(name, params) api.name = (nccl_result(*) params)dlsym(h, "nccl" #name);
#define REQUIRED(name, params)                      \
  OPTIONAL(name, params)                            \
  if (!api.name) {                                  \
    snprintf(why, n, "it has no nccl%s", #name);    \
    dlclose(h);                                     \
    return 2;                                       \
  }
  NCCL_TABLE(REQUIRED, OPTIONAL)
  api.CommWindowRegister = (nccl_result(*)(ncclComm_t, void *, size_t, void **, int))dlsym(h, "ncclCommWindowRegister");
  api.CommWindowDeregister = (nccl_result(*)(ncclComm_t, void *))dlsym(h, "ncclCommWindowDeregister");
  api.GetErrorString = (const char *(*)(nccl_result))dlsym(h, "ncclGetErrorString");
  api.GetLastError = (const char *(*)(ncclComm_t))dlsym(h, "ncclGetLastError");
  api.ResetDebugInit = (void (*)(void))dlsym(h, "ncclResetDebugInit");
  if (!api.ResetDebugInit) // deprecated since 2.28, which added this name
    api.ResetDebugInit = (void (*)(void))dlsym(h, "ncclResetDebugInitInternal");
  library = h;
  return 0;
}

int nccl_can_reopen_log(void) { return api.ResetDebugInit != NULL; }
void nccl_reopen_log(void) {
  api.ResetDebugInit();
  api.GroupStart(); // the reset takes effect at the next call that may log; an empty group does nothing else
  api.GroupEnd();
}

nccl_result nccl_version(int *v) { return api.GetVersion(v); }
nccl_result nccl_unique_id(char *id) { return api.GetUniqueId((ncclUniqueId *)id); }

// since reports whether the library is loaded and has at least this version.
static int since(int version) {
  int v = 0;
  return library && api.GetVersion(&v) == NCCL_OK && v >= version;
}

int nccl_can_alloc(void) { return since(21900) && api.MemAlloc && api.MemFree; }
int nccl_has_exchanges(void) { return since(22800) && api.AlltoAll && api.Gather && api.Scatter; }

// configure sets the fields that nccl-tests sets (src/common.cu, src/sendrecv.cu), as far as the library knows them.
static nccl_config configure(int graphs, int ring_only) {
  enum { U = INT_MIN }; // NCCL_CONFIG_UNDEF_INT
  nccl_config k = {
      .size = offsetof(nccl_config, comm_name), .magic = 0xcafebeefu, .version = 21800, .blocking = 1,
      .cga_cluster_size = U, .min_ctas = U, .max_ctas = U, .split_share = U, .traffic_class = U, .collnet_enable = U,
      .cta_policy = U, .shrink_share = U, .nvls_ctas = U, .channels_per_net_peer = U, .rma_contexts = U,
      .nvlink_centric_sched = 1, .graph_usage_mode = graphs, .max_p2p_peers = ring_only ? 2 : U};
  if (since(22800)) k.version = 22800, k.size = offsetof(nccl_config, graph_usage_mode);
  if (since(22900)) k.version = 22900, k.size = offsetof(nccl_config, max_p2p_peers);
  if (since(23000)) k.version = 23000, k.size = offsetof(nccl_config, max_p2p_peers) + sizeof k.max_p2p_peers;
  return k;
}

nccl_result nccl_init(ncclComm_t *c, int n, const char *id, int rank, int graphs, int ring_only) {
  ncclUniqueId u;
  memcpy(&u, id, sizeof u);
  if (!api.CommInitRankConfig)
    return api.CommInitRank(c, n, u, rank);
  nccl_config k = configure(graphs, ring_only);
  return api.CommInitRankConfig(c, n, u, rank, &k);
}

enum { INTERNAL = 3 }; // ncclInternalError, for a function that the library lacks despite its version
nccl_result nccl_alloc(void **p, size_t n) { return api.MemAlloc ? api.MemAlloc(p, n) : INTERNAL; }
nccl_result nccl_free(void *p) { return api.MemFree(p); }
nccl_result nccl_register(ncclComm_t c, void *p, size_t n, void **handle, int symmetric) {
  if (symmetric)
    return api.CommWindowRegister ? api.CommWindowRegister(c, p, n, handle, 1 /* NCCL_WIN_COLL_SYMMETRIC */) : INTERNAL;
  return api.CommRegister ? api.CommRegister(c, p, n, handle) : INTERNAL;
}
nccl_result nccl_deregister(ncclComm_t c, void *handle, int symmetric) { return symmetric ? api.CommWindowDeregister(c, handle) : api.CommDeregister(c, handle); }
nccl_result nccl_async(ncclComm_t c, nccl_result *e) { return api.CommGetAsyncError(c, e); }
nccl_result nccl_destroy(ncclComm_t c) { return api.CommDestroy(c); }
nccl_result nccl_abort(ncclComm_t c) { return api.CommAbort(c); }
nccl_result nccl_group(int end) { return end ? api.GroupEnd() : api.GroupStart(); }
nccl_result nccl_all_reduce(const void *s, void *d, size_t n, int t, int op, ncclComm_t c, nccl_stream st) { return api.AllReduce(s, d, n, t, op, c, st); }
nccl_result nccl_reduce(const void *s, void *d, size_t n, int t, int op, int root, ncclComm_t c, nccl_stream st) { return api.Reduce(s, d, n, t, op, root, c, st); }
nccl_result nccl_broadcast(const void *s, void *d, size_t n, int t, int root, ncclComm_t c, nccl_stream st) { return api.Broadcast(s, d, n, t, root, c, st); }
nccl_result nccl_all_gather(const void *s, void *d, size_t n, int t, ncclComm_t c, nccl_stream st) { return api.AllGather(s, d, n, t, c, st); }
nccl_result nccl_reduce_scatter(const void *s, void *d, size_t n, int t, int op, ncclComm_t c, nccl_stream st) { return api.ReduceScatter(s, d, n, t, op, c, st); }
nccl_result nccl_alltoall(const void *s, void *d, size_t n, int t, ncclComm_t c, nccl_stream st) { return api.AlltoAll(s, d, n, t, c, st); }
nccl_result nccl_gather(const void *s, void *d, size_t n, int t, int root, ncclComm_t c, nccl_stream st) {
  return api.Gather(s, d, n, t, root, c, st);
}
nccl_result nccl_scatter(const void *s, void *d, size_t n, int t, int root, ncclComm_t c, nccl_stream st) {
  return api.Scatter(s, d, n, t, root, c, st);
}
nccl_result nccl_send(const void *s, size_t n, int t, int peer, ncclComm_t c, nccl_stream st) { return api.Send(s, n, t, peer, c, st); }
nccl_result nccl_recv(void *d, size_t n, int t, int peer, ncclComm_t c, nccl_stream st) { return api.Recv(d, n, t, peer, c, st); }
const char *nccl_error_text(nccl_result r) { return api.GetErrorString ? api.GetErrorString(r) : ""; }
const char *nccl_last_error(ncclComm_t c) { return api.GetLastError ? api.GetLastError(c) : ""; }
