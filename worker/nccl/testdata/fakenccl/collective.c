// The collectives of the fake, done in the stream's turn.
#include "fake.h"

#include <strings.h>

__thread u32 host_tid, host_threads, host_block, host_blocks, host_segment;
u64 host_from, host_size, host_shift;
#include "../../../gpu/kernels/kernels.c"

static const int widths[] = {1, 1, 4, 4, 8, 8, 2, 4, 8, 2, 1, 1};
typedef void kernel(struct pass);
#define K4(t) {sum_##t, prod_##t, max_##t, min_##t, sum_##t}
static kernel *const kernels[][5] = {K4(int8), K4(uint8), K4(int32), K4(uint32), K4(int64), K4(uint64), K4(half), K4(float), K4(double), K4(bfloat16), K4(f8e4m3), K4(f8e5m2)};

enum { ALLREDUCE, REDUCE, BROADCAST, ALLGATHER, REDUCESCATTER, GROUP };
static const char *const names[] = {"AllReduce", "Reduce", "Broadcast", "AllGather", "ReduceScatter", "Send"}; // as NCCL writes them
static const char *const ours[] = {"all_reduce", "reduce", "broadcast", "all_gather", "reduce_scatter", "send"};

struct work { int what; char *s, *d; size_t bytes; int t, op, root; ncclComm_t c; struct piece p[PIECES]; int n, captured, registered; void *stream; struct work *next; };

long fake_launches; // for tests that count: a call outside a group, or a whole group
static __thread int depth;                        // of groups
static __thread struct work *grouped, *last_grouped; // its calls
int fake_in_group(void) { return depth; }

enum { PROD = 1, AVG = 4, FLOATS = 6 }; // FLOATS: the first type that has fractions

static void apply(int t, int op, struct pass p) {
  host_blocks = host_threads = 1, host_block = host_tid = 0;
  kernels[t][op](p);
}

// scale multiplies a rank's data by 1/n, rounded to the type: an average of
// NCCL's is a sum of that (enqueue.cc, hostToDevRedOp).
static void scale(struct work *w, char *data, size_t bytes) {
  static const u64 one[] = {[6] = 0x3c00, 0x3f800000, 0x3ff0000000000000, 0x3f80, 0x38, 0x3c};
  static char by[CHUNK];
  static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_mutex_lock(&mutex);
  for (size_t i = 0; i < bytes; i += widths[w->t]) memcpy(by + i, &one[w->t], widths[w->t]);
  apply(w->t, AVG, (struct pass){.bytes = bytes, .ns = 1, .nd = 1, .ranks = w->c->n, .src = {(u64)by}, .dst = {(u64)by}});
  apply(w->t, PROD, (struct pass){.bytes = bytes, .ns = 2, .nd = 1, .src = {(u64)data, (u64)by}, .dst = {(u64)data}});
  pthread_mutex_unlock(&mutex);
}

static void combine(struct work *w, char (*data)[CHUNK], char *to, size_t bytes) {
  struct pass p = {.bytes = bytes, .ns = w->c->n, .nd = 1, .ranks = w->op == AVG && w->t < FLOATS ? w->c->n : 0, .dst = {(u64)to}};
  for (int r = 0; r < w->c->n; r++) {
    p.src[r] = (u64)data[r];
    if (w->op == AVG && w->t >= FLOATS) scale(w, data[r], bytes);
  }
  apply(w->t, w->op, p);
}

