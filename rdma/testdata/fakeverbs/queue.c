// Completion queues, their channels, and the states of queue pairs.
#include "fake.h"
#include <fcntl.h>
#include <sys/stat.h>

// A channel is a named pipe, so that the peer's process can write to it.
struct rv_comp_channel *ibv_create_comp_channel(struct rv_context *c) {
  EXISTS(context, c, NULL);
  char path[4096];
  uint32_t id = fake_id();
  fake_path(path, sizeof path, "e", id);
  if (mkfifo(path, 0666)) return 0;
  struct channel *ch = calloc(1, sizeof *ch);
  ch->id = id, ch->c.context = c, ch->c.fd = open(path, O_RDWR | O_CLOEXEC); // read-write, so that it never reports EOF
  ((struct context *)c)->children++;
  return &ch->c;
}
int ibv_destroy_comp_channel(struct rv_comp_channel *c) {
  struct channel *ch = (struct channel *)c;
  EXISTS(channel, c, EINVAL);
  RULE(!c->refcnt, EBUSY, "it still has a completion queue"); // ibv_create_comp_channel(3)
  fake_remove("e", ch->id);
  close(c->fd);
  ((struct context *)c->context)->children--;
  ch->gone = 1;
  return 0;
}
// Queues get exactly the size that is asked for, which is the least that ibv_create_cq(3) and ibv_create_qp(3) allow.
struct rv_cq *ibv_create_cq(struct rv_context *c, int n, void *ud, struct rv_comp_channel *ch, int vector) {
  EXISTS(context, c, NULL);
  if (ch) EXISTS(channel, ch, NULL);
  RULE(n >= 1 && n <= 4194303, (errno = EINVAL, NULL), "the size is not from 1 to max_cqe");
  RULE(vector >= 0 && vector < c->num_comp_vectors, (errno = EINVAL, NULL), "no such completion vector");
  struct cq *q = calloc(1, sizeof *q);
  q->q.context = c, q->q.channel = ch, q->q.cq_context = ud, q->q.cqe = n;
  q->id = fake_id(), q->bytes = sizeof *q->ring + (n + 1) * sizeof q->ring->e[0];
  if (!(q->ring = fake_map("c", q->id, q->bytes, 1))) return free(q), errno = ENOMEM, (struct rv_cq *)0;
  fake_new(&q->ring->lock);
  q->ring->self = (uint64_t)q, q->ring->channel = ch ? ((struct channel *)ch)->id : 0, q->ring->size = n + 1;
  if (ch) ch->refcnt++;
  ((struct context *)c)->children++;
  return &q->q;
}
int ibv_destroy_cq(struct rv_cq *x) {
  struct cq *q = (struct cq *)x;
  EXISTS(cq, x, EINVAL);
  RULE(!q->first, EBUSY, "it still has a queue pair"); // ibv_create_cq(3)
  RULE(q->events == x->comp_events_completed, EBUSY, "it would wait for ever for an event to be acknowledged"); // ibv_get_cq_event(3)
  fake_remove("c", q->id);
  fake_unmap(q->ring, q->bytes);
  if (x->channel) x->channel->refcnt--;
  ((struct context *)x->context)->children--;
  q->gone = 1;
  return 0;
}
// One event follows, and only for a completion that is added later (ibv_req_notify_cq(3)).
int ibv_req_notify_cq(struct rv_cq *x, int solicited) {
  EXISTS(cq, x, EINVAL);
  struct ring *r = ((struct cq *)x)->ring;
  RULE(!solicited, EINVAL, "the fake has no solicited events");
  fake_lock(&r->lock);
  r->armed = 1;
  pthread_mutex_unlock(&r->lock);
  return 0;
}
int ibv_get_cq_event(struct rv_comp_channel *c, struct rv_cq **q, void **ud) {
  EXISTS(channel, c, -1);
  uint64_t self;
  if (read(c->fd, &self, sizeof self) != sizeof self) return -1;
  *q = (struct rv_cq *)self, *ud = (*q)->cq_context;
  ((struct cq *)self)->events++;
  return 0;
}
void ibv_ack_cq_events(struct rv_cq *q, unsigned n) {
  if ((q->comp_events_completed += n) > ((struct cq *)q)->events) rule_broken(__func__, "more events than were got"); // ibv_get_cq_event(3)
}

