// A libnccl.so.2 that runs a real NCCL without a GPU. The loader finds NCCL's functions in the real library,
// on which this one depends. It replaces the CUDA runtime that is linked into the real library by a
// fake, which rests on the fake driver. Only the copy in memory changes. It works on x86-64, where a function may
// leave out its last parameters.
//
// In fakecuda.conf:
//   REALNCCL_TOPOLOGY=file     the default of NCCL_TOPO_FILE
//   REALNCCL_RACK=n            each n GPUs are one NVLink domain
//   REALNCCL_PORTS=n           the network plugin has only its first n ports
//   REALNCCL_TRACE=file        gets a line for each launch and run of a kernel, each logged choice, and each destroy
//                              and abort that succeeds
//   REALNCCL_STALL=file        the kernel that deletes this file hangs until an abort
//   REALNCCL_CROSSOVER=bytes   a collective takes 100 ms with LL above this logged size, and with other protocols up to it; else 20 ms
//   REALNCCL_WINNER=name       an AllReduce takes 100 ms unless its logged choice has this name
//   REALNCCL_CALLS=1           the trace also gets GPU 0's calls of NCCL
//   REALNCCL_MEMORY=1          cuMemCreate lowers a GPU's free memory for good, and the trace gets create:GPU:bytes
//   REALNCCL_PAYLOAD=whole     copy-engine collectives move data; with "short", each copy loses its last 4 bytes
#include "../../../../gpu/testdata/fakecuda/fake.h"

#include <stdbool.h>
#include <stdlib.h>

// Values of cudaError_t.
enum { SUCCESS = 0, NO_MEMORY = 2, NOT_SUPPORTED = 801 };

// Functions of the fake driver.
int fake_device(void);
CUresult cuInit(unsigned flags);
CUresult cuDeviceGet(CUdevice *device, int ordinal);
CUresult cuDeviceGetCount(int *count);
CUresult cuDeviceGetPCIBusId(char *text, int size, CUdevice device);
CUresult cuDeviceGetUuid(CUuuid *uuid, CUdevice device);
CUresult cuDeviceCanAccessPeer(int *can, CUdevice device, CUdevice peer);
CUresult cuDevicePrimaryCtxRetain(CUcontext *context, CUdevice device);
CUresult cuCtxSetCurrent(CUcontext context);
CUresult fake_call(CUstream stream, void (*call)(void *), void *arg);

void fake_adopt(u64 at, u64 size);

// payload_function returns the driver's function that REALNCCL_PAYLOAD replaces, or NULL.
void *payload_function(const char *name);

extern _Atomic bool chose_badly; // the latest logged choice, by REALNCCL_CROSSOVER or REALNCCL_WINNER

// note appends a line to REALNCCL_TRACE.
void note(const char *event);

extern bool cuda_12; // the library was built with CUDA 12 or later

// The beginning of CUlaunchConfig.
struct launch_config {
  unsigned grid[3], block[3], shared_memory;
  CUstream stream;
};

// Functions that the runtime shares with the driver's.
int cudaMalloc(void **at, size_t size);
int cudaGetDevice(int *device);
int cudaDeviceGetAttribute(int *value, int attribute);
const char *cudaGetErrorString(void);
int launch_kernel(void *function, unsigned grid_x, unsigned grid_y, unsigned grid_z, unsigned block_x, unsigned block_y,
                  unsigned block_z, unsigned shared_memory, CUstream stream);
int launch_kernel_ex(const struct launch_config *config);

// of_driver reports whether a stream is the fake driver's, not a dummy or a default stream.
static inline bool of_driver(CUstream stream) { return (size_t)stream > 2 && stream->magic != 0; }

// identity implements the functions that convert an address to a handle or to another address.
static inline int identity(void **out, void *in) {
  *out = in;
  return SUCCESS;
}

#define SUCCEEDS(name) \
  int name(void) { return SUCCESS; }
#define RETURNS_HANDLE(name) \
  int name(void **handle) { return identity(handle, calloc(1, sizeof(void *))); }
