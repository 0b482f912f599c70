// Runs one round of the stream loop on a modelled clock, and prints its time and the unseen part of that in µs.
// The port carries 10 messages of 1 ms. The thread pauses once, in its first call of that kind from a given time on.
// Arguments: DEPTH poll|post preempted|asleep|working|stolen FROM_US LENGTH_US
#define getrusage modelled_usage
#define clock_gettime modelled_cpu_time
#include "../../verbs_stream.c"
#include <stdio.h>
#include <string.h>

enum { MESSAGES = 10, MESSAGE_NS = 1000000, CALL_NS = 20 };

static const char *where, *how;
static uint64_t now, off_cpu, from, length, due[MESSAGES], ids[MESSAGES];
static int head, tail;
static struct rusage usage = {.ru_nivcsw = 7, .ru_nvcsw = 3};

static void call(const char *name) {
  now += CALL_NS;
  if (!length || now < from || strcmp(name, where)) return;
  now += length;
  if (strcmp(how, "working")) off_cpu += length;
  usage.ru_nivcsw += strcmp(how, "stolen") != 0; // a long call is also preempted for an instant
  usage.ru_nvcsw += !strcmp(how, "asleep");
  length = 0;
}

uint64_t rv_now(void) { return now; }

int modelled_usage(__typeof__(RUSAGE_THREAD) who, struct rusage *u) {
  *u = usage;
  return who != RUSAGE_THREAD;
}

int modelled_cpu_time(clockid_t id, struct timespec *t) {
  *t = (struct timespec){.tv_nsec = now - off_cpu};
  return id != CLOCK_THREAD_CPUTIME_ID;
}

int rv_post(struct rv_qp **table, const struct rv_desc *d, int n) {
  for (int i = 0; i < n; i++, tail++) {
    due[tail] = (tail && due[tail - 1] > now ? due[tail - 1] : now) + MESSAGE_NS;
    ids[tail] = d[i].id;
  }
  call("post");
  return 0;
}

int rv_post_recv(struct rv_qp *q, uint64_t id, uint64_t base, uint32_t stride, uint32_t lkey, uint32_t first, int n, uint32_t slots) {
  abort();
}

static int poll_cq(struct rv_cq *cq, int max, struct rv_wc *wc) {
  int n = 0;
  while (n < max && head < tail && due[head] <= now) wc[n++] = (struct rv_wc){.wr_id = ids[head++]};
  call("poll");
  return n;
}

int main(int argc, char **argv) {
  if (argc != 6) return 2;
  where = argv[2], how = argv[3], from = 1000 * atol(argv[4]), length = 1000 * atol(argv[5]);
  struct rv_context context = {.ops.poll_cq = poll_cq};
  struct rv_cq cq = {.context = &context};
  struct rv_lane lane = {.left = MESSAGES};
  struct rv_stream s = {.cq = &cq, .lane = &lane, .lanes = 1, .depth = atoi(argv[1]), .every = 1};
  rv_stream_start(&s);
  while (!rv_stream(&s, 3 * MESSAGE_NS)) {}
  printf("%d %d\n", (int)(s.took / 1000), (int)(s.absence.unseen / 1000));
}
