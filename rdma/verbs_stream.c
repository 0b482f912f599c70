//go:build linux && cgo

#define _GNU_SOURCE // RUSAGE_THREAD
#include "verbs.h"
#include <sys/resource.h>
#include <time.h>

// A shorter step of the loop is not worth a system call: 1 % of the shortest round of a pair test.
enum { MIN_PAUSE_NS = 20000 };

// Returns how long the thread was preempted since the last call. It returns 0 if the thread also slept, which may have been
// a wait for the device.
static uint64_t preempted_ns(struct rv_absence *a, uint64_t now) {
  struct rusage u;
  struct timespec cpu;
  if (getrusage(RUSAGE_THREAD, &u) || (u.ru_nivcsw == a->preempted && u.ru_nvcsw == a->slept)) return 0;
  if (clock_gettime(CLOCK_THREAD_CPUTIME_ID, &cpu)) return 0;
  uint64_t off_cpu = now - (cpu.tv_sec * 1000000000ull + cpu.tv_nsec);
  int64_t ns = u.ru_nvcsw == a->slept ? off_cpu - a->off_cpu : 0;
  a->off_cpu = off_cpu, a->preempted = u.ru_nivcsw, a->slept = u.ru_nvcsw;
  return ns > 0 ? ns : 0;
}

// Ends a step of the loop, and returns how much of it the thread was preempted.
static uint64_t end_step(struct rv_absence *a) {
  uint64_t now = rv_now(), step = now - a->checked;
  a->checked = now;
  if (step < MIN_PAUSE_NS) return 0;
  uint64_t ns = preempted_ns(a, now);
  return ns < step ? ns : step;
}

// Ends a step in which the thread polled. Returns whether it has caught up, that is, emptied the completion queue undisturbed.
static int end_polls(struct rv_stream *s, uint64_t posted) {
  struct rv_absence *a = &s->absence;
  uint64_t ns = end_step(a);
  if (ns && a->waited && !s->took) {
    if (!a->open) a->posted = posted;
    a->open += ns;
  }
  return !ns && s->n < 32;
}

void rv_stream_start(struct rv_stream *s) {
  s->absence.slept = -1; // forces a reading
  preempted_ns(&s->absence, rv_now());
  s->start = s->absence.checked = rv_now();
}

// Posts as many of a queue pair's messages as the depth allows, and reposts
// completed receives, in chains of 32.
static int post(struct rv_stream *s, struct rv_lane *l) {
  struct rv_desc d[32];
  while (l->left && l->posted - l->done < s->depth) {
    int k = 0;
    for (; k < 32 && l->left && l->posted - l->done < s->depth; k++) {
      l->posted++, l->left--;
      d[k] = l->send;
      d[k].id |= (l->posted & 0xffffff) << 24;
      // the depth may be less than the interval between signaled sends
      if (l->posted % s->every == 0 || !l->left || l->posted - l->done == s->depth) d[k].flags |= RV_F_SIGNALED;
    }
    int r = rv_post(&l->qp, d, k);
    if (r) return r;
  }
  uint32_t n = l->total - l->given, room = l->room - (l->given - l->received);
  if (n > room) n = room;
  if (!n || (n < 32 && n < l->total - l->given)) return 0;
  l->given += n;
  return rv_post_recv(l->qp, l->recv_id, l->recv_addr, l->recv_len, l->recv_key, 0, n, 1);
}

int rv_stream(struct rv_stream *s, long ns) {
  uint64_t end = rv_now() + ns;
  struct rv_absence *a = &s->absence;
  int caught_up = 0;
  for (uint32_t polls = 1;; polls++) {
    while (s->at < s->n) {
      struct rv_wc *w = &s->wc[s->at++];
      uint32_t lane = w->wr_id >> 48 & 0x7fff;
      if (w->status || lane >= s->lanes) return -1;
      struct rv_lane *l = &s->lane[lane];
      if (w->wr_id >> 63) l->received++;
      else l->done += ((w->wr_id >> 24) - l->done) & 0xffffff;
      s->seen++;
    }
    int receiving = 0;
    uint64_t before = 0, posted = 0, done = 0;
    for (uint32_t i = 0; i < s->lanes; i++) {
      struct rv_lane *l = &s->lane[i];
      before += l->posted;
      int r = post(s, l);
      if (r) return -1000 - r;
      posted += l->posted, done += l->done, receiving |= l->received < l->total;
    }
    if (posted > before) end_step(a); // time in ibv_post_send always counts
    if (done >= a->posted) a->unseen += a->open, a->open = 0;
    if (caught_up) a->open = 0; // the port had work throughout
    int sending = done < posted;
    if (!sending && !s->took) s->took = a->checked - s->start;
    if (!sending && !receiving) return 1;
    s->at = 0;
    while (!(s->n = s->cq->context->ops.poll_cq(s->cq, 32, s->wc)) && ++polls % 256) { a->waited = 1; }
    if (s->n < 0) return -2;
    caught_up = end_polls(s, posted);
    if (polls % 256 == 0 && a->checked > end) return 0;
  }
}
