// Devices and ports, as described by the machine's files.
#include "fake.h"
#include <arpa/inet.h>
#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

int fake_read(const char *path, char *to, int n) {
  // O_NOCTTY tells these calls from busbw's in a trace (worker/nodetest/reads_test.go).
  int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY), k = fd < 0 ? -1 : (int)read(fd, to, n - 1);
  if (fd >= 0) close(fd);
  to[k < 0 ? 0 : k] = 0;
  to[strcspn(to, "\n")] = 0;
  return k < 0 ? -1 : (int)strlen(to);
}
static const char *text(const char *dir, const char *file, char *to, int n) {
  char path[1200];
  snprintf(path, sizeof path, "%s/%s", dir, file);
  fake_read(path, to, n);
  return to;
}

// Returns the enum ibv_mtu value: 1 to 5 for 256 to 4096 bytes.
static int mtu_code(long bytes) {
  int code = 1;
  while (code < 5 && 256L << code <= bytes) code++;
  return code;
}

int fake_port(const char *root, const char *device, int num, struct port *p) {
  char dir[600], s[200], file[64];
  memset(p, 0, sizeof *p);
  snprintf(dir, sizeof dir, "%s/sys/class/infiniband/%s/ports/%d", root, device, num);
  if (!*text(dir, "state", s, sizeof s)) return EINVAL;
  struct rv_port_attr *a = &p->attr;
  a->state = atoi(s), a->phys_state = atoi(text(dir, "phys_state", s, sizeof s));
  a->link_layer = strcmp(text(dir, "link_layer", s, sizeof s), "Ethernet") ? LAYER_IB : LAYER_ETHERNET;
  a->lid = strtoul(text(dir, "lid", s, sizeof s), 0, 0), a->sm_lid = strtoul(text(dir, "sm_lid", s, sizeof s), 0, 0), a->sm_sl = atoi(text(dir, "sm_sl", s, sizeof s));
  a->port_cap_flags = strtoul(text(dir, "cap_mask", s, sizeof s), 0, 0);
  double rate = 0;
  int width = 4;
  sscanf(text(dir, "rate", s, sizeof s), "%lf Gb/sec (%dX", &rate, &width); // "400 Gb/sec (4X NDR)"
  a->active_width = width == 12 ? 8 : width == 8 ? 4 : width == 4 ? 2 : width == 2 ? 16 : 1;
  double lane = width ? rate / width : 0;
  a->active_speed = lane > 60 ? 128 : lane > 30 ? 64 : lane > 20 ? 32 : lane > 12 ? 16 : lane > 6 ? 4 : lane > 3 ? 2 : 1;
  p->raw_only = a->link_layer == LAYER_ETHERNET && !strcmp(text(dir, "cap_mask", s, sizeof s), "0x00000000"); // mlx5_query_port_roce
  a->gid_tbl_len = p->raw_only ? 0 : GIDS, a->max_msg_sz = 1 << 30, a->max_vl_num = 4, a->max_mtu = 5;
  for (int i = 0; i < GIDS; i++) {
    snprintf(file, sizeof file, "gids/%d", i);
    if (!*text(dir, file, s, sizeof s)) {
      if (i >= 16) break; // not every entry needs a file
      continue;
    }
    if (inet_pton(AF_INET6, s, &p->gid[i]) == 1) p->gids = i + 1;
    snprintf(file, sizeof file, "gid_attrs/types/%d", i);
    p->type[i] = strcmp(text(dir, file, s, sizeof s), "RoCE v2") ? 1 : 2;
  }
  for (int i = 0; i < PKEYS; i++) {
    snprintf(file, sizeof file, "pkeys/%d", i);
    if (!*text(dir, file, s, sizeof s)) break;
    p->pkey[i] = strtoul(s, 0, 0), p->pkeys = a->pkey_tbl_len = i + 1;
  }
  long mtu = atol(text(dir, "active_mtu", s, sizeof s));
  if (!mtu && a->link_layer == LAYER_ETHERNET && *text(dir, "gid_attrs/ndevs/0", s, sizeof s)) {
    char net[400];
    snprintf(net, sizeof net, "%s/sys/class/net/%.60s", root, s);
    mtu = atol(text(net, "mtu", s, sizeof s));
    if (mtu) mtu -= 58; // the headers of RoCE v2, and a VLAN's (rdma/ib_addr.h)
  }
  a->active_mtu = mtu_code(mtu ? mtu : 4096);
  p->ece = strtoul(text(dir, "ece", s, sizeof s), 0, 0);
  p->late = atoi(text(dir, "late", s, sizeof s));
  p->delay_us = atoi(text(dir, "delay_us", s, sizeof s));
  p->noisy = atoi(text(dir, "noisy", s, sizeof s));
  p->steady = atoi(text(dir, "steady", s, sizeof s));
  if (atoi(text(dir, "grh_required", s, sizeof s))) a->flags |= GRH_REQUIRED;
  return 0;
}

