// A program that breaks rules, each in a process of its own, and ignores all results. Its argument is the file
// "broken-rules". For each breach it prints the function, words of the rule, and the reported line, with tabs between them.
#define _GNU_SOURCE
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>
#include "../../gpu/cuda.h"

#define DECLARE(name, params) CUresult cu##name params;
CU_TABLE(DECLARE, DECLARE)

static const char *broken_rules;

// Returns 1 in the process that is to break the rule.
static int begin(const char *function, const char *words) {
  fflush(stdout);
  if (!fork()) return setrlimit(RLIMIT_CORE, &(struct rlimit){0}), alarm(60), 1;
  int status;
  char line[256] = "";
  wait(&status);
  FILE *f = fopen(broken_rules, "r");
  if (f && fgets(line, sizeof line, f)) line[strcspn(line, "\n")] = 0;
  if (f) fclose(f);
  unlink(broken_rules);
  printf("%s\t%s\t%s\n", function, words, WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT ? line : "no abort");
  return 0;
}

#define BREACH(function, words, ...) \
  if (begin(#function, words)) {     \
    __VA_ARGS__;                     \
    _exit(0);                        \
  }

// Each of two GPUs has a context, a stream and 8 KiB of memory. The first is current.
static CUcontext context[2];
static CUstream stream[2];
static CUdeviceptr memory[2];
static void gpus(void) {
  cuInit(0);
  for (int i = 1; i >= 0; i--) {
    cuDevicePrimaryCtxRetain(&context[i], i), cuCtxSetCurrent(context[i]);
    cuStreamCreate(&stream[i], CU_STREAM_NON_BLOCKING), cuMemAlloc_v2(&memory[i], 8192);
  }
}
static inline void capture(void) { cuStreamBeginCapture_v2(stream[0], CU_CAPTURE_RELAXED); }
