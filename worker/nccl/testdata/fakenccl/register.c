// Memory that can be registered, and a list of what is.
#include "fake.h"

enum { HANDLES = 64 };
static struct handle { void *at; size_t n; int symmetric; ncclComm_t c; } all[HANDLES];
static struct allocation { char *at; size_t n; ncclComm_t captor; } given[HANDLES]; // captor has captured a call on it
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

// change replaces the entry of given that begins at an address, if to is not NULL. It reports whether there is one.
static int change(void *from, const struct allocation *to) {
  int i = 0;
  pthread_mutex_lock(&lock);
  while (i < HANDLES && given[i].at != from) i++;
  if (i < HANDLES && to) given[i] = *to;
  pthread_mutex_unlock(&lock);
  return i < HANDLES;
}

// NCCL registers the whole allocation of a captured call's buffer by its address (src/register/coll_reg.cc). It releases
// that some launches after the graph is destroyed (src/group.cc, reclaimSteps), and for certain only with the communicator.
void fake_capture(ncclComm_t c, void *stream, const char *buffer) {
  if (!fake_capturing(stream)) return;
  pthread_mutex_lock(&lock);
  for (struct allocation *a = given; a < given + HANDLES; a++)
    if (buffer >= a->at && buffer < a->at + a->n) a->captor = c;
  pthread_mutex_unlock(&lock);
}
static int is_captured(void *p) {
  int found = 0;
  pthread_mutex_lock(&lock);
  for (struct allocation *a = given; a < given + HANDLES; a++) found |= a->at == p && a->captor && a->captor->magic == MAGIC;
  pthread_mutex_unlock(&lock);
  return found;
}

// Reports whether memory is registered: in any way if symmetric is negative.
static int is_registered(void *p, int symmetric) {
  int found = 0;
  pthread_mutex_lock(&lock);
  for (struct handle *h = all; h < all + HANDLES; h++) found |= h->at == p && (symmetric < 0 || h->symmetric == symmetric);
  pthread_mutex_unlock(&lock);
  return found;
}

// The memory is on the thread's current GPU (src/allocator.cc).
int ncclMemAlloc(void **p, size_t n) {
  uint64_t at = 0;
  fake_knob("");
  RULE(fake_device && fake_device() >= 0, CUDA, "the thread has no current GPU");
  if (fake_alloc(&at, n)) return fake_fail(CUDA, "%s", "no memory");
  *p = (void *)at;
  return change(NULL, &(struct allocation){*p, n, NULL}) ? 0 : fake_fail(INTERNAL, "%s", "too many allocations");
}
// It finds the memory's GPU by itself (src/allocator.cc).
int ncclMemFree(void *p) {
  RULE(p && change(p, NULL), INVALID, "it is not memory of ncclMemAlloc");
  RULE(!is_registered(p, -1), INVALID, "the memory is still registered"); // guide, User Buffer Registration
  RULE(!is_captured(p), INVALID, "a communicator that has captured the memory still exists");
  change(p, &(struct allocation){0});
  return fake_free((uint64_t)p) ? fake_fail(CUDA, "%s", "free") : 0;
}

// The guide, User Buffer Registration, asks for memory of ncclMemAlloc or its like.
#define REGISTRABLE(p, n) RULE((p) && (n) && change(p, NULL), INVALID, "it is not memory of ncclMemAlloc")

static int known(ncclComm_t c, void *p, size_t n, void **handle, int symmetric) {
  *handle = NULL;
  int r = 0, i = 0;
  if (fake_knob("FAKENCCL_UNREGISTERED")) return 0;
  if (symmetric) { // all ranks register the same size, or wait for ever: here they compare it
    size_t sizes[MOST];
    struct piece q[2 * MOST];
    int m = 0;
    for (int k = 0; k < c->n; k++) {
      if (k == c->rank) continue;
      q[m++] = (struct piece){1, k, (char *)&n, sizeof n};
      q[m++] = (struct piece){0, k, (char *)&sizes[k], sizeof n};
    }
    c->stuck++;
    r = fake_move(c, q, m);
    c->stuck--;
    if (r) return fake_fail(r, "%s", "another rank is gone");
    for (int k = 0; k < c->n; k++) if (k != c->rank && sizes[k] != n) return fake_misuse("ncclCommWindowRegister", INVALID, "ranks register different sizes");
  }
  pthread_mutex_lock(&lock);
  while (i < HANDLES && all[i].at) i++;
  if (i < HANDLES) all[i] = (struct handle){p, n, symmetric, c}, *handle = &all[i], c->registered++;
  pthread_mutex_unlock(&lock);
  return i < HANDLES ? 0 : fake_fail(INTERNAL, "%s", "too many handles");
}
int ncclCommRegister(ncclComm_t c, void *p, size_t n, void **handle) {
  CALL(c);
  REGISTRABLE(p, n);
  return known(c, p, n, handle, 0);
}
int ncclCommWindowRegister(ncclComm_t c, void *p, size_t n, void **handle, int flags) {
  CALL(c);
  REGISTRABLE(p, n);
  RULE(flags == 1, INVALID, "unknown flags");
  RULE(!is_registered(p, 1), INVALID, "the memory already has a window"); // guide, ncclCommWindowRegister
  return known(c, p, n, handle, 1);
}

static void forget(struct handle *h) { h->c->registered--, *h = (struct handle){0}; } // lock is held
static int deregister(const char *function, ncclComm_t c, struct handle *h, int symmetric) {
  if (h < all || h >= all + HANDLES || h->c != c || h->symmetric != symmetric) // src/register/register.cc
    return fake_misuse(function, USAGE, "no handle of this communicator");
  if (c->queued || fake_in_graph(c)) return fake_misuse(function, USAGE, "a collective may still use the memory"); // guide, ncclCommWindowDeregister
  pthread_mutex_lock(&lock);
  forget(h);
  pthread_mutex_unlock(&lock);
  return 0;
}
int ncclCommDeregister(ncclComm_t c, void *h) { CALL(c); return deregister(__func__, c, h, 0); }
int ncclCommWindowDeregister(ncclComm_t c, void *h) { CALL(c); return deregister(__func__, c, h, 1); }

// The handles end with their communicator (src/register/register.cc, ncclRegCleanup).
void fake_deregister_all(ncclComm_t c) {
  pthread_mutex_lock(&lock);
  for (struct handle *h = all; h < all + HANDLES; h++)
    if (h->c == c) forget(h);
  pthread_mutex_unlock(&lock);
}