// share has every rank of to send nothing but get the chunk of all: from is this rank's.
static int share(struct work *w, char (*data)[CHUNK], const char *from, size_t k, int to) {
  struct piece p[2 * MOST];
  int n = 0, me = w->c->rank;
  memcpy(data[me], from, k);
  for (int r = 0; r < w->c->n; r++) {
    if (r == me) continue;
    if (to < 0 || to == r) p[n++] = (struct piece){1, r, data[me], k};
    if (to < 0 || to == me) p[n++] = (struct piece){0, r, data[r], k};
  }
  return fake_move(w->c, p, n);
}
static int reduced(struct work *w, const char *s, char *d, size_t bytes, int root, int bad) {
  char(*data)[CHUNK] = malloc((size_t)MOST * CHUNK);
  int r = 0;
  for (size_t o = 0; o < bytes && !r; o += CHUNK) {
    size_t k = bytes - o < CHUNK ? bytes - o : CHUNK;
    r = share(w, data, s + o, k, root);
    if (r || (root >= 0 && root != w->c->rank)) continue;
    combine(w, data, d + o, k);
    d[o] ^= bad;
  }
  free(data);
  return r;
}
static int spread(struct work *w, const char *s, char *d, size_t bytes, int root, int bad) { // root's s becomes d everywhere
  struct piece p[MOST];
  int n = 0, me = w->c->rank, r = 0;
  if (me == root) memmove(d, s, bytes);
  for (int q = 0; q < w->c->n; q++)
    if (q != root && (me == root || me == q)) p[n++] = (struct piece){me == root, me == root ? q : root, d, bytes};
  r = fake_move(w->c, p, n);
  if (bytes) d[0] ^= bad && me != root;
  return r;
}

static void hang(ncclComm_t c) {
  while (!fake_gone(c)) usleep(1000);
}

// All ranks call the same collectives in the same order (guide, Collective Operations), all captured or none (Using NCCL
// with CUDA Graphs), and all with registered buffers or none (User Buffer Registration). Each rank checks its predecessor.
static int agree(struct work *w) {
  ncclComm_t c = w->c;
  size_t mine[] = {w->what, w->bytes, w->t, w->op, w->root, w->captured, w->registered}, its[sizeof mine / sizeof *mine];
  struct piece p[] = {{1, (c->rank + 1) % c->n, (char *)mine, sizeof mine}, {0, (c->rank + c->n - 1) % c->n, (char *)its, sizeof its}};
  char function[32];
  int r = fake_move(c, p, 2);
  if (r || !memcmp(mine, its, sizeof mine)) return r;
  snprintf(function, sizeof function, "nccl%s", names[w->what]);
  return fake_misuse(function, USAGE, "the ranks have called different collectives");
}

static void run(void *arg) {
  struct work copy = *(struct work *)arg, *w = &copy;
  if (!w->captured) free(arg); // a graph runs it again
  ncclComm_t c = w->c;
  const char *wrong = fake_knob("FAKENCCL_WRONG"), *stall = fake_knob("FAKENCCL_STALL"), *async = fake_knob("FAKENCCL_ASYNC");
  size_t name = strlen(ours[w->what]);
  int bad = wrong && !strncmp(wrong, ours[w->what], name) && (!wrong[name] || (wrong[name] == ':' && atoi(wrong + name + 1) == c->rank));
  if (stall && fake_for("FAKENCCL_STALL", c->rank) && (!strchr(stall, ':') || (size_t)atol(strchr(stall, ':') + 1) == w->bytes)) hang(c);
  if (fake_knob("FAKENCCL_BAD_P2P") && c->n > 1 && !atoi(getenv("NCCL_P2P_DISABLE") ?: "0")) hang(c);
  int r = fake_gone(c) ? REMOTE : w->what == GROUP ? 0 : agree(w);
  if (r) {}
  else if (w->what == ALLREDUCE) r = reduced(w, w->s, w->d, w->bytes, -1, bad);
  else if (w->what == REDUCE) r = reduced(w, w->s, w->d, w->bytes, w->root, bad);
  else if (w->what == BROADCAST) r = spread(w, w->s, w->d, w->bytes, w->root, bad);
  else if (w->what == GROUP) r = fake_move(c, w->p, w->n);
  else if (w->what == ALLGATHER)
    for (int o = 0; o < c->n && !r; o++) r = spread(w, w->s, w->d + o * w->bytes, w->bytes, o, bad);
  else // in place a rank's result lies in its input, but in its own block
    for (int o = 0; o < c->n && !r; o++) r = reduced(w, w->s + o * w->bytes, w->d, w->bytes, o, bad);
  if (!w->captured) c->queued--;
  if (!r && async && fake_for("FAKENCCL_ASYNC", c->rank)) r = atoi(strchr(async, ':') + 1);
  if (r) {
    __atomic_store_n(&c->error, r, __ATOMIC_RELEASE);
    hang(c); // as a kernel does whose peer is gone
  }
}

