// The calls that only NCCL makes, and a trace by which tests compare its queue pairs with busbw's.
#include "fake.h"
#include <arpa/inet.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>

int fake_is_nccl(void *caller) {
  Dl_info info;
  return dladdr(caller, &info) && strstr(info.dli_fname, "/libnccl");
}

int ibv_fork_init(void) { return 0; }
const char *ibv_get_device_name(struct rv_device *d) { return d->name; }
const char *ibv_event_type_str(int type) { return type ? "event" : "CQ error"; }

int ibv_query_gid(struct rv_context *x, uint8_t num, int index, union rv_gid *gid) {
  struct context *c = (struct context *)x;
  if (num < 1 || num > c->ports || index < 0 || index >= GIDS) return -1;
  return *gid = c->was[num - 1].gid[index], 0;
}

int ibv_query_pkey(struct rv_context *x, uint8_t num, int index, uint16_t *pkey) {
  struct context *c = (struct context *)x;
  if (num < 1 || num > c->ports || index < 0 || index >= c->was[num - 1].pkeys) return -1;
  return *pkey = htons(c->was[num - 1].pkey[index]), 0;
}

void fake_trace(struct rv_qp *x, void *caller) {
  const struct rv_qp_attr *a = &((struct qp *)x)->attr;
  char path[4096], host[64];
  fake_path(path, sizeof path, "trace", 0);
  int fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
  if (fd < 0) return;
  gethostname(host, sizeof host);
  if (a->dest_qp_num != x->qp_num) // NCCL flushes through a queue pair that is connected to itself
    dprintf(fd, "%s %s %s gid=%d,pkey=%d,sl=%d,tc=%d,mtu=%d,timeout=%d,retries=%d\n", fake_is_nccl(caller) ? "nccl" : "busbw", host,
            x->context->device->name, a->ah_attr.grh.sgid_index, a->pkey_index, a->ah_attr.sl, a->ah_attr.grh.traffic_class,
            128 << a->path_mtu, a->timeout, a->retry_cnt);
  close(fd);
}
