// Declarations of NCCL's tuner plugin API (src/include/plugin/tuner in NCCL's sources). NCCL takes the newest version
// that it knows.
#ifndef BUSBW_TUNER_API_H
#define BUSBW_TUNER_API_H
#include <stddef.h>
#include <stdint.h>

enum { NCCL_SUCCESS = 0 };
enum { BROADCAST, REDUCE, ALL_GATHER, REDUCE_SCATTER, ALL_REDUCE };          // ncclFunc_t
enum { TREE, RING, COLLNET_DIRECT, COLLNET_CHAIN, NVLS, NVLS_TREE, PAT };    // NCCL_ALGO_*
enum { LL, LL128, SIMPLE };                                                  // NCCL_PROTO_*
enum { LOG_WARN = 2, LOG_INFO = 3, SUBSYS_INIT = 0x1, SUBSYS_TUNING = 0x40 }; // ncclDebugLogLevel, ncclDebugLogSubSys

typedef void logger(int level, unsigned long subsystems, const char *file, int line, const char *format, ...);

typedef int init_v2(size_t ranks, size_t nodes, logger *log, void **context);
typedef int init_v5(void **context, uint64_t comm, size_t ranks, size_t nodes, logger *log, void *nvlink_domains, void *constants);

// costs is a table of estimated times by algorithm and protocol. NCCL takes the lowest, and marks unusable ones with -1.
typedef int choose_v2(void *context, int op, size_t bytes, int collnet, int nvls, int pipelined, int *algorithm, int *protocol,
                      int *channels);
typedef int choose_v3(void *context, int op, size_t bytes, int pipelined, float *costs, int algorithms, int protocols, int *channels);
typedef int choose_v4(void *context, int op, size_t bytes, int pipelined, float *costs, int algorithms, int protocols, int registered,
                      int *channels);

struct tuner_v2 {
  const char *name;
  init_v2 *init;
  choose_v2 *choose;
  int (*destroy)(void *context);
};

struct tuner_v3 {
  const char *name;
  init_v2 *init;
  choose_v3 *choose;
  int (*destroy)(void *context);
};

struct tuner_v4 {
  const char *name;
  init_v2 *init;
  choose_v4 *choose;
  int (*destroy)(void *context);
};

struct tuner_v5 {
  const char *name;
  init_v5 *init;
  choose_v4 *choose;
  int (*destroy)(void *context);
};

struct tuner_v6 {
  struct tuner_v5 base;
  void *chunk_size; // optional function
};

extern const struct tuner_v2 ncclTunerPlugin_v2;
extern const struct tuner_v3 ncclTunerPlugin_v3;
extern const struct tuner_v4 ncclTunerPlugin_v4;
extern const struct tuner_v5 ncclTunerPlugin_v5;
extern const struct tuner_v6 ncclTunerPlugin_v6;
#endif