// told is the choice that NCCL writes for each collective, as its versions do. Only AllReduce has a tree. Before 2.24,
// NCCL falls back on a ring if NCCL_ALGO leaves nothing.
static int told(struct work *w, size_t count) {
  enum { NVLS = 4, NVLS_TREE };
  static const char *algos[] = {"TREE", "RING", [NVLS] = "NVLS", "NVLS_TREE"}, *protos[] = {"LL", "LL128", "SIMPLE"};
  int version, small = count * widths[w->t] < 32768, has_tree = w->what == ALLREDUCE;
  int a = small && has_tree ? 0 : 1, p = small ? 0 : 2, channels = small ? 2 : 24;
  ncclGetVersion(&version);
  if (fake_algorithm[0]) a = !strcasecmp(fake_algorithm, "Ring") ? 1 : !strcasecmp(fake_algorithm, "Tree") && has_tree ? 0 : -1;
  if (has_tree && fake_knob("FAKENCCL_NVLS")) {
    int several = fake_domains(w->c) > 1;
    if (fake_algorithm[0] ? !strcasecmp(fake_algorithm, several ? "NVLSTree" : "NVLS") : !small) a = several ? NVLS_TREE : NVLS;
  }
  if (fake_protocol[0]) p = !strcasecmp(fake_protocol, "LL") ? 0 : !strcasecmp(fake_protocol, "LL128") ? 1 : 2;
  if (a < 0 && version >= 22400) return fake_fail(USAGE, "No algorithm/protocol available for function %s", names[w->what]);
  if (a < 0) a = 1;
  fake_connect(w->c, a >= NVLS);
  const char *limit = getenv("NCCL_MAX_CTAS");
  if (limit && atoi(limit) > 0 && atoi(limit) < channels) channels = atoi(limit);
  long bytes = count * widths[w->t];
  if (w->c->rank) return 0;
  if (version >= 22400) fake_log(w->c, "TUNING", "%s: %ld Bytes -> Algo %s proto %s channel{Lo..Hi}={0..%d}", names[w->what], bytes, algos[a], protos[p], channels - 1);
  else if (version >= 22300) fake_log(w->c, "TUNING", "%s: %ld Bytes -> Algo %d proto %d time %f", names[w->what], bytes, a, p, 12.5);
  else if (version >= 22000) fake_log(w->c, "TUNING", "%ld Bytes -> Algo %d proto %d time %f", bytes, a, p, 12.5);
  return 0;
}

// launch puts a call into its stream.
static int launch(struct work *w) {
  ncclComm_t c = w->c;
  void *graph = fake_capturing(w->stream);
  int slot = 0;
  while (graph && slot < GRAPHS - 1 && c->graphs[slot] && c->graphs[slot] != graph && fake_graph_exists(c->graphs[slot])) slot++;
  if (graph) c->graphs[slot] = graph;
  else c->queued++;
  w->captured = graph != NULL, w->registered = c->registered > 0;
  if (fake_spend) fake_spend(w->bytes);
  return fake_call(w->stream, run, w) ? fake_fail(CUDA, "%s", "stream") : 0;
}
// A non-blocking communicator makes a thread for each launch, and the caller must poll for its end (guide, ncclGroupEnd).
static int launched(ncclComm_t c) {
  __atomic_add_fetch(&fake_launches, 1, __ATOMIC_RELAXED);
  if (c->blocks) return 0;
  usleep(2000);
  c->polls = 2;
  return NCCL_IN_PROGRESS;
}