// Maps node_type as the real library does (ibv_get_device_list, libibverbs/init.c).
static int transport(int node) { return node >= 1 && node <= 3 ? 0 : node == 4 ? 1 : node == 5 ? 2 : node == 6 ? 3 : node == 7 ? 4 : -1; }

struct rv_device **ibv_get_device_list(int *n) {
  struct rv_device **l = calloc(257, sizeof *l);
  int have = 0;
  DIR *d = opendir("/sys/class/infiniband_verbs");
  for (struct dirent *e; d && have < 256 && (e = readdir(d));) {
    char dir[400], s[64], node[400];
    snprintf(dir, sizeof dir, "/sys/class/infiniband_verbs/%s", e->d_name);
    snprintf(node, sizeof node, "/dev/infiniband/%s", e->d_name);
    if (e->d_name[0] == '.' || !*text(dir, "ibdev", s, sizeof s) || access(node, F_OK)) continue;
    struct rv_device *x = l[have] = calloc(1, sizeof(struct device));
    snprintf(x->name, sizeof x->name, "%s", s);
    snprintf(x->dev_name, sizeof x->dev_name, "%.63s", e->d_name);
    snprintf(x->dev_path, sizeof x->dev_path, "%.255s", dir);
    snprintf(x->ibdev_path, sizeof x->ibdev_path, "/sys/class/infiniband/%s", x->name);
    x->node_type = atoi(text(x->ibdev_path, "node_type", s, sizeof s));
    if (access(x->ibdev_path, F_OK)) free(x), l[have] = 0;
    else x->transport_type = transport(x->node_type), have++;
  }
  if (d) closedir(d);
  if (n) *n = have;
  return l;
}
// Only the devices that were opened outlive the list (ibv_get_device_list(3)).
void ibv_free_device_list(struct rv_device **l) {
  static struct rv_device freed;
  if (*l == &freed) return rule_broken(__func__, "no such list");
  for (struct device **d = (struct device **)l; *d; d++)
    if (!(*d)->opened) **d = (struct device){.gone = 1};
  *l = &freed;
}

struct rv_context *ibv_open_device(struct rv_device *d) {
  EXISTS(device, d, NULL);
  fake_open_fault();
  char node[400];
  snprintf(node, sizeof node, "/dev/infiniband/%s", d->dev_name);
  if (access(node, R_OK | W_OK)) return 0;
  struct context *c = calloc(1, sizeof *c);
  ((struct device *)d)->opened = 1;
  c->c.device = d, c->c.cmd_fd = -1, c->c.num_comp_vectors = 1;
  c->c.async_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
  pthread_mutex_init(&c->c.mutex, 0);
  c->c.ops.poll_cq = ibv_poll_cq, c->c.ops.req_notify_cq = ibv_req_notify_cq, c->c.ops.post_send = ibv_post_send, c->c.ops.post_recv = ibv_post_recv;
  struct port p;
  while (!fake_port("", d->name, c->ports + 1, &p)) {
    c->was = realloc(c->was, (c->ports + 1) * sizeof p);
    c->was[c->ports++] = p;
  }
  return &c->c;
}

static __thread int unacknowledged; // asynchronous events
#define ALL_ACKNOWLEDGED RULE(!unacknowledged, -1, "an asynchronous event was not acknowledged") // ibv_get_async_event(3)

