// A fake libcuda.so.1 for tests. Device memory is host memory that only the fake can read: the addresses that it
// returns are inaccessible, so a program that touches device memory crashes. A stream is a thread with a queue, and
// a kernel is the host build of kernels.c. A call that breaks a rule of the driver's fails the test (rules.h).
// "cuda.h" in comments is NVIDIA's, of CUDA 12.9, at the function in question; "guide" is the CUDA C++ Programming Guide.
//
//   FAKECUDA_DEVICES=2  FAKECUDA_CC=90  FAKECUDA_DRIVER=12080  FAKECUDA_MEM=256 (MiB a device)
//   FAKECUDA_INTEGRATED=1: the devices report that their memory is the host's
//   FAKECUDA_OCCUPIED=200: another process holds so many MiB of each device
//   FAKECUDA_NAME=product  FAKECUDA_PCI=0000:19:00.0,… (of each device)
//   FAKECUDA_GBPS=3000: by the device's clock every copy to or from another place has this rate, however busy this machine is
//   FAKECUDA_MEMORY_GBPS=2680: by that clock, the rate of a copy within a device, reads plus writes; by default 80 % of the peak
//   FAKECUDA_MEMORY_MHZ=2619: the peak follows from this, on the 5120 bits of an H100; without FAKECUDA_GBPS, none is reported
//   FAKECUDA_HALF_LINK=3: by that clock, copies between this device and its peers take twice as long
//   FAKECUDA_SLOW_SOURCE=1: by that clock, copies out of this device's memory take four times as long
//   FAKECUDA_SHORT_COPY=in|out|own|peer: such copies succeed, but lose their last 64 bytes
//   FAKECUDA_THROTTLED=2: by the device's clock, heat takes a quarter longer on this device
//   FAKECUDA_HEAT_US=10000: by the real clock, a heat kernel takes so long, so that the load of many devices leaves the CPUs free
//   FAKECUDA_CORRUPT=1:40:8191: the 40th heat kernel on device 1 gets the last bit of thread 8191's checksum wrong
//   FAKECUDA_P2P=all|none|pairs  FAKECUDA_DMABUF=0  FAKECUDA_C2C=0  FAKECUDA_FLUSH=1 (0: a flush of RDMA writes is refused)
//   FAKECUDA_ORDERING=100: the device orders RDMA writes by itself (the default from compute capability 9.0 on)
//   FAKECUDA_PEERMEM=1: the fake libibverbs registers its addresses, as with nvidia_peermem
//   FAKECUDA_MAPPED=1: its addresses can be read, so that a real RDMA device registers them
//   FAKECUDA_JITTER=us: a random pause before what a stream does, now and then
//   FAKECUDA_LAZY=1: a stream does nothing before somebody waits for it, and a graph's nodes go in any order that
//     their dependencies allow: what no event declares does not hold
//   FAKECUDA_GRAPH=801: no stream begins to capture; FAKECUDA_CAPTURE=5: the fifth call that a graph would keep is refused and spoils it
//   FAKECUDA_FAIL=cuMemAlloc_v2:3:2[,…]: the third call of it returns 2; with -1 it hangs, with -2 it crashes
//   FAKECUDA_PTX=222: no module loads whose target is above sm_70; FAKECUDA_BAD=name: that kernel writes nothing; FAKECUDA_BLOCKS=3: so many fit a multiprocessor
//   FAKECUDA_BAD=rows: a fused kernel writes only its first row
//   FAKECUDA_LAUNCHED=file: gets "KERNEL ROWS SOURCES" for each launch; FAKECUDA_CONTEXTS=file: "PID DEVICE" for each context that is created
//
// What the driver keeps between processes is in driver_state.h.
// With the timing model on the library path (model.h), copies and kernels only take time.
#define _GNU_SOURCE
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include "../driver_state.h"
#include "../rules.h"
#include "../../cuda.h"
#include "../../kernels/kernels.h"
#include "../../../nodetest/testdata/model/model.h"

enum { DEVICES = 16, KERNELS = 64, MEMORY_BITS = 5120 };
int fake_memory_mhz(void);
enum { STREAM_MAGIC = 0x57ea, EVENT_MAGIC = 0xe7e7, MODULE_MAGIC = 0x70d, FUNCTION_MAGIC = 0xf0, GRAPH_MAGIC = 0x96a, EXEC_MAGIC = 0xe8ec };
struct CUctx_st { int dev, refs; unsigned peers, resets; };

// HANDLE begins a stream, an event, a module or a graph. It is invalid once it is destroyed, or its context is reset
// (cuda.h, cuDevicePrimaryCtxRelease). Its memory is never freed, so that a later use is seen.
#define HANDLE int magic, dev; unsigned resets
#define MAKE_VALID(h, kind) ((h)->magic = (kind), (h)->dev = fake_current->dev, (h)->resets = fake_current->resets)
#define VALID(h, kind) ((h) && (h)->magic == (kind) && (h)->resets == fake_ctx[(h)->dev].resets)

// A resource is what queued work needs until it has run: an allocation or a module.
struct use { CUstream stream; u64 task; struct use *next; }; // the last task of a stream that needs it
struct resource { int gone; struct use *uses; };
enum { NEEDS = 256 };
struct needs { int n; struct resource *of[NEEDS]; };