void fake_complete(struct ring *r, struct entry e) {
  fake_lock(&r->lock);
  uint32_t next = (r->tail + 1) % r->size;
  int wake = r->armed && r->channel;
  if (next == r->head) r->overran = 1;
  else r->e[r->tail] = e, r->tail = next;
  r->armed = 0;
  uint64_t self = r->self;
  pthread_mutex_unlock(&r->lock);
  if (!wake) return;
  char path[4096];
  fake_path(path, sizeof path, "e", r->channel);
  int fd = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
  if (fd >= 0 && write(fd, &self, sizeof self) < 0) {} // a full pipe is readable already
  if (fd >= 0) close(fd);
}

// The number of a destroyed queue pair is free at once (Linux, rxe_pool.c). The next one of the process gets it.
static _Atomic uint32_t free_number;

struct rv_qp *ibv_create_qp(struct rv_pd *p, struct rv_qp_init_attr *a) {
  EXISTS(pd, p, NULL);
  EXISTS(cq, a->send_cq, NULL);
  RULE(a->send_cq->context == p->context, (errno = EINVAL, NULL), "the completion queue is one of another context"); // uverbs_cmd.c, create_qp
  RULE(a->recv_cq == a->send_cq && !a->srq, (errno = EINVAL, NULL), "the fake has one completion queue for both directions, and no SRQ");
  int rc = a->qp_type == RV_QPT_RC && p->context->device->transport_type == 0;
  if (!rc) return errno = EOPNOTSUPP, (struct rv_qp *)0; // as Amazon's EFA (rdma-core, providers/efa/verbs.c)
  struct context *device = (struct context *)p->context;
  if (device->ports && device->was[0].raw_only) return errno = EOPNOTSUPP, (struct rv_qp *)0; // only raw Ethernet queue pairs (Linux commit 42caf9cb5937)
  struct rv_qp_cap *c = &a->cap;
  if (c->max_send_wr > 32768 || c->max_recv_wr > 32768 || c->max_send_sge > 1 || c->max_recv_sge > 1 || c->max_inline_data > 256) return errno = EINVAL, (struct rv_qp *)0;
  struct qp *q = calloc(1, sizeof *q);
  uint32_t id = atomic_exchange(&free_number, 0) ?: fake_id();
  q->bytes = sizeof *q->wire + (c->max_recv_wr + 1) * sizeof q->wire->r[0];
  if (!(q->wire = fake_map("q", id, q->bytes, 1))) return free(q), errno = ENOMEM, (struct rv_qp *)0;
  q->q = (struct rv_qp){.context = p->context, .qp_context = a->qp_context, .pd = p, .send_cq = a->send_cq, .recv_cq = a->recv_cq, .handle = id, .qp_num = id, .qp_type = a->qp_type};
  q->cap = *c, q->all = a->sq_sig_all, q->tail = &q->wait;
  pthread_mutex_init(&q->lock, 0);
  if (!fake_pulse) fake_pulse = (uint64_t)getpid() << 32 | id;
  struct wire *w = q->wire;
  fake_new(&w->lock);
  w->self = fake_pulse, w->pulse = (uint64_t)&fake_pulse, w->qpn = id, w->cq = ((struct cq *)a->recv_cq)->id, w->pd = p->handle, w->pid = getpid(), w->keys = fake_table(), w->size = c->max_recv_wr + 1;
  w->scatters = strcmp(getenv("MLX5_SCATTER_TO_CQE") ?: "1", "0"); // rdma-core, providers/mlx5/verbs.c
  w->magic = WIRE;
  struct cq *cq = (struct cq *)a->send_cq;
  q->next = cq->first, cq->first = q;
  ((struct pd *)p)->children++;
  return &q->q;
}