int ibv_close_device(struct rv_context *x) {
  struct context *c = (struct context *)x;
  EXISTS(context, x, -1);
  RULE(!c->children, -1, "the context still has resources"); // ibv_open_device(3)
  ALL_ACKNOWLEDGED;
  if (x->async_fd >= 0) close(x->async_fd);
  free(c->was);
  c->gone = 1;
  return 0;
}
// The exported function fills only the old struct (libibverbs/verbs.c, _compat_ibv_port_attr).
int ibv_query_port(struct rv_context *c, uint8_t num, struct rv_port_attr *a) {
  EXISTS(context, c, EINVAL);
  struct port p;
  int r = fake_port("", c->device->name, num, &p);
  memcpy(a, &p.attr, offsetof(struct rv_port_attr, port_cap_flags2));
  return r;
}
// The other attributes are those of a ConnectX-7.
int ibv_query_device(struct rv_context *c, struct rv_device_attr *a) {
  EXISTS(context, c, EINVAL);
  char s[64];
  *a = (struct rv_device_attr){.max_mr_size = ~0ull, .page_size_cap = ~0xfffull, .vendor_id = 0x15b3, .max_qp = 131072, .max_qp_wr = 32768, .max_sge = 30, .max_sge_rd = 30, .max_cq = 1 << 24, .max_cqe = 4194303, .max_mr = 1 << 24, .max_pd = 1 << 23, .max_qp_rd_atom = 16};
  snprintf(a->fw_ver, sizeof a->fw_ver, "%s", text(c->device->ibdev_path, "fw_ver", s, sizeof s));
  uint8_t *guid = (uint8_t *)&a->sys_image_guid; // in network order
  sscanf(text(c->device->ibdev_path, "sys_image_guid", s, sizeof s), "%2hhx%2hhx:%2hhx%2hhx:%2hhx%2hhx:%2hhx%2hhx", guid, guid + 1,
         guid + 2, guid + 3, guid + 4, guid + 5, guid + 6, guid + 7);
  a->node_guid = a->sys_image_guid;
  enum { PHYS_PORT_CNT = 227 }; // offset in struct ibv_device_attr
  ((uint8_t *)a)[PHYS_PORT_CNT] = ((struct context *)c)->ports;
  return 0;
}
struct rv_pd *ibv_alloc_pd(struct rv_context *c) {
  EXISTS(context, c, NULL);
  struct pd *p = calloc(1, sizeof *p);
  p->p = (struct rv_pd){c, fake_id()};
  ((struct context *)c)->children++;
  return &p->p;
}
int ibv_dealloc_pd(struct rv_pd *x) {
  struct pd *p = (struct pd *)x;
  EXISTS(pd, x, EINVAL);
  RULE(!p->children, EBUSY, "it still has regions or queue pairs"); // ibv_alloc_pd(3)
  ((struct context *)x->context)->children--;
  p->gone = 1;
  return 0;
}

// Events are derived from changes in the ports' files since the last call.
int ibv_get_async_event(struct rv_context *x, struct rv_async_event *e) {
  struct context *c = (struct context *)x;
  EXISTS(context, x, -1);
  while (fake_is_nccl(__builtin_return_address(0))) pause(); // a thread of NCCL blocks here
  RULE(fcntl(x->async_fd, F_GETFL) & O_NONBLOCK, -1, "the call would block until there is an event"); // ibv_get_async_event(3)
  ALL_ACKNOWLEDGED;
  for (int i = 0; i < c->ports; i++) {
    struct port now, *was = &c->was[i];
    int type = 0;
    if (fake_port("", x->device->name, i + 1, &now)) continue;
    if (now.attr.state != was->attr.state) type = now.attr.state == PORT_ACTIVE ? 9 : was->attr.state == PORT_ACTIVE ? 10 : 0, was->attr.state = now.attr.state;
    else if (now.attr.lid != was->attr.lid) type = 11, was->attr.lid = now.attr.lid;
    else if (memcmp(now.pkey, was->pkey, sizeof now.pkey)) type = 12, memcpy(was->pkey, now.pkey, sizeof now.pkey);
    else if (memcmp(now.gid, was->gid, sizeof now.gid)) type = 18, memcpy(was->gid, now.gid, sizeof now.gid);
    if (type) return unacknowledged++, e->element.port_num = i + 1, e->event_type = type, 0;
  }
  errno = EAGAIN;
  return -1;
}
void ibv_ack_async_event(struct rv_async_event *e) {
  if (!e || unacknowledged-- < 1) rule_broken(__func__, "there is no event to acknowledge");
}
