// Planted faults. The machine's file /etc/fakeverbs.fault holds "WHICH WHAT" for the messages that it sends:
//   WHICH  any, to-gpu, from-gpu (GPU memory must be a dma-buf), or remote: to another process
//   WHAT   a completion status, hang, crash, or lose: half of a long message is lost without an error
#include "fake.h"
#include <stdio.h>

static char which[16], what[16];

static void read_fault(void) {
  char line[40];
  if (fake_read("/etc/fakeverbs.fault", line, sizeof line) > 0) sscanf(line, "%15s %15s", which, what);
}

int fake_fault(int from_gpu, int to_gpu, int remote, uint64_t *n) {
  static pthread_once_t once = PTHREAD_ONCE_INIT;
  pthread_once(&once, read_fault);
  int on_gpu = (to_gpu && !strcmp(which, "to-gpu")) || (from_gpu && !strcmp(which, "from-gpu"));
  if (!on_gpu && strcmp(which, "any") && !(remote && !strcmp(which, "remote"))) return OK;
  while (!strcmp(what, "hang")) pause();
  if (!strcmp(what, "crash")) *(volatile int *)0 = 0;
  if (!strcmp(what, "lose") && *n > 4096) *n /= 2;
  return atoi(what);
}
