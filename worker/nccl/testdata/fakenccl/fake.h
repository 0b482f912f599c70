// A fake libnccl.so.2 for tests. Ranks are threads or processes of one machine. The unique id names a bootstrap
// port of the process that created it, and ranks then connect to each other by sockets. Data is in the fake
// libcuda's memory, and collectives run in its streams, so a hung collective keeps its stream busy until the
// communicator is aborted. As in NCCL, NCCL_ALGO and NCCL_PROTO are read once per process, and each rank needs its
// own GPU: that of the joining thread's context. The log has the format of the version that the fake reports.
// worker/nccl/realtest compares it with real releases. A call that breaks a rule of NCCL's fails the test
// (worker/gpu/testdata/rules.h). "guide" in comments is NCCL's user guide.
//
//   FAKENCCL_VERSION=22304
//   FAKENCCL_WRONG=all_reduce[:rank]  one bit of the operation's result is wrong
//   FAKENCCL_HANG=rank                it never arrives to join
//   FAKENCCL_REFUSE=rank              it fails to join, and the others wait for it
//   FAKENCCL_STACK=KiB                it fails to join on a thread with a smaller stack
//   FAKENCCL_STALL=rank[:bytes]       it never takes part in a collective (of so many bytes)
//   FAKENCCL_BAD_P2P=1                collectives hang unless NCCL_P2P_DISABLE=1, as where ACS blocks peer access
//   FAKENCCL_FAR_GPUS=1               channels within a node use shared memory, as between GPUs beyond NCCL_P2P_LEVEL
//   FAKENCCL_BLOCK=rank[:bytes]       it never comes back from the call of one
//   FAKENCCL_FAIL=AllReduce:3         that function returns 3; with -2 it crashes
//   FAKENCCL_WARNINGS=file            each line "AllReduce 2 -1 init.cc:9 text" is a warning of that function on a GPU (-1: any).
//                                     The function returns the code of its last one, which may be 0
//   FAKENCCL_ASYNC=rank:6             the communicator reports 6 after its first collective
//   FAKENCCL_UNREGISTERED=1           it registers nothing, and says that all is well
//   FAKENCCL_MNNVL=1                  all machines are in one NVLink domain, which NCCL_MNNVL_ENABLE can switch off
//   FAKENCCL_TRAY=n, FAKENCCL_RACK=n  each n ranks count as one machine, or as one NVLink domain
//   FAKENCCL_NVLS=1                   it has NVLS and NVLSTree, and prefers them for a large AllReduce
//   FAKENCCL_TCP=1                    its network is sockets; by default it follows from the machine's RDMA devices
//   FAKENCCL_IB=1                     its network is InfiniBand with GPUDirect RDMA; with FAKENCCL_STAGED=1, without
//                                     without a domain, either of these two also connects the ranks of one machine
//   FAKENCCL_MBPS=8                   the rate of its network in MB/s; by default, as fast as the CPUs copy
//   FAKENCCL_INTERFACES=1             ranks meet through the interface that NCCL would choose, instead of loopback
//   FAKENCCL_BAD_GDR=1                it fails to join with GPUDirect RDMA
//   FAKENCCL_ABORTED=file             gets a line for each communicator that is aborted
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "../../nccl.h"
#include "../../../gpu/kernels/kernels.h"

enum { MAGIC = 0x4cc1, GRAPHS = 64 };
enum { MOST = 16, CHUNK = 1 << 15, PIECES = 4 * MOST, CUDA = 1, SYSTEM = 2, INTERNAL = 3, INVALID = 4, USAGE = 5, REMOTE = 6 };

struct ncclComm {
  int magic, n, rank, device, blocks, aborted, error, sockets[MOST];
  unsigned short port;
  uint32_t address; // of that port
  uint64_t cookie;
  struct place { unsigned host; int pid; } places[MOST]; // of each rank
  int registered;                              // handles that are not given back
  int connected[2];                            // by fake_connect: rings, and NVLS
  pthread_t thread;
  _Atomic int calls, stuck; // threads in a call; those of them that wait for other ranks
  _Atomic int queued;       // collectives that have not run
  _Atomic int polls;        // of ncclCommGetAsyncError until a non-blocking call is complete
  void *graphs[GRAPHS];     // that have captured its collectives
};

// piece is what goes to or comes from a peer. Pieces of one peer and direction
// move in order, all others side by side.
struct piece { int send, peer; char *at; size_t left; };

int fake_misuse(const char *function, int code, const char *rule);
#define RULE(holds, code, rule)                             \
  do {                                                      \
    if (!(holds)) return fake_misuse(__func__, code, rule); \
  } while (0)
#define COMM(c) RULE((c) && (c)->magic == MAGIC, INVALID, "no such communicator") // guide, ncclCommDestroy

// CALL lasts to the end of the function. One thread at a time uses a communicator (guide, Thread Safety), and not
// before its last call is complete (src/init.cc, ncclCommEnsureReady).
#define CALL(c)                                                                    \
  COMM(c);                                                                         \
  __attribute__((cleanup(fake_call_ends))) ncclComm_t called = c;                  \
  RULE(!called->calls++, USAGE, "another thread is in a call on the communicator"); \
  RULE(!called->polls && called->error != NCCL_IN_PROGRESS, INVALID, "the last call on the communicator is in progress")
static inline void fake_call_ends(ncclComm_t *c) { (*c)->calls--; }

int fake_in_group(void);                // the calling thread is
int fake_in_graph(ncclComm_t c);        // a graph with its collectives exists
void fake_deregister_all(ncclComm_t c);
void fake_capture(ncclComm_t c, void *stream, const char *buffer); // of any call; it counts if the stream is capturing
int ncclGetVersion(int *v);
int fake_fail(int code, const char *format, const char *what);
int fake_refused(const char *function);        // the code that a test wants it to return, or 0
const char *fake_knob(const char *name);       // NULL: not set
int fake_for(const char *knob, int rank);      // the knob names this rank first
int fake_gone(ncclComm_t c);
uint32_t fake_address(void);                   // where this process listens
int fake_offer(uint64_t cookie);               // introduces ranks on a port, which it returns
void *fake_join(void *comm);                   // connects with all others
int fake_domains(ncclComm_t c);                // its nNodes
void fake_connect(ncclComm_t c, int nvls);     // logs the channels of an algorithm, once
int fake_move(ncclComm_t c, struct piece *p, int n);
void fake_log(ncclComm_t c, const char *subsystem, const char *format, ...);
void fake_begin(void);
extern char fake_algorithm[32], fake_protocol[32];
extern int (*fake_call)(void *stream, void (*call)(void *), void *arg);
extern void (*fake_spend)(size_t bytes); // of a collective, on the driver's modelled clock
extern void *(*fake_memory)(void *stream, uint64_t at, uint64_t n);
extern int (*fake_alloc)(uint64_t *at, size_t n), (*fake_free)(uint64_t at);
extern int (*fake_on)(void *stream), (*fake_device)(void), (*fake_graph_exists)(void *graph);
extern void *(*fake_capturing)(void *stream); // its graph, or NULL
void fake_finish_reset(void); // of the log
int fake_staged(void);