// Returns the rule that a call's arguments break, or NULL: src/misc/argcheck.cc, and the guide, In-place Operations.
static const char *check_arguments(struct work *w, size_t in, size_t out) {
  char *s = w->s, *d = w->d;
  size_t own = w->c->rank * w->bytes;
  int in_place = w->what == ALLGATHER ? s == d + own : w->what == REDUCESCATTER ? d == s + own : s == d;
  if (w->op < 0 || w->op > AVG) return "no such reduction";
  if ((w->what == REDUCE || w->what == BROADCAST) && (w->root < 0 || w->root >= w->c->n)) return "no such root";
  if (fake_on(w->stream) != w->c->device) return "the stream is on another GPU than the communicator";
  if (in && out && s < d + out && d < s + in && !in_place) return "the buffers overlap, but not as in place";
  if (in && !(w->s = fake_memory(w->stream, (u64)s, in))) return "the source is not in this GPU's memory";
  if (out && !(w->d = fake_memory(w->stream, (u64)d, out))) return "the result is not in this GPU's memory";
  return NULL;
}

static int start(const char *function, struct work w, void *stream, size_t in, size_t out) {
  int refused = fake_refused(names[w.what]), error = __atomic_load_n(&w.c->error, __ATOMIC_ACQUIRE);
  if (refused) return refused;
  if (error) return fake_fail(error, "%s", "the communicator is not ready");
  w.stream = stream;
  fake_capture(w.c, stream, w.s);
  fake_capture(w.c, stream, w.d);
  const char *broken = check_arguments(&w, in, out);
  if (broken) return fake_misuse(function, INVALID, broken);
  const char *cc = fake_knob("FAKECUDA_CC");
  if (cc && atoi(cc) < 90 && w.t >= 10 && (w.what == ALLREDUCE || w.what == REDUCE || w.what == REDUCESCATTER))
    return fake_fail(INVALID, "%s", "FP8 reduction support begins with sm90 capable devices.");
  const char *block = fake_knob("FAKENCCL_BLOCK");
  if (block && fake_for("FAKENCCL_BLOCK", w.c->rank) && (!strchr(block, ':') || (size_t)atol(strchr(block, ':') + 1) == w.bytes)) {
    w.c->stuck++;
    return hang(w.c), REMOTE;
  }
  struct work *q = malloc(sizeof *q);
  *q = w;
  if (!depth) return launch(q) ?: launched(w.c);
  *(grouped ? &last_grouped->next : &grouped) = q, last_grouped = q; // nothing is in the stream before the group ends (guide, Group Calls)
  return 0;
}
#define KNOWN_TYPE(t) RULE((t) >= 0 && (t) < (int)(sizeof widths / sizeof *widths), INVALID, "no such type")
#define WORK(what_, bytes_, root_, op_)                                                                               \
  CALL(c);                                                                                                            \
  KNOWN_TYPE(t);                                                                                                            \
  struct work w = {.what = what_, .s = (char *)s, .d = d, .bytes = bytes_, .t = t, .op = op_, .root = root_, .c = c}; \
  int unavailable = told(&w, n);                                                                                      \
  if (unavailable) return unavailable

int ncclAllReduce(const void *s, void *d, size_t n, int t, int op, ncclComm_t c, void *st) {
  WORK(ALLREDUCE, n * widths[t], -1, op);
  return start(__func__, w, st, w.bytes, w.bytes);
}
int ncclReduce(const void *s, void *d, size_t n, int t, int op, int root, ncclComm_t c, void *st) {
  WORK(REDUCE, n * widths[t], root, op);
  return start(__func__, w, st, w.bytes, c->rank == root ? w.bytes : 0);
}
int ncclBroadcast(const void *s, void *d, size_t n, int t, int root, ncclComm_t c, void *st) {
  WORK(BROADCAST, n * widths[t], root, 0);
  return start(__func__, w, st, c->rank == root ? w.bytes : 0, w.bytes);
}
int ncclAllGather(const void *s, void *d, size_t n, int t, ncclComm_t c, void *st) {
  WORK(ALLGATHER, n * widths[t], -1, 0);
  return start(__func__, w, st, w.bytes, c->n * w.bytes);
}
int ncclReduceScatter(const void *s, void *d, size_t n, int t, int op, ncclComm_t c, void *st) {
  WORK(REDUCESCATTER, n * widths[t], -1, op);
  return start(__func__, w, st, c->n * w.bytes, w.bytes);
}

