// Streams, kernels and graphs of the fake CUDA runtime. NCCL's own streams and events are dummies. A kernel takes
// its turn in the caller's stream, and does nothing.
#include "runtime.h"

#include <dlfcn.h>
#include <unistd.h>

SUCCEEDS(cudaEventDestroy)
SUCCEEDS(cudaEventQuery)
SUCCEEDS(cudaEventRecord)
SUCCEEDS(cudaEventSynchronize)
SUCCEEDS(cudaFuncSetAttribute)
SUCCEEDS(cudaStreamDestroy)
SUCCEEDS(cudaStreamQuery)
SUCCEEDS(cudaStreamSynchronize)
SUCCEEDS(cudaStreamWaitEvent)
SUCCEEDS(cudaThreadExchangeStreamCaptureMode)
RETURNS_HANDLE(cudaEventCreate)
RETURNS_HANDLE(cudaEventCreateWithFlags)
RETURNS_HANDLE(cudaStreamCreateWithFlags)
SUCCEEDS(cudaEventRecordWithFlags)
SUCCEEDS(cudaGraphAddDependencies)
SUCCEEDS(cudaGraphAddDependencies_v2)
SUCCEEDS(cudaGraphRetainUserObject)
SUCCEEDS(cudaStreamUpdateCaptureDependencies)
SUCCEEDS(cudaStreamUpdateCaptureDependencies_v2)
RETURNS_HANDLE(cudaGraphAddEventRecordNode)

int cudaGetFuncBySymbol(void **function, void *symbol) { return identity(function, symbol); }
int cudaStreamGetId(void *stream, void **id) { return identity(id, stream); }

int cudaFuncGetAttributes(void *attributes) {
  memset(attributes, 0, 56); // the fields of CUDA 11
  return SUCCESS;
}

int cudaLaunchHostFunc(void *stream, void (*function)(void *), void *arg) {
  function(arg);
  return SUCCESS;
}

// The destructor of a graph's object runs at once, because no kernel needs the object.
int cudaUserObjectCreate(void **object, void *arg, void (*destructor)(void *)) {
  destructor(arg);
  return identity(object, arg);
}

int cudaStreamGetCaptureInfo_v3(CUstream stream, int *capturing, void **id, void **graph, void **nodes, void **edges, size_t *count) {
  void *captured = of_driver(stream) ? stream->graph : NULL;
  *capturing = captured != NULL;
  if (id) *id = captured;
  if (graph) *graph = captured;
  if (nodes) *nodes = NULL;
  if (edges) *edges = NULL;
  if (count) *count = 0;
  return SUCCESS;
}

int cudaStreamGetCaptureInfo_v2(CUstream stream, int *capturing, void **id, void **graph, void **nodes, size_t *count) {
  return cudaStreamGetCaptureInfo_v3(stream, capturing, id, graph, nodes, NULL, count);
}

int cudaStreamGetCaptureInfo(CUstream stream, int *capturing, void **id) {
  return cudaStreamGetCaptureInfo_v2(stream, capturing, id, NULL, NULL, NULL);
}

int cudaStreamIsCapturing(CUstream stream, int *capturing) { return cudaStreamGetCaptureInfo(stream, capturing, NULL); }

static bool aborted;

static void run_kernel(void *unused) {
  const char *stall = fake_text("REALNCCL_STALL");
  if (stall && unlink(stall) == 0)
    while (!__atomic_load_n(&aborted, __ATOMIC_RELAXED)) usleep(1000);
  if (chose_badly) usleep(100000);
  else if (fake_text("REALNCCL_CROSSOVER")) usleep(20000);
  note("run");
}

static int launch(CUstream stream) {
  note("launch");
  return !stream || of_driver(stream) ? fake_call(stream, run_kernel, NULL) : SUCCESS;
}

int launch_kernel(void *function, unsigned grid_x, unsigned grid_y, unsigned grid_z, unsigned block_x, unsigned block_y,
                  unsigned block_z, unsigned shared_memory, CUstream stream) {
  return launch(stream);
}

int launch_kernel_ex(const struct launch_config *config) { return launch(config->stream); }
int cudaLaunchKernelExC(const struct launch_config *config) { return launch(config->stream); }

// end_comm calls the real library's function, and traces its success.
static int end_comm(const char *function, void *comm, const char *event) {
  int (*real)(void *) = dlsym(RTLD_NEXT, function);
  int result = real(comm);
  if (result == SUCCESS) note(event);
  return result;
}

int ncclCommDestroy(void *comm) { return end_comm(__func__, comm, "destroy"); }

int ncclCommAbort(void *comm) {
  __atomic_store_n(&aborted, true, __ATOMIC_RELAXED);
  return end_comm(__func__, comm, "abort");
}