// Removes a queue pair's entries from a ring, so that nothing refers to it any more.
static void clean(struct ring *r, struct qp *q) {
  fake_lock(&r->lock);
  for (uint32_t i = r->head; i != r->tail; i = (i + 1) % r->size)
    if (r->e[i].wc.qp_num == q->q.qp_num) r->e[i].wc.qp_num = 0;
  pthread_mutex_unlock(&r->lock);
}
// Requests that are not complete are dropped, and so are completions that were not polled (providers/mlx5/verbs.c).
int ibv_destroy_qp(struct rv_qp *x) {
  EXISTS(qp, x, EINVAL);
  struct qp *q = (struct qp *)x;
  struct cq *cq = (struct cq *)x->send_cq;
  fake_late(q, 0);
  fake_lock(&q->wire->lock);
  q->wire->magic = 0;
  pthread_mutex_unlock(&q->wire->lock);
  fake_remove("q", x->qp_num);
  clean(cq->ring, q);
  for (struct qp **p = &cq->first; *p; p = &(*p)->next)
    if (*p == q) {
      *p = q->next;
      break;
    }
  if (q->wait) cq->stuck--;
  for (struct send *s; (s = q->wait); free(s)) q->wait = s->next;
  fake_forget(q);
  fake_unmap(q->wire, q->bytes);
  ((struct pd *)x->pd)->children--;
  q->gone = 1, free_number = x->qp_num;
  return 0;
}

static int empty(const union rv_gid *g) { return !memcmp(g, &(union rv_gid){{0}}, 16); }

// Validates a path, as a device does before it enters RTR.
static int check_way(const struct port *p, const struct rv_qp_attr *a) {
  const struct rv_ah_attr *h = &a->ah_attr;
  if (a->path_mtu < 1 || a->path_mtu > p->attr.active_mtu) return EINVAL;
  if (!h->is_global) return p->attr.link_layer == LAYER_ETHERNET || p->attr.flags & GRH_REQUIRED || !h->dlid ? EINVAL : 0;
  if (h->grh.sgid_index >= p->gids || empty(&p->gid[h->grh.sgid_index]) || empty(&h->grh.dgid)) return EINVAL;
  return p->attr.link_layer == LAYER_IB && !h->dlid ? EINVAL : 0;
}

enum { INIT = RV_M_STATE | RV_M_PKEY | RV_M_PORT | RV_M_ACCESS, RTR = RV_M_STATE | RV_M_AV | RV_M_MTU | RV_M_DEST_QPN | RV_M_RQ_PSN | RV_M_DEST_RD | RV_M_MIN_RNR, RTS = RV_M_STATE | RV_M_SQ_PSN | RV_M_RD_ATOMIC | RV_M_RETRY | RV_M_RNR | RV_M_TIMEOUT };

// Returns the rule that a transition breaks, or NULL. The masks are those of ibv_modify_qp(3), without the optional
// attributes. A device may cut a value to the width of its field (Linux, mlx5_ifc.h, qpc and ads).
static const char *check_transition(int state, const struct rv_qp_attr *a, int mask) {
  const int masks[] = {[RV_QPS_INIT] = INIT, RTR, RTS};
  if (a->qp_state != state + 1 || a->qp_state > RV_QPS_RTS) return "the states follow each other as RESET, INIT, RTR, RTS";
  if (mask != masks[a->qp_state]) return "the mask is not that of the transition";
  if (mask == RTR && (a->dest_qp_num | a->rq_psn) >> 24) return "a queue pair number and a PSN have 24 bits";
  if (mask == RTR && (a->min_rnr_timer > 31 || a->ah_attr.sl > 15)) return "min_rnr_timer has 5 bits, and sl 4";
  if (mask == RTS && (a->sq_psn >> 24 || a->timeout > 31)) return "a PSN has 24 bits, and timeout 5";
  if (mask == RTS && (a->retry_cnt | a->rnr_retry) > 7) return "a retry count has 3 bits";
  if ((mask == RTR ? a->max_dest_rd_atomic : mask == RTS ? a->max_rd_atomic : 0) > 16) return "more reads than max_qp_rd_atom";
  return NULL;
}

