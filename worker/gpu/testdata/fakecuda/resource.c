// Which queued work needs which memory and modules.
#include "fake.h"

static __thread struct needs next_task;

static void add(struct needs *to, struct resource *r) {
  for (int i = 0; i < to->n; i++)
    if (to->of[i] == r) return;
  if (to->n < NEEDS) to->of[to->n++] = r;
}

void fake_need(struct resource *r) {
  if (!TIMED) add(&next_task, r); // the model has no tasks
}

void fake_keep_needs(struct needs *to) {
  while (next_task.n) add(to, next_task.of[--next_task.n]);
}

void fake_note_needs(CUstream s) {
  if (!s) next_task.n = 0;
  if (!next_task.n) return;
  pthread_mutex_lock(&fake_lock);
  while (next_task.n) {
    struct resource *r = next_task.of[--next_task.n];
    struct use *u = r->uses;
    while (u && u->stream != s) u = u->next;
    if (!u) u = malloc(sizeof *u), *u = (struct use){s, 0, r->uses}, r->uses = u;
    u->task = s->put;
  }
  pthread_mutex_unlock(&fake_lock);
}

// Freeing "may" wait for work, and need not (cuda.h, cuMemFree). It never waits for that of another device.
void fake_end(const char *function, struct resource *r) {
  for (struct use *u; (u = r->uses); free(u)) {
    if (__atomic_load_n(&u->stream->done, __ATOMIC_ACQUIRE) < u->task) rule_broken(function, "queued work still uses it");
    r->uses = u->next;
  }
  r->gone = 1;
}
