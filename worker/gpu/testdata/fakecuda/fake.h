// A fake libcuda.so.1 for tests. Device memory is host memory that only the fake can read: the addresses that it
// returns are inaccessible, so a program that touches device memory crashes. A stream is a thread with a queue, and
// a kernel is the host build of kernels.c. A wrong context, a foreign handle, an out-of-bounds range or an access
// to a peer without peer access is an error.
//
//   FAKECUDA_DEVICES=2  FAKECUDA_CC=90  FAKECUDA_DRIVER=12080  FAKECUDA_MEM=256 (MiB a device)
//   FAKECUDA_NAME=product  FAKECUDA_PCI=0000:19:00.0,… (of each device)
//   FAKECUDA_GBPS=3000: by the device's clock every copy takes as long as at this rate, however busy this machine is
//   FAKECUDA_HALF_LINK=3: by that clock, copies between this device and its peers take twice as long
//   FAKECUDA_THROTTLED=2: by the device's clock, heat takes a quarter longer on this device
//   FAKECUDA_CORRUPT=1:40:8191: the 40th heat kernel on device 1 gets the last bit of thread 8191's checksum wrong
//   FAKECUDA_P2P=all|none|pairs  FAKECUDA_DMABUF=0  FAKECUDA_FLUSH=1 (0: a flush of RDMA writes is refused)
//   FAKECUDA_ORDERING=100: the device orders RDMA writes by itself (the default from compute capability 9.0 on)
//   FAKECUDA_PEERMEM=1: the fake libibverbs registers its addresses, as with nvidia_peermem
//   FAKECUDA_MAPPED=1: its addresses can be read, so that a real RDMA device registers them
//   FAKECUDA_JITTER=us: a random pause before what a stream does, now and then
//   FAKECUDA_LAZY=1: a stream does nothing before somebody waits for it, and a graph's nodes go in any order that
//     their dependencies allow: what no event declares does not hold
//   FAKECUDA_GRAPH=801: no stream begins to capture; FAKECUDA_CAPTURE=5: the fifth call that a graph would keep is refused and spoils it
//   FAKECUDA_FAIL=cuMemAlloc_v2:3:2[,…]: the third call of it returns 2; with -1 it hangs, with -2 it crashes
//   FAKECUDA_PTX=222: no module loads whose target is above sm_70; FAKECUDA_BAD=name: that kernel writes nothing; FAKECUDA_BLOCKS=3: so many fit a multiprocessor
//
// With the timing model on the library path (model.h), copies and kernels only take time.
#define _GNU_SOURCE
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include "../rules.h"
#include "../../cuda.h"
#include "../../kernels/kernels.h"
#include "../../../nodetest/testdata/model/model.h"

enum { DEVICES = 16, KERNELS = 64 };
struct CUctx_st { int dev, refs; unsigned peers; };
struct range { // an allocation
  u64 at, size;
  int dev, host;
  int pages;   // the file that holds device memory
  int ordered; // CU_POINTER_ATTRIBUTE_SYNC_MEMOPS is set
  int pins;    // registrations with NICs and NCCL
  struct range *next;
};
enum { COPY, SET, RECORD, WAIT, KERNEL_RUN, CALL, GRAPH };
enum { NODES = 4096 };
typedef struct { u64 bit[NODES / 64]; } set; // of nodes of a graph
struct CUevent_st { int magic, dev; unsigned flags; u64 recorded, fired; struct timespec when; u64 copied, heated; CUstream stream; u64 at; CUgraph graph; set after; ticket ticket; double model_ns; };
struct task {
  int what;
  u64 to, from, n, gen;
  unsigned char byte;
  CUevent event;
  const struct kernel *k;
  void (*call)(void *);
  void *arg;
  char param[512];
  struct task *next;
};
struct CUstream_st {
  int magic, dev, quit;
  pthread_t thread;
  pthread_cond_t more, less; // tasks were added, were done
  struct task *head, **tail;
  u64 put, done, wanted, copied; // tasks, and bytes
  u64 heated;                    // ns of heat kernels
  CUresult error; // sticky, as a context's is
  CUgraph graph;  // what is queued is kept there
  set after;      // nodes that the next one comes after
  ticket ticket;  // its last operation in the timing model
};
struct CUfunc_st { int magic; unsigned most; struct CUmod_st *mod; const struct kernel *k; }; // most threads of a block
struct CUmod_st { int magic, dev, n; struct CUfunc_st f[KERNELS]; };
struct kernel { const char *name; size_t param; void (*run)(const void *); };

extern const struct model *fake_model; // NULL: none
#define TIMED (fake_model && fake_model->timed())
extern int fake_devices;
extern long fake_live;
extern long fake_waits; // synchronizations of a stream, and queries that found it idle
#define LIVE(n) __atomic_add_fetch(&fake_live, n, __ATOMIC_RELAXED)
extern struct CUctx_st fake_ctx[DEVICES];
extern __thread CUcontext fake_current;
extern pthread_mutex_t fake_lock;

const char *fake_text(const char *name); // of the environment, else of fakecuda.conf beside the library; NULL: not set
int fake_env(const char *name, int otherwise);
CUresult fake_enter(const char *function);
extern u64 fake_bytes;         // of a device
void fake_reserve(void);       // the addresses of all devices
void fake_drop_all(int dev);   // its allocations; fake_lock is held
struct range *fake_find(u64 at, u64 size);
CUresult fake_reach(int dev, u64 at, u64 size); // may code on dev touch this range?
const struct kernel *fake_kernel(const char *name);
#define OPERAND(j, n) ((j) / (n) * SEGMENT_MAX + (j) % (n)) // the index of the j-th in a pass whose rows have n each
CUresult fake_check(int dev, const struct kernel *k, const void *param); // its ranges
void fake_run(const struct kernel *k, const void *param);
u64 fake_heat(int dev, const struct task *t); // runs t if it is a heat kernel, and returns its time in ns; otherwise 0
void *fake_at(u64 a); // where this process finds a device's memory
void fake_do(struct task *t);
void fake_play(void *graph);
CUresult fake_queue(CUstream s, struct task t);
// These with stream_lock held; fake_invalid gives it back.
extern pthread_mutex_t stream_lock;
CUresult fake_keep(CUstream s, const struct task *t);
CUresult fake_depend(CUstream s, CUevent e);
CUresult fake_invalid(CUstream s);

#define FREE_ENTER                             \
  do {                                         \
    CUresult e_ = fake_enter(__func__);        \
    if (e_) return e_;                         \
  } while (0)
#define ENTER                                                                         \
  do {                                                                                \
    FREE_ENTER;                                                                       \
    if (!fake_current || !fake_current->refs) return CU_INVALID_CONTEXT;              \
  } while (0)
