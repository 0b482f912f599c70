// Breaches of NCCL's rules. Streams are lazy.
#include "breach.h"
#include "../../nccl/nccl.h"
#include <pthread.h>

#undef DECLARE
#define DECLARE(name, params) nccl_result nccl##name params;
NCCL_TABLE(DECLARE, DECLARE)
nccl_result ncclCommWindowRegister(ncclComm_t, void *, size_t, void **, int), ncclCommWindowDeregister(ncclComm_t, void *);

static ncclUniqueId id;
static ncclComm_t comm;
static char *buffer;
static void *handle;

static void up(void) { gpus(), ncclGetUniqueId(&id), ncclCommInitRank(&comm, 1, id, 0), ncclMemAlloc((void **)&buffer, 4096); }
static void all_reduce(void) { ncclAllReduce(buffer, buffer, 8, 0, 0, comm, stream[0]); }
static void window(void) { ncclCommWindowRegister(comm, buffer, 4096, &handle, 1); }
static void non_blocking(void) {
  setenv("NCCL_COMM_BLOCKING", "0", 1), up();
  for (int e = NCCL_IN_PROGRESS; e == NCCL_IN_PROGRESS;) ncclCommGetAsyncError(comm, &e);
}

// Two ranks reduce different counts.
static void *disagree(void *second) {
  int rank = second != NULL;
  ncclComm_t c;
  cuCtxSetCurrent(context[rank]), ncclCommInitRank(&c, 2, id, rank);
  ncclAllReduce((void *)memory[rank], (void *)memory[rank], 8 + rank, 0, 0, c, stream[rank]), cuStreamSynchronize(stream[rank]);
  return NULL;
}

int main(int argc, char **argv) {
  broken_rules = argv[argc - 1];
  int e;
  pthread_t thread;
  BREACH(ncclCommInitRank, "NULL", up(), ncclCommInitRank(NULL, 1, id, 0))
  BREACH(ncclCommInitRankConfig, "range", up(), ncclCommInitRankConfig(&comm, 1, id, 1, NULL))
  BREACH(ncclCommInitRankConfig, "current GPU", up(), cuCtxSetCurrent(NULL), ncclCommInitRankConfig(&comm, 1, id, 0, NULL))
  BREACH(ncclCommInitRankConfig, "group", up(), ncclGroupStart(), ncclCommInitRankConfig(&comm, 1, id, 0, NULL))
  BREACH(ncclCommInitRankConfig, "initialized", up(), ncclCommInitRankConfig(&comm, 1, id, 0, &(nccl_config){0}))
  BREACH(ncclCommGetAsyncError, "no such communicator", up(), ncclCommAbort(comm), ncclCommGetAsyncError(comm, &e))
  BREACH(ncclCommAbort, "no such communicator", up(), ncclCommDestroy(comm), ncclCommAbort(comm))
  BREACH(ncclCommDestroy, "registered", up(), window(), ncclCommDestroy(comm))
  BREACH(ncclCommDestroy, "graph", up(), capture(), all_reduce(), ncclCommDestroy(comm))

  BREACH(ncclAllReduce, "no such communicator", up(), ncclCommAbort(comm), all_reduce())
  BREACH(ncclAllReduce, "in progress", non_blocking(), all_reduce(), all_reduce())
  BREACH(ncclAllReduce, "different collectives", gpus(), ncclGetUniqueId(&id), pthread_create(&thread, 0, disagree, &e), disagree(NULL))
  BREACH(ncclAllReduce, "another GPU", up(), ncclAllReduce(buffer, buffer, 8, 0, 0, comm, stream[1]))
  BREACH(ncclAllReduce, "overlap", up(), ncclAllReduce(buffer, buffer + 1, 8, 0, 0, comm, stream[0]))
  BREACH(ncclReduce, "root", up(), ncclReduce(buffer, buffer, 8, 0, 0, 1, comm, stream[0]))
  BREACH(ncclBroadcast, "type", up(), ncclBroadcast(buffer, buffer, 8, 12, 0, comm, stream[0]))
  BREACH(ncclAllGather, "not in this GPU", up(), ncclAllGather(buffer, buffer, 4097, 0, comm, stream[0]))
  BREACH(ncclReduceScatter, "reduction", up(), ncclReduceScatter(buffer, buffer, 8, 0, 5, comm, stream[0]))
  BREACH(ncclAlltoAll, "type", up(), ncclAlltoAll(buffer, buffer, 8, 12, comm, stream[0]))
  BREACH(ncclGather, "root", up(), ncclGather(buffer, buffer, 8, 0, 1, comm, stream[0]))
  BREACH(ncclScatter, "root", up(), ncclScatter(buffer, buffer, 8, 0, -1, comm, stream[0]))
  BREACH(ncclSend, "group", up(), ncclSend(buffer, 8, 0, 0, comm, stream[0]))
  BREACH(ncclRecv, "peer", up(), ncclGroupStart(), ncclRecv(buffer, 8, 0, 1, comm, stream[0]))
  BREACH(ncclGroupEnd, "no group", up(), ncclGroupEnd())
  BREACH(ncclGroupEnd, "no such communicator", up(), ncclGroupStart(), all_reduce(), ncclCommAbort(comm), ncclGroupEnd())

  BREACH(ncclMemAlloc, "current GPU", up(), cuCtxSetCurrent(NULL), ncclMemAlloc(&handle, 8))
  BREACH(ncclMemFree, "ncclMemAlloc", up(), ncclMemFree((void *)memory[0]))
  BREACH(ncclMemFree, "registered", up(), window(), ncclMemFree(buffer))
  BREACH(ncclMemFree, "captured", up(), capture(), all_reduce(), ncclMemFree(buffer))
  BREACH(ncclCommRegister, "ncclMemAlloc", up(), ncclCommRegister(comm, (void *)memory[0], 8, &handle))
  BREACH(ncclCommWindowRegister, "already", up(), window(), window())
  BREACH(ncclCommDeregister, "no handle", up(), window(), ncclCommDeregister(comm, handle))
  BREACH(ncclCommWindowDeregister, "may still use", up(), window(), all_reduce(), ncclCommWindowDeregister(comm, handle))
  return 0;
}
