// ibsim reports a lost query at once. Linux reports it when the sender's timeout has passed (drivers/infiniband/core/mad.c,
// timeout_sends). Preloaded before libumad2sim, this makes a tool wait that long.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdint.h>
#include <unistd.h>

struct header { uint32_t agent, status; }; // of ib_user_mad
static int sender_timeout_ms;

int umad_send(int port, int agent, void *mad, int length, int timeout_ms, int retries) {
  int (*next)(int, int, void *, int, int, int) = dlsym(RTLD_NEXT, __func__);
  sender_timeout_ms = timeout_ms;
  return next(port, agent, mad, length, timeout_ms, retries);
}

int umad_recv(int port, void *mad, int *length, int timeout_ms) {
  int (*next)(int, void *, int *, int) = dlsym(RTLD_NEXT, __func__);
  int agent = next(port, mad, length, timeout_ms);
  if (agent >= 0 && ((struct header *)mad)->status == ETIMEDOUT) usleep(1000 * sender_timeout_ms);
  return agent;
}
