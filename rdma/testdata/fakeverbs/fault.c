// Planted faults. The machine's file /etc/fakeverbs.fault holds "WHICH WHAT" for the messages that it sends:
//   WHICH  any, to-gpu, from-gpu (GPU memory must be a dma-buf), or remote: to another process
//          (open, only with crash: not a message, but ibv_open_device)
//   WHAT   a completion status, hang, crash, or lose: half of a long message is lost without an error
#include "fake.h"
#include <stdio.h>

static char which[16], what[16];
static pthread_once_t once = PTHREAD_ONCE_INIT;

static void read_fault(void) {
  char line[40];
  if (fake_read("/etc/fakeverbs.fault", line, sizeof line) > 0) sscanf(line, "%15s %15s", which, what);
}

void fake_open_fault(void) {
  pthread_once(&once, read_fault);
  if (!strcmp(which, "open") && !strcmp(what, "crash")) *(volatile int *)0 = 0;
}

int fake_fault(int from_gpu, int to_gpu, int remote, uint64_t *n) {
  pthread_once(&once, read_fault);
  int on_gpu = (to_gpu && !strcmp(which, "to-gpu")) || (from_gpu && !strcmp(which, "from-gpu"));
  if (!on_gpu && strcmp(which, "any") && !(remote && !strcmp(which, "remote"))) return OK;
  while (!strcmp(what, "hang")) pause();
  if (!strcmp(what, "crash")) *(volatile int *)0 = 0;
  if (!strcmp(what, "lose") && *n > 4096) *n /= 2;
  return atoi(what);
}

// On RoCE, the transition to RTR resolves the peer's MAC address. Without an answer it fails with ETIMEDOUT and leaves the
// queue pair in INIT (Linux, rdma_addr_find_l2_eth_by_grh). The file /etc/fakeverbs.arp, or the one that FAKEVERBS_ARP
// names, holds how many of the machine's next resolutions time out; an empty file means one.
int fake_resolve(void) {
  const char *path = getenv("FAKEVERBS_ARP") ?: "/etc/fakeverbs.arp";
  char line[16];
  if (fake_read(path, line, sizeof line) < 0) return 0;
  FILE *f = atoi(line) > 1 ? fopen(path, "w") : NULL;
  if (f) fprintf(f, "%d", atoi(line) - 1), fclose(f);
  return f || !unlink(path) ? ETIMEDOUT : 0;
}
