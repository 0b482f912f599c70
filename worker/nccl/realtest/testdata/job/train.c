// A job of two hosts with two GPUs each, and a process for each GPU. A rank has two communicators of two ranks: one within its host,
// and one between the hosts. It prints nothing, so its output is NCCL's own log. The first rank to fail ends the job with status 3.
#include <dlfcn.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { HOSTS = 2, GPUS = 2, RANKS = HOSTS * GPUS, GPUS_PER_HOST = 8, STEPS = 3 };
enum { FLOAT = 7, BFLOAT16 = 9, SUM = 0 }; // of ncclDataType_t and ncclRedOp_t

typedef struct { char bytes[128]; } unique_id;
typedef int reduction(void *in, void *out, size_t count, int type, int op, void *comm, void *stream);

static void *nccl;

// join creates a communicator of two ranks. The first sends its id through the pipe.
static int join(void **comm, int rank, int ids[2]) {
  int (*get_id)(unique_id *) = dlsym(nccl, "ncclGetUniqueId");
  int (*init)(void **, int, unique_id, int) = dlsym(nccl, "ncclCommInitRank");
  unique_id id;
  if (rank == 0 && (get_id(&id) || write(ids[1], &id, sizeof id) != sizeof id)) return 1;
  if (rank == 1 && read(ids[0], &id, sizeof id) != sizeof id) return 1;
  return init(comm, 2, id, rank);
}

static int run_rank(int host, int gpu, int within_ids[2], int between_ids[2]) {
  setenv("NCCL_HOSTID", host ? "b" : "a", 1);
  if (!(nccl = dlopen("libnccl.so.2", RTLD_NOW))) return 1;
  int (*set_device)(int) = dlsym(nccl, "cudaSetDevice");
  int (*allocate)(void **, size_t) = dlsym(nccl, "ncclMemAlloc");
  int (*group_start)(void) = dlsym(nccl, "ncclGroupStart"), (*group_end)(void) = dlsym(nccl, "ncclGroupEnd");
  reduction *all_reduce = dlsym(nccl, "ncclAllReduce"), *reduce_scatter = dlsym(nccl, "ncclReduceScatter");
  int (*all_gather)(void *in, void *out, size_t count, int type, void *comm, void *stream) = dlsym(nccl, "ncclAllGather");
  void *within, *between, *in, *out;
  if (set_device(host * GPUS_PER_HOST + gpu) || allocate(&in, 2 << 20) || allocate(&out, 2 << 20)) return 1;
  if (join(&within, gpu, within_ids) || join(&between, host, between_ids)) return 3;
  for (int step = 0; step < STEPS; step++) {
    for (int layer = 0; layer < 4; layer++) {
      if (all_reduce(in, out, 1 << 19, BFLOAT16, SUM, within, NULL)) return 3;
    }
    if (all_reduce(in, out, 1 << 19, BFLOAT16, SUM, between, NULL)) return 3;
    if (all_gather(in, out, 4 << 16, FLOAT, within, NULL) || all_gather(in, out, 3 << 16, FLOAT, between, NULL)) return 3;
    if (group_start()) return 3; // its calls share their opCount
    for (int bucket = 0; bucket < 2; bucket++) {
      if (reduce_scatter(in, out, 1000, FLOAT, SUM, between, NULL)) return 3;
    }
    if (group_end()) return 3;
  }
  return 0;
}

int main(void) {
  int within[HOSTS][2], between[GPUS][2], results[2], status = 0;
  if (pipe(within[0]) || pipe(within[1]) || pipe(between[0]) || pipe(between[1]) || pipe(results)) return 1;
  alarm(120);
  for (int rank = 0; rank < RANKS; rank++) {
    if (fork()) continue;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    status = run_rank(rank / GPUS, rank % GPUS, within[rank / GPUS], between[rank % GPUS]);
    write(results[1], &status, sizeof status);
    for (;;) pause();
  }
  for (int rank = 0; rank < RANKS && !status; rank++) read(results[0], &status, sizeof status);
  return status;
}
