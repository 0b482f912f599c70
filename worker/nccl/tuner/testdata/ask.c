// ask VERSION NODES RANKS [OP BYTES REGISTERED]… calls the plugin as NCCL does. It prints the log, and for each
// collective what the plugin changed. LL128 and NVLS are unusable.
#include "../api.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { ALGORITHMS = 6, PROTOCOLS = 3, COST = 10 }; // before NCCL 2.23 there was no PAT

static void print_log(int level, unsigned long subsystems, const char *file, int line, const char *format, ...) {
  va_list args;
  va_start(args, format);
  if (level == LOG_WARN) {
    vfprintf(stderr, format, args);
    fputc('\n', stderr);
  }
  va_end(args);
}

static float initial_cost(int algorithm, int protocol) { return protocol == LL128 || algorithm == NVLS ? -1 : COST; }

static int ask(int version, void *context, int op, size_t bytes, int registered) {
  float costs[ALGORITHMS][PROTOCOLS];
  for (int a = 0; a < ALGORITHMS; a++)
    for (int p = 0; p < PROTOCOLS; p++) costs[a][p] = initial_cost(a, p);
  int algorithm = -1, protocol = -1, channels = 0, result;
  choose_v4 *const choose[] = {[4] = ncclTunerPlugin_v4.choose, ncclTunerPlugin_v5.choose, ncclTunerPlugin_v6.base.choose};
  if (version == 2) result = ncclTunerPlugin_v2.choose(context, op, bytes, 0, 0, 1, &algorithm, &protocol, &channels);
  else if (version == 3) result = ncclTunerPlugin_v3.choose(context, op, bytes, 1, (float *)costs, ALGORITHMS, PROTOCOLS, &channels);
  else result = choose[version](context, op, bytes, 1, (float *)costs, ALGORITHMS, PROTOCOLS, registered, &channels);
  if (algorithm >= 0 || protocol >= 0) printf("%d/%d ", algorithm, protocol);
  for (int a = 0; a < ALGORITHMS; a++)
    for (int p = 0; p < PROTOCOLS; p++)
      if (costs[a][p] != initial_cost(a, p)) printf(costs[a][p] == 0 ? "%d/%d " : "%d/%d? ", a, p);
  printf("%d\n", channels);
  return result;
}

int main(int argc, char **argv) {
  int version = atoi(argv[1]), nodes = atoi(argv[2]), ranks = atoi(argv[3]), result;
  init_v2 *const init_old[] = {[2] = ncclTunerPlugin_v2.init, ncclTunerPlugin_v3.init, ncclTunerPlugin_v4.init};
  init_v5 *const init_new[] = {[5] = ncclTunerPlugin_v5.init, ncclTunerPlugin_v6.base.init};
  int (*const destroy[])(void *) = {[2] = ncclTunerPlugin_v2.destroy, ncclTunerPlugin_v3.destroy, ncclTunerPlugin_v4.destroy,
                                    ncclTunerPlugin_v5.destroy, ncclTunerPlugin_v6.base.destroy};
  void *context;
  if (version < 5) result = init_old[version](ranks, nodes, print_log, &context);
  else result = init_new[version](&context, 1, ranks, nodes, print_log, NULL, NULL);
  for (int i = 4; i + 2 < argc; i += 3) result |= ask(version, context, atoi(argv[i]), strtoull(argv[i + 1], NULL, 10), atoi(argv[i + 2]));
  return result | destroy[version](context);
}
