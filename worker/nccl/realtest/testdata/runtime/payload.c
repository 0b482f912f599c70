// REALNCCL_PAYLOAD: NCCL's copy-engine collectives need no kernel, only mapped memory, and copies and waits in a
// stream. A cuMem handle is a memfd here, so that all its mappings share their pages.
#include "runtime.h"

#include <sys/mman.h>
#include <unistd.h>

enum { MAX_MAPPINGS = 1 << 16 };

static struct mapping {
  char *at;
  size_t size;
  u64 handle;
} mappings[MAX_MAPPINGS];
static int mapping_count;
static pthread_mutex_t mappings_lock = PTHREAD_MUTEX_INITIALIZER;

static int create(u64 *handle, size_t size) {
  *handle = memfd_create("cumem", MFD_CLOEXEC);
  return ftruncate(*handle, size) ? NO_MEMORY : SUCCESS;
}

static int export(int *fd, u64 handle) { return *fd = dup(handle), SUCCESS; }
static int import(u64 *handle, void *fd) { return *handle = dup((long)fd), SUCCESS; }

static int map(char *at, size_t size, size_t offset, u64 handle) {
  if (mmap(at, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, handle, offset) == MAP_FAILED) return CU_INVALID_VALUE;
  pthread_mutex_lock(&mappings_lock);
  bool fits = mapping_count < MAX_MAPPINGS;
  if (fits) mappings[mapping_count++] = (struct mapping){at, size, handle};
  pthread_mutex_unlock(&mappings_lock);
  fake_adopt((u64)at, size);
  return fits ? SUCCESS : NO_MEMORY;
}

static int retain(u64 *handle, char *at) {
  int result = CU_INVALID_VALUE;
  pthread_mutex_lock(&mappings_lock);
  for (int i = mapping_count - 1; i >= 0 && result; i--)
    if (at >= mappings[i].at && at < mappings[i].at + mappings[i].size) *handle = mappings[i].handle, result = SUCCESS;
  pthread_mutex_unlock(&mappings_lock);
  return result;
}

struct step {
  enum { STEP_COPY, STEP_WRITE, STEP_WAIT } kind;
  void *to;
  const void *from;
  size_t n; // bytes to copy, or the value
};

static void perform(void *arg) {
  struct step *s = arg;
  if (s->kind == STEP_COPY) memmove(s->to, s->from, s->n);
  if (s->kind == STEP_WRITE) __atomic_store_n((unsigned *)s->to, s->n, __ATOMIC_SEQ_CST);
  while (s->kind == STEP_WAIT && __atomic_load_n((unsigned *)s->to, __ATOMIC_SEQ_CST) != s->n) usleep(200);
  free(s);
}

// NCCL's own streams are dummies, so their steps run at once.
static int queue(CUstream stream, struct step step) {
  struct step *s = memcpy(malloc(sizeof step), &step, sizeof step);
  if (of_driver(stream)) return fake_call(stream, perform, s);
  perform(s);
  return SUCCESS;
}

int cudaMemcpyAsync(void *to, const void *from, size_t n, int kind, CUstream stream) {
  enum { LARGEST_FLAG = 64 }; // bytes; NCCL synchronizes with smaller copies
  const char *payload = fake_text("REALNCCL_PAYLOAD");
  if (!payload) return SUCCESS;
  if (!strcmp(payload, "short") && of_driver(stream) && n > LARGEST_FLAG) n -= 4;
  return queue(stream, (struct step){STEP_COPY, to, from, n});
}

int cudaMemcpy(void *to, const void *from, size_t n) { return cudaMemcpyAsync(to, from, n, 0, NULL); }

static int write_value(CUstream stream, void *at, unsigned value) { return queue(stream, (struct step){STEP_WRITE, at, NULL, value}); }

// CUstreamBatchMemOpParams.
struct memory_op {
  enum { WAIT_VALUE_32 = 1 } operation;
  void *at;
  unsigned value;
  char rest[28];
};

static int batch(CUstream stream, unsigned count, struct memory_op *ops) {
  int result = SUCCESS;
  for (struct memory_op *op = ops; op < ops + count && !result; op++)
    result = queue(stream, (struct step){op->operation == WAIT_VALUE_32 ? STEP_WAIT : STEP_WRITE, op->at, NULL, op->value});
  return result;
}

void *payload_function(const char *name) {
  static const struct {
    const char *name;
    void *function;
  } functions[] = {
      {"cuMemCreate", create}, {"cuMemExportToShareableHandle", export}, {"cuMemImportFromShareableHandle", import}, {"cuMemMap", map},
      {"cuMemRetainAllocationHandle", retain}, {"cuStreamBatchMemOp", batch}, {"cuStreamWriteValue32", write_value}};
  for (size_t i = 0; i < sizeof functions / sizeof *functions; i++)
    if (!strcmp(name, functions[i].name) && fake_text("REALNCCL_PAYLOAD")) return functions[i].function;
  return NULL;
}
