// What the calls of the fakes cost, and which links their data crosses.
#include "state.h"
#include <fcntl.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <unistd.h>

struct state *state;
char fabric[4000];
static struct process *process; // this one
// With the file fabric/driver-lock, the launches and event calls of a process take turns, as if the driver had one lock.
static int driver_lock;
static double lock_free; // ns

// attach maps the shared state. Processes with the same host name are one node.
__attribute__((constructor)) static void attach(void) {
  Dl_info me;
  char path[4096], host[64] = "";
  if (!dladdr((void *)attach, &me)) abort();
  snprintf(fabric, sizeof fabric, "%.*s/fabric", (int)(strrchr(me.dli_fname, '/') - me.dli_fname), me.dli_fname);
  snprintf(path, sizeof path, "%s/model", fabric);
  int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
  if (fd < 0 || flock(fd, LOCK_EX) || ftruncate(fd, sizeof *state)) perror(path), abort();
  state = mmap(NULL, sizeof *state, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  if (state == MAP_FAILED) perror(path), abort();
  if (!state->ready) {
    pthread_mutexattr_t shared;
    pthread_mutexattr_init(&shared);
    pthread_mutexattr_setpshared(&shared, PTHREAD_PROCESS_SHARED);
    pthread_mutex_init(&state->lock, &shared);
    state->now = 1e9;
    state->ready = 1;
  }
  gethostname(host, sizeof host - 1);
  int node = 0;
  while (node < state->nodes && strcmp(state->node[node].host, host)) node++;
  if (node == NODES) abort();
  if (node == state->nodes) {
    strcpy(state->node[state->nodes++].host, host);
    snprintf(path, sizeof path, "%.*s/model.conf", (int)(strrchr(fabric, '/') - fabric), fabric);
    configure(node, path);
  }
  process = &state->process[state->processes++ % PROCESSES];
  *process = (struct process){.pid = getpid(), .node = node};
  flock(fd, LOCK_UN);
  close(fd);

  snprintf(path, sizeof path, "%s/driver-lock", fabric);
  driver_lock = !access(path, F_OK);
}

static int timed(void) { return self != NULL; }

static uint64_t now(void) {
  state->changed = fmax(state->changed, self->clock); // it may be waiting for a time
  observe(CLOCK_NS);
  return self->clock;
}

static void yield(void) { observe(YIELD_NS); }

static void cross_wire(void) { spend(WIRE_LATENCY_NS); }

static void poll(void) { observe(POLL_NS); }

static void call(enum model_call kind) {
  const double driver[MODEL_CALLS] = {
    [MODEL_LAUNCH] = CALL_LAUNCH_NS, [MODEL_EVENT] = CALL_EVENT_NS, [MODEL_QUERY] = CALL_QUERY_NS,
    [MODEL_SYNC] = CALL_QUERY_NS, [MODEL_FLUSH] = CALL_FLUSH_NS,
  };
  double ns = kind == MODEL_POST ? POST_NS : driver[kind];
  self->calls[kind]++;
  if (driver_lock && kind != MODEL_POST && kind != MODEL_QUERY) {
    lock_free = fmax(lock_free, self->clock) + ns;
    ns = lock_free - self->clock;
  }
  if (kind == MODEL_QUERY) {
    observe(ns);
    return;
  }
  self->busy += ns;
  spend(ns);
}

static int done(ticket t, int latencies) { return ended(t, latencies * WIRE_LATENCY_NS); }

static void synchronize(ticket t) {
  call(MODEL_SYNC);
  if (ended(t, 0)) return;
  while (!ended(t, 0)) observe(CALL_QUERY_NS);
  spend(CALL_WAKE_NS);
}

static void gpu_memory(uint64_t base, uint64_t per_gpu, int gpus) {
  process->base = base;
  process->per_gpu = per_gpu;
  process->gpus = gpus;
}

// gpu_of returns the GPU that an address belongs to, or -1 for host memory.
static int gpu_of(const struct process *p, uint64_t address) {
  return address - p->base < p->per_gpu * p->gpus ? (int)((address - p->base) / p->per_gpu) : -1;
}

// A memcpy in the program makes no call, so it is inferred. A GPU reads pinned memory that no device
// has written or registered, or a NIC reads host memory that is not pinned for the GPU: the CPU put it there.
static struct pinned { uint64_t address, bytes; int dma; struct pinned *next; } *pinned;
static pthread_mutex_t pinned_lock = PTHREAD_MUTEX_INITIALIZER;

static void pin(uint64_t address, uint64_t bytes) {
  struct pinned *p = malloc(sizeof *p);
  pthread_mutex_lock(&pinned_lock);
  *p = (struct pinned){address, bytes, 0, pinned};
  pinned = p;
  pthread_mutex_unlock(&pinned_lock);
}

static struct pinned *pinned_at(uint64_t address) {
  pthread_mutex_lock(&pinned_lock);
  struct pinned *p = pinned;
  while (p && address - p->address >= p->bytes) p = p->next;
  pthread_mutex_unlock(&pinned_lock);
  return p;
}

static void unpin(uint64_t address) {
  struct pinned *p = pinned_at(address);
  if (p) p->bytes = 0;
}

static void mark_dma(uint64_t address) {
  struct pinned *p = pinned_at(address);
  if (p) p->dma = 1;
}

static void charge_memcpy(uint64_t bytes) {
  if (self->device_test) return;
  state->count.memcpy_bytes += bytes;
  self->busy += bytes / MEMCPY_GBPS;
  spend(bytes / MEMCPY_GBPS);
}

static void before_read(uint64_t address, uint64_t bytes) {
  struct pinned *p = pinned_at(address);
  if (p && !p->dma) charge_memcpy(bytes);
}

// pcie_access adds the links from a device's slot to a GPU's memory, or to the host's if gpu is negative.
static void pcie_access(struct operation *o, int node, int slot, int gpu, int writes) {
  int target = gpu < 0 ? -1 : state->node[node].gpu_slot[gpu];
  if (target != slot) use(o, node, slot, writes ? UPLINK_UP : UPLINK_DOWN, 1);
  if (gpu < 0) return;
  if (target != slot) use(o, node, target, writes ? UPLINK_DOWN : UPLINK_UP, 1);
  use(o, node, gpu, writes ? GPU_DOWN : GPU_UP, 1);
  use(o, node, gpu, HBM, 1);
}

// gpu_access adds the links on which a GPU reads or writes an address.
static void gpu_access(struct operation *o, int gpu, uint64_t address, int writes) {
  int node = process->node, owner = gpu_of(process, address);
  if (owner < 0 || (owner != gpu && state->node[node].no_nvlink)) {
    use(o, node, gpu, writes ? GPU_UP : GPU_DOWN, 1);
    pcie_access(o, node, state->node[node].gpu_slot[gpu], owner, writes);
    if (writes) mark_dma(address);
    return;
  }
  use(o, node, owner, HBM, 1);
  if (owner == gpu) return;
  use(o, node, writes ? gpu : owner, NVLINK_OUT, 1);
  use(o, node, writes ? owner : gpu, NVLINK_IN, 1);
}

static ticket copy(ticket after, int gpu, uint64_t to, uint64_t from, uint64_t bytes) {
  before_read(from, bytes);
  call(MODEL_LAUNCH);
  struct operation *o = operation(after, COPY_NS, bytes);
  gpu_access(o, gpu, from, 0);
  gpu_access(o, gpu, to, 1);
  return submit(o);
}

static ticket kernel(ticket after, int gpu, const unsigned long long *dst, int nd, const unsigned long long *src, int ns, uint64_t bytes) {
  for (int i = 0; i < ns; i++) before_read(src[i], bytes);
  call(MODEL_LAUNCH);
  struct operation *o = operation(after, KERNEL_NS, bytes);
  for (int i = 0; i < ns; i++) gpu_access(o, gpu, src[i], 0);
  for (int i = 0; i < nd; i++) gpu_access(o, gpu, dst[i], 1);
  return submit(o);
}

static ticket wait_event(ticket after, ticket event) {
  call(MODEL_EVENT);
  struct operation *o = operation(after, 0, 0);
  o->event = event;
  return submit(o);
}

static const struct process *process_of(int pid) {
  for (int i = state->processes - 1; i >= 0; i--)
    if (state->process[i % PROCESSES].pid == pid) return &state->process[i % PROCESSES];
  abort();
}

// nic_access adds the links on which a NIC reads or writes, and reports whether that is host memory.
static int nic_access(struct operation *o, struct model_end end, int writes, double bytes) {
  const struct process *p = process_of(end.pid);
  const struct node *n = &state->node[p->node];
  int nic = 0, gpu = gpu_of(p, end.address);
  while (strcmp(n->nic[nic].name, end.device))
    if (++nic == DEVICES_OF_NODE) abort();
  use(o, p->node, nic, writes ? PORT_IN : PORT_OUT, 1 + ceil(bytes / PACKET_BYTES) * n->nic[nic].header_bytes / bytes);
  use(o, p->node, nic, writes ? NIC_UP : NIC_DOWN, 1);
  pcie_access(o, p->node, n->nic[nic].slot, gpu, writes);
  return gpu < 0;
}

static ticket rdma_write(ticket after, struct model_end from, struct model_end to, uint64_t bytes) {
  if (pinned && bytes > PACKET_BYTES && gpu_of(process, from.address) < 0 && !pinned_at(from.address)) charge_memcpy(bytes);
  struct operation *o = operation(after, 0, bytes);
  if (bytes) {
    int host = nic_access(o, from, 0, bytes) | nic_access(o, to, 1, bytes);
    state->count.wire_bytes += bytes;
    state->count.wire_host_bytes += host ? bytes : 0;
  }
  return submit(o);
}

__attribute__((visibility("default"))) const struct model busbw_model = {
  .enter = enter, .leave = leave, .timed = timed, .now = now, .yield = yield, .idle = idle, .cross_wire = cross_wire,
  .call = call, .poll = poll, .done = done,
  .gpu_memory = gpu_memory, .pin = pin, .unpin = unpin, .copy = copy, .kernel = kernel, .wait = wait_event, .synchronize = synchronize,
  .end_time = end_time, .registered = mark_dma, .write = rdma_write,
};