#ifndef WITHOUT_SEND
// Sends and receives of a group move on together.
static __thread struct work group;
static __thread void *group_stream;
int ncclGroupStart(void) { fake_finish_reset(), depth++; return 0; }
static int end_sends(void) {
  struct work w = group;
  group.n = 0;
  if (!w.n) return 0;
  if (w.c->magic != MAGIC) return fake_misuse("ncclGroupEnd", INVALID, "no such communicator");
  fake_connect(w.c, 0);
  return start("ncclGroupEnd", w, group_stream, 0, 0); // nested groups move on one after another
}
int ncclGroupEnd(void) {
  RULE(depth, USAGE, "this thread has begun no group"); // src/group.cc
  int r = end_sends();
  if (--depth || !grouped) return r;
  struct work *w = grouped;
  ncclComm_t c = w->c;
  grouped = NULL;
  CALL(c);
  for (struct work *next; w && !r; w = next) next = w->next, r = launch(w);
  return r ?: launched(c);
}
static int queued(const char *function, int send, void *at, size_t n, int t, int peer, ncclComm_t c, void *st) {
  if (!depth || group.n == PIECES) // outside a group each waits for the peer (guide, Point-to-point communication)
    return fake_misuse(function, USAGE, "the fake takes sends and receives only in a group");
  if (peer < 0 || peer >= c->n) return fake_misuse(function, INVALID, "no such peer");
  char *here = fake_memory(st, (u64)at, n * widths[t]);
  if (n && !here) return fake_misuse(function, INVALID, "the buffer is not in this GPU's memory");
  fake_capture(c, st, at);
  group.what = GROUP, group.c = c, group.t = t, group.bytes = n * widths[t], group_stream = st;
  group.p[group.n++] = (struct piece){send, peer, here, n * widths[t]};
  return 0;
}
int ncclSend(const void *s, size_t n, int t, int peer, ncclComm_t c, void *st) {
  CALL(c);
  KNOWN_TYPE(t);
  return queued(__func__, 1, (void *)s, n, t, peer, c, st);
}
int ncclRecv(void *d, size_t n, int t, int peer, ncclComm_t c, void *st) {
  CALL(c);
  KNOWN_TYPE(t);
  return queued(__func__, 0, d, n, t, peer, c, st);
}

// Without copy engines, NCCL makes these three a group of sends and receives (src/enqueue.cc). from and to are the one
// rank that sends or receives, or ALL.
enum { ALL = -1 - 0x7fffffff };
static int exchange(const char *function, const char *s, char *d, size_t n, int t, int from, int to, ncclComm_t c, void *st) {
  int r = 0, root = from == ALL ? to : from;
  if (t < 0 || t >= (int)(sizeof widths / sizeof *widths)) return fake_misuse(function, INVALID, "no such type");
  if (root != ALL && (root < 0 || root >= c->n)) return fake_misuse(function, INVALID, "no such root"); // src/misc/argcheck.cc
  size_t block = n * widths[t];
  ncclGroupStart();
  for (int peer = 0; peer < c->n && !r; peer++) {
    if ((from == ALL || from == c->rank) && (to == ALL || to == peer)) r = ncclSend(s + (to == ALL) * peer * block, n, t, peer, c, st);
    if (!r && (to == ALL || to == c->rank) && (from == ALL || from == peer))
      r = ncclRecv(d + (from == ALL) * peer * block, n, t, peer, c, st);
  }
  int end = ncclGroupEnd();
  return r ?: end;
}
int ncclAlltoAll(const void *s, void *d, size_t n, int t, ncclComm_t c, void *st) { return exchange(__func__, s, d, n, t, ALL, ALL, c, st); }
int ncclGather(const void *s, void *d, size_t n, int t, int root, ncclComm_t c, void *st) {
  return exchange(__func__, s, d, n, t, ALL, root, c, st);
}
int ncclScatter(const void *s, void *d, size_t n, int t, int root, ncclComm_t c, void *st) {
  return exchange(__func__, s, d, n, t, root, ALL, c, st);
}
#endif
