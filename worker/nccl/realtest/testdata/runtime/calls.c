// REALNCCL_CALLS: traces GPU 0's calls of NCCL, and passes them on.
#include "runtime.h"

#include <dlfcn.h>

// No traced function has more than eight words of arguments.
#define TRACED(name, format, ...)                                                            \
  int name(size_t a, size_t b, size_t c, size_t d, size_t e, size_t f, size_t g, size_t h) { \
    char line[100];                                                                          \
    if (fake_text("REALNCCL_CALLS") && fake_device() == 0) {                                 \
      snprintf(line, sizeof line, #name "(" format ")", __VA_ARGS__);                        \
      note(line);                                                                            \
    }                                                                                        \
    int (*real)(size_t, ...) = dlsym(RTLD_NEXT, #name);                                      \
    return real(a, b, c, d, e, f, g, h);                                                     \
  }
#define COLLECTIVE(name) TRACED(name, "%s,%s,%zu", a ? "in" : "NULL", b ? "out" : "NULL", c)

COLLECTIVE(ncclAllGather)
COLLECTIVE(ncclAllReduce)
COLLECTIVE(ncclAlltoAll)
COLLECTIVE(ncclBroadcast)
COLLECTIVE(ncclGather)
COLLECTIVE(ncclReduce)
COLLECTIVE(ncclReduceScatter)
COLLECTIVE(ncclScatter)
TRACED(ncclSend, "%zu,%d", b, (int)d)
TRACED(ncclRecv, "%zu,%d", b, (int)d)
TRACED(ncclMemAlloc, "%zu", b)