int ibv_modify_qp(struct rv_qp *x, struct rv_qp_attr *a, int mask) {
  EXISTS(qp, x, EINVAL);
  struct qp *q = (struct qp *)x;
  struct wire *w = q->wire;
  int r = EINVAL;
  if (mask == RV_M_STATE && a->qp_state == RV_QPS_ERR) return fake_fail(q), 0;
  const char *broken = check_transition(x->state, a, mask);
  RULE(!broken, EINVAL, broken);
  pthread_mutex_lock(&q->lock);
  fake_lock(&w->lock);
  struct rv_qp_attr *now = &q->attr;
  if (mask == INIT) {
    r = fake_port("", x->context->device->name, a->port_num, &w->port);
    if (!r && a->pkey_index >= w->port.pkeys) r = EINVAL;
    if (!r) now->pkey_index = a->pkey_index, now->port_num = w->port_num = a->port_num, w->access = a->qp_access_flags, strcpy(w->device, x->context->device->name);
  } else if (mask == RTR) {
    r = fake_port("", x->context->device->name, now->port_num, &w->port); // its addresses may have changed
    if (!r) r = a->ah_attr.port_num == now->port_num ? check_way(&w->port, a) : EINVAL;
    if (!r && w->port.attr.link_layer == LAYER_ETHERNET && memcmp(&a->ah_attr.grh.dgid, &w->port.gid[a->ah_attr.grh.sgid_index], 16)) r = fake_resolve();
    if (!r) now->ah_attr = a->ah_attr, now->path_mtu = w->mtu = a->path_mtu, now->dest_qp_num = w->dest = a->dest_qp_num, now->rq_psn = w->rq_psn = a->rq_psn & 0xffffff, now->max_dest_rd_atomic = a->max_dest_rd_atomic, now->min_rnr_timer = a->min_rnr_timer, w->row = a->ah_attr.grh.sgid_index;
  } else {
    now->sq_psn = w->sq_psn = a->sq_psn & 0xffffff, now->timeout = a->timeout, now->retry_cnt = a->retry_cnt, now->rnr_retry = a->rnr_retry, now->max_rd_atomic = a->max_rd_atomic, r = 0;
  }
  if (!r) x->state = w->state = now->qp_state = a->qp_state;
  pthread_mutex_unlock(&w->lock);
  pthread_mutex_unlock(&q->lock);
  if (!r && mask == RTS) fake_late(q, 1), fake_log_connection(q), fake_trace(x, __builtin_return_address(0));
  return r;
}
// Only the attributes of the mask are certain to be returned (ibv_query_qp(3)).
int ibv_query_qp(struct rv_qp *x, struct rv_qp_attr *a, int mask, struct rv_qp_init_attr *i) {
  EXISTS(qp, x, EINVAL);
  struct qp *q = (struct qp *)x;
  memset(a, 0xdb, sizeof *a);
#define IF_ASKED(bit, field) if (mask & (bit)) a->field = q->attr.field
  IF_ASKED(RV_M_PKEY, pkey_index);
  IF_ASKED(RV_M_AV, ah_attr);
  IF_ASKED(RV_M_MTU, path_mtu);
  IF_ASKED(RV_M_TIMEOUT, timeout);
  IF_ASKED(RV_M_RETRY, retry_cnt);
  IF_ASKED(RV_M_RNR, rnr_retry);
  IF_ASKED(RV_M_MIN_RNR, min_rnr_timer);
  IF_ASKED(RV_M_DEST_QPN, dest_qp_num);
  if (mask & RV_M_STATE) a->qp_state = x->state;
  *i = (struct rv_qp_init_attr){.qp_context = x->qp_context, .send_cq = x->send_cq, .recv_cq = x->recv_cq, .cap = q->cap, .qp_type = x->qp_type, .sq_sig_all = q->all};
  return 0;
}

// As on mlx5, an unconnected queue pair reports the options that the device supports, and
// a connected one those that were set and are also supported.
int ibv_query_ece(struct rv_qp *x, struct rv_ece *e) {
  EXISTS(qp, x, EINVAL);
  struct qp *q = (struct qp *)x;
  if (!q->wire->port.ece) return EOPNOTSUPP;
  *e = (struct rv_ece){0x15b3, x->state >= RV_QPS_RTR ? q->ece & q->wire->port.ece : q->wire->port.ece, 0};
  return 0;
}
int ibv_set_ece(struct rv_qp *x, struct rv_ece *e) {
  EXISTS(qp, x, EINVAL);
  struct qp *q = (struct qp *)x;
  if (!q->wire->port.ece) return EOPNOTSUPP;
  RULE(e->vendor_id == 0x15b3 && !e->comp_mask, EINVAL, "the options are another vendor's"); // providers/mlx5/verbs.c
  RULE(x->state == RV_QPS_INIT, EINVAL, "the options only affect later transitions");        // ibv_set_ece(3)
  q->ece = e->options;
  return 0;
}