struct range { // an allocation
  struct resource resource;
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
struct CUevent_st {
  HANDLE;
  unsigned flags;
  CUstream stream; // of the last record, which is its task number at; NULL: none
  u64 at;
  CUgraph graph; // that captured the last record, after these nodes
  set after;
  struct timespec when; // these three when the record ran
  double copied;
  u64 heated;
  ticket ticket;
  double model_ns;
  CUevent next; // among the destroyed
};
struct task {
  int what;
  u64 to, from, n;
  unsigned char byte;
  CUevent event;   // RECORD
  CUstream stream; // WAIT: until that has done n tasks
  const struct kernel *k;
  void (*call)(void *);
  void *arg;
  char param[512];
  struct task *next;
};
struct CUstream_st {
  HANDLE;
  int quit;
  pthread_cond_t more, less; // tasks were added, were done
  struct task *head, **tail;
  u64 put, done, wanted; // tasks
  double copied;         // bytes, by their weight
  u64 heated;                    // ns of heat kernels
  CUresult error; // sticky, as a context's is
  CUgraph graph;  // what is queued is kept there
  set after;      // nodes that the next one comes after
  ticket ticket;  // its last operation in the timing model
};
struct CUfunc_st { int magic; unsigned most; struct CUmod_st *mod; const struct kernel *k; }; // most threads of a block
struct CUmod_st { HANDLE; struct resource resource; int n; struct CUfunc_st f[KERNELS]; };
struct kernel { const char *name; size_t param; void (*run)(const void *); };

extern const struct model *fake_model; // NULL: none
#define TIMED (fake_model && fake_model->timed())
extern int fake_devices;
extern int fake_noisy;
extern long fake_live;
extern long fake_waits; // synchronizations of a stream, and queries that found it idle
#define LIVE(n) __atomic_add_fetch(&fake_live, n, __ATOMIC_RELAXED)
extern struct CUctx_st fake_ctx[DEVICES];
extern __thread CUcontext fake_current;
extern pthread_mutex_t fake_lock;

const char *fake_text(const char *name); // of the environment, else of fakecuda.conf beside the library; NULL: not set
int fake_env(const char *name, int otherwise);
CUresult fake_enter(const char *function);
extern _Atomic u64 fake_taken[DEVICES]; // by device: bytes that a fake runtime has allocated
extern u64 fake_bytes;         // of a device
void fake_reserve(void);       // the addresses of all devices
void fake_drop_all(int dev);   // its allocations; fake_lock is held
struct range *fake_find(u64 at, u64 size);
CUresult fake_reach(int dev, u64 at, u64 size); // may code on dev touch this range? Then the next task needs it.
void fake_need(struct resource *r);             // for the next task that this thread queues
void fake_keep_needs(struct needs *to);         // moves them to a graph
void fake_note_needs(CUstream s);               // they are those of its last task; NULL: forget them
void fake_end(const char *function, struct resource *r); // fake_lock is held
const struct kernel *fake_kernel(const char *name);
#define OPERAND(j, n) ((j) / (n) * SEGMENT_MAX + (j) % (n)) // the index of the j-th in a pass whose rows have n each
CUresult fake_check(int dev, const struct kernel *k, const void *param); // its ranges
void fake_run(const struct kernel *k, const void *param);
u64 fake_heat(int dev, const struct task *t); // runs t if it is a heat kernel, and returns its time in ns; otherwise 0
void *fake_at(u64 a); // where this process finds a device's memory
void fake_do(struct task *t);
void fake_play(void *graph);
CUresult fake_queue(CUstream s, struct task t);
void fake_spend_event(CUevent e), fake_spend_wait(void); // on the clock of costs.c
// These with stream_lock held.
extern pthread_mutex_t stream_lock;
CUresult fake_keep(CUstream s, const struct task *t);
CUresult fake_depend(CUstream s, CUevent e);
CUresult fake_invalid(const char *function, CUstream s);

// Every function but those for the version and error texts needs cuInit first (cuda.h, cuInit).
#define FREE_ENTER                      \
  do {                                  \
    CUresult e_ = fake_enter(__func__); \
    if (e_) return e_;                  \
  } while (0)
// A context is current for one thread (cuda.h, cuCtxSetCurrent).
#define ENTER                                                                                           \
  do {                                                                                                  \
    FREE_ENTER;                                                                                         \
    RULE(fake_current && fake_current->refs, CU_INVALID_CONTEXT, "the thread has no retained context"); \
  } while (0)
// Work goes to a stream of the current context (guide, Stream and Event Behavior). NULL is the default stream.
CUstream fake_or_default(CUstream s);
#define STREAM(s)                                                                                   \
  do {                                                                                              \
    (s) = fake_or_default(s);                                                                       \
    RULE(VALID(s, STREAM_MAGIC), CU_INVALID_HANDLE, "no such stream");                              \
    RULE((s)->dev == fake_current->dev, CU_INVALID_HANDLE, "the stream is one of another context"); \
  } while (0)

// fake_note appends a line to the file that a knob names, if it is set.
#define fake_note(knob, ...)                                                       \
  do {                                                                             \
    FILE *noted = fake_text(knob) ? fopen(fake_text(knob), "ae") : NULL;           \
    if (noted) fprintf(noted, __VA_ARGS__), fclose(noted);                         \
  } while (0)
