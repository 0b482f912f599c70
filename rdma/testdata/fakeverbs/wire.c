// Execution of work requests.
#include "fake.h"
#include <sched.h>
#include <stdio.h>
#include <sys/uio.h>

static uint64_t now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * 1000000000ull + t.tv_nsec;
}

void fake_forget(struct qp *q) {
  if (q->peer) fake_unmap(q->peer, q->peer_bytes);
  if (q->peer_cq) fake_unmap(q->peer_cq, q->peer_cq_bytes);
  if (q->peer_keys) fake_unmap(q->peer_keys, sizeof *q->peer_keys);
  q->peer = 0, q->peer_cq = 0, q->peer_keys = 0;
}

static int is_late(const struct qp *q) { return q->wire->port.late && !fake_model; }

static int same(const union rv_gid *a, const union rv_gid *b) { return !memcmp(a, b, 16); }

// Packets arrive only if the path leads to the peer's port and the port matches the sender's attributes.
static int leads(struct qp *q, struct wire *p) {
  const struct rv_qp_attr *a = &q->attr;
  const struct port *mine = &q->wire->port, *its = &p->port;
  uint16_t k = mine->pkey[a->pkey_index], l = 0;
  int found = 0;
  for (int i = 0; i < its->pkeys; i++) // the partition is the same, and one end is a full member
    if ((l = its->pkey[i]) && !((k ^ l) & 0x7fff) && (k | l) & 0x8000) found = 1;
  if (!found || mine->attr.link_layer != its->attr.link_layer || p->dest != q->q.qp_num || p->rq_psn != q->wire->sq_psn) return 0;
  // A LID is valid in one subnet. A router needs the global route, and is found by the FLID in the peer's GID if that has
  // one (NCCL, ncclIbRtrQp in src/transport/net_ib/connect.cc).
  const uint8_t *from = (const uint8_t *)mine->gid, *to = (const uint8_t *)its->gid, *dgid = (const uint8_t *)&a->ah_attr.grh.dgid;
  int routed = its->attr.link_layer == LAYER_IB && memcmp(from + 6, to + 6, 2), flid = routed ? dgid[4] << 8 | dgid[5] : 0;
  if (its->attr.link_layer == LAYER_IB && a->ah_attr.dlid != (flid ? flid : its->attr.lid)) return 0;
  if (!a->ah_attr.is_global) return !routed;
  for (int i = 0; i < its->gids; i++)
    if (same(&its->gid[i], &a->ah_attr.grh.dgid) && (its->attr.link_layer == LAYER_IB || its->type[i] == mine->type[a->ah_attr.grh.sgid_index])) return 1;
  return 0;
}

static void *map_ring(uint32_t id, size_t *bytes) {
  struct ring *r = fake_map("c", id, sizeof *r, 0);
  if (!r) return 0;
  *bytes = sizeof *r + r->size * sizeof r->e[0];
  fake_unmap(r, sizeof *r);
  return fake_map("c", id, *bytes, 0);
}

// Finds the peer. Returns 0 if it does not respond.
static int find(struct qp *q) {
  if (!q->peer) {
    struct wire *w = fake_map("q", q->attr.dest_qp_num, sizeof *w, 0);
    if (!w) return 0;
    int ready = w->magic == WIRE && w->state >= RV_QPS_RTR && w->state <= RV_QPS_RTS && leads(q, w);
    q->peer_bytes = sizeof *w + w->size * sizeof w->r[0];
    fake_unmap(w, sizeof *w);
    if (!ready || !(q->peer = fake_map("q", q->attr.dest_qp_num, q->peer_bytes, 0))) return 0;
    if (!(q->peer_cq = map_ring(q->peer->cq, &q->peer_cq_bytes)) || !(q->peer_keys = fake_map("k", q->peer->keys, sizeof *q->peer_keys, 0))) return fake_forget(q), 0;
  }
  // Ports are checked ten times per second; a peer in another mount namespace has other files.
  uint64_t t = now();
  if (t - q->looked > 100000000) {
    char path[300], s[64];
    q->looked = t, q->cut = 0;
    snprintf(path, sizeof path, "/sys/class/infiniband/%s/ports/%d/state", q->wire->device, q->wire->port_num);
    if (fake_read(path, s, sizeof s) > 0 && atoi(s) != PORT_ACTIVE) q->cut = 1;
    snprintf(path, sizeof path, "/proc/%d/root/sys/class/infiniband/%s/ports/%d/state", q->peer->pid, q->peer->device, q->peer->port_num);
    if (fake_read(path, s, sizeof s) > 0 && atoi(s) != PORT_ACTIVE) q->cut = 1;
  }
  return !q->cut && q->peer->magic == WIRE && q->peer->state >= RV_QPS_RTR && q->peer->state <= RV_QPS_RTS;
}

#ifndef GBPS
#define GBPS 0 // GB/s of a port unless FAKEVERBS_GBPS is set; 0: as fast as the machine copies
#endif

// Waits until the port would have carried n bytes, so that the wire sets the pace and not the load on the
// CPUs. The thread catches up on time in which it did not run, up to 20 ms. It yields while it waits, because
// the workers of all fake machines may be pinned to the same CPU.
static void carry(struct qp *q, const struct send *s, uint64_t since, uint64_t n) {
  static double gbps = -1;
  if (gbps < 0) gbps = getenv("FAKEVERBS_GBPS") ? atof(getenv("FAKEVERBS_GBPS")) : GBPS;
  if (gbps == 0 || fake_model) return;
  int was_idle = s->upto == q->retired + 1;
  uint64_t most = q->wire->port.steady && was_idle ? 200000 : 20000000; // ns to catch up on
  if (q->carried + most < since) q->carried = since;
  double rate = q->wire->port.steady ? gbps / 8 : gbps; // so that copying leaves the CPUs free
  for (q->carried += n / rate; now() < q->carried;) sched_yield();
}

// Adds 1 to a port's symbol errors. The file is replaced, so that a reader never sees it empty.
static void count_error(const struct wire *w) {
  static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
  char path[300], next[310], s[64] = "0";
  snprintf(path, sizeof path, "/sys/class/infiniband/%s/ports/%d/counters/symbol_error", w->device, w->port_num);
  snprintf(next, sizeof next, "/sys/class/infiniband/%s/ports/%d/next", w->device, w->port_num);
  pthread_mutex_lock(&lock);
  fake_read(path, s, sizeof s);
  FILE *f = fopen(next, "w");
  if (!f || fprintf(f, "%d\n", atoi(s) + 1) < 0 || fclose(f) || rename(next, path)) perror(path), abort();
  pthread_mutex_unlock(&lock);
}

// Copies between the processes and returns a completion status.
static int copy(struct qp *q, const void *mine, uint64_t its, uint64_t n, int read) {
  struct iovec a = {(void *)mine, n}, b = {(void *)its, n};
  while (b.iov_len) {
    ssize_t k = read ? process_vm_readv(q->peer->pid, &a, 1, &b, 1, 0) : process_vm_writev(q->peer->pid, &a, 1, &b, 1, 0);
    if (k <= 0 && (errno == EPERM || errno == ENOSYS)) perror("fakeverbs: process_vm_writev"), abort();
    if (k <= 0) return errno == ESRCH ? NO_ANSWER : REMOTE_ACCESS;
    a.iov_base = (char *)a.iov_base + k, b.iov_base = (char *)b.iov_base + k, a.iov_len -= k, b.iov_len -= k;
  }
  return OK;
}
static int alive(struct qp *q) {
  uint64_t pulse = 0;
  return copy(q, &pulse, q->peer->pulse, sizeof pulse, 1) == OK && pulse == q->peer->self;
}

// A rejected request moves the peer's queue pair to the error state.
static int refuse(struct qp *q, int status) {
  if (status != REMOTE_ACCESS && status != REMOTE_INVALID) return status;
  fake_lock(&q->peer->lock);
  q->peer->state = RV_QPS_ERR, q->peer->event = status == REMOTE_ACCESS ? 3 : 2;
  pthread_mutex_unlock(&q->peer->lock);
  return status;
}

// The peer's key does not cover a request (ibv_reg_mr(3)). That is not a fault if the peer has just closed the connection.
static int no_access(const struct wire *peer, const char *function) {
  if (__atomic_load_n(&peer->magic, __ATOMIC_ACQUIRE) != WIRE) return NO_ANSWER;
  rule_broken(function, "the peer's memory is not registered for that access with that key");
  return REMOTE_ACCESS;
}

enum { SHORT_MESSAGE = 4096 }; // bytes: barrier tokens and control messages fit

// For tests: this process's RDMA reads of GPU memory, and the bytes that it has written to ports with a higher and a lower LID.
_Atomic long fake_gpu_reads, fake_bytes_up, fake_bytes_down;

int fake_answer(struct qp *q, struct send *s) {
  struct rv_send_wr *w = &s->w;
  int op = w->opcode, takes = op == RV_WR_SEND || op == RV_WR_SEND_IMM || op == RV_WR_WRITE_IMM, fresh = !q->peer;
  uint64_t n = w->num_sge ? s->s.length : 0, from = (uint64_t)s->data, to = 0;
  struct key *mine = 0, *its = 0;
  if (!find(q)) return NO_ANSWER;
  if ((fresh || !n) && !alive(q)) return NO_ANSWER;
  struct wire *p = q->peer;
  if (n && !(w->send_flags & RV_F_INLINE) && !(mine = fake_hold(fake_keys, s->s.lkey, q->q.pd->handle, s->s.addr, n, op == RV_WR_READ ? RV_A_LOCAL_WRITE : 0, &from)))
    return rule_broken("ibv_post_send", "the buffer is not registered with that key until the request is executed"), LOCAL_PROTECTION; // ibv_post_send(3)
  int status = OK;
  struct recv r = {0};
  if (takes) { // a receive posted by the peer
    fake_lock(&p->lock);
    if (p->head == p->tail) status = NOT_READY;
    else r = p->r[p->head], p->head = (p->head + 1) % p->size;
    pthread_mutex_unlock(&p->lock);
  }
  if (!status && n && p->mtu != q->attr.path_mtu && n > 128u << (p->mtu < q->attr.path_mtu ? p->mtu : q->attr.path_mtu)) status = REMOTE_INVALID; // MTU mismatch
  else if (!status && n && (op == RV_WR_SEND || op == RV_WR_SEND_IMM)) {
    if (n > r.len) {
      fake_complete(q->peer_cq, (struct entry){{.wr_id = r.id, .status = LENGTH_ERROR, .qp_num = p->qpn}, 0, 0, 0});
      status = REMOTE_INVALID;
    } else if (!(its = fake_hold(q->peer_keys, r.key, p->pd, r.addr, n, RV_A_LOCAL_WRITE, &to))) status = no_access(p, "ibv_post_recv");
    else if (p->scatters && n <= 64 && to != r.addr)
      rule_broken("ibv_poll_cq", "the CPU would copy a short message to GPU memory"), status = REMOTE_INVALID;
  } else if (!status && n) {
    int need = op == RV_WR_READ ? RV_A_REMOTE_READ : RV_A_REMOTE_WRITE;
    if (!(p->access & need) || !(its = fake_hold(q->peer_keys, w->wr.rdma.rkey ^ REMOTE_KEY, p->pd, w->wr.rdma.remote_addr, n, need, &to))) status = no_access(p, "ibv_post_send");
  }
  if (!status && n) status = fake_fault(mine && from != s->s.addr, op != RV_WR_SEND && op != RV_WR_SEND_IMM && to != w->wr.rdma.remote_addr, p->pid != q->wire->pid, &n);
  if (!status && TIMED) {
    struct model_end here = {q->wire->pid, q->wire->device, s->s.addr};
    struct model_end there = {p->pid, p->device, op == RV_WR_SEND || op == RV_WR_SEND_IMM ? r.addr : w->wr.rdma.remote_addr};
    q->ticket = op == RV_WR_READ ? fake_model->write(q->ticket, there, here, n) : fake_model->write(q->ticket, here, there, n);
  }
  if (!status && n && (!fake_model || n <= SHORT_MESSAGE)) {
    uint64_t began = now();
    while (now() - began < q->wire->port.delay_us * 1000ull) usleep(50);
    if (q->wire->port.noisy) count_error(q->wire);
    if (is_late(q) && op != RV_WR_READ && its->access & RV_A_RELAXED) // bytes arrive in any order (ibv_reg_mr(3))
      copy(q, (char *)from + n - 1, to + n - 1, 1, 0), sched_yield();
    status = copy(q, (void *)from, to, n, op == RV_WR_READ);
    carry(q, s, began, n);
  }
  if (!status && op == RV_WR_READ && to != w->wr.rdma.remote_addr) fake_gpu_reads++;
  if (!status && op == RV_WR_WRITE && p->port.attr.lid > q->wire->port.attr.lid) fake_bytes_up += n;
  if (!status && op == RV_WR_WRITE && p->port.attr.lid < q->wire->port.attr.lid) fake_bytes_down += n;
  if (mine) fake_drop(mine);
  if (its) fake_drop(its);
  if (!status && takes) {
    int imm = op != RV_WR_SEND;
    fake_complete(q->peer_cq, (struct entry){{.wr_id = r.id, .opcode = op == RV_WR_WRITE_IMM ? RV_WC_RECV_IMM : RV_WC_RECV, .byte_len = n, .imm_data = imm ? w->imm_data : 0, .qp_num = p->qpn, .src_qp = q->q.qp_num, .wc_flags = imm ? 2 : 0}, 0, 0, q->ticket});
  }
  return refuse(q, status);
}

static void done(struct qp *q, struct send *s, int status) {
  static const int code[] = {1, 1, 0, 0, 2}; // enum ibv_wc_opcode by enum ibv_wr_opcode
  if (!status && !q->all && !(s->w.send_flags & RV_F_SIGNALED)) return;
  fake_complete(((struct cq *)q->q.send_cq)->ring, (struct entry){{.wr_id = s->w.wr_id, .status = status, .opcode = code[s->w.opcode], .vendor_err = status ? 0x81 : 0, .byte_len = s->w.num_sge ? s->s.length : 0, .qp_num = q->q.qp_num}, (uint64_t)q, s->upto, q->ticket});
}

static void flush(struct qp *q) { // with q->lock held
  struct wire *w = q->wire;
  fake_lock(&w->lock);
  q->q.state = w->state = RV_QPS_ERR;
  uint32_t from = w->head, to = w->tail;
  w->head = w->tail;
  pthread_mutex_unlock(&w->lock);
  for (; from != to; from = (from + 1) % w->size) fake_complete(((struct cq *)q->q.recv_cq)->ring, (struct entry){{.wr_id = w->r[from].id, .status = FLUSHED, .opcode = RV_WC_RECV, .qp_num = q->q.qp_num}, 0, 0, 0});
  if (q->wait) ((struct cq *)q->q.send_cq)->stuck--;
  for (struct send *s; (s = q->wait); free(s)) done(q, s, FLUSHED), q->wait = s->next;
  q->tail = &q->wait;
}
void fake_fail(struct qp *q) {
  pthread_mutex_lock(&q->lock);
  flush(q);
  pthread_mutex_unlock(&q->lock);
}

// Returns how long a device retries before it gives up. A timeout of 0 means forever.
static uint64_t patience(struct qp *q) { return q->attr.timeout ? (4096ull << q->attr.timeout) * (q->attr.retry_cnt + 1) : ~0ull; }

// Attempts a send. Returns 0 if it must wait, and 2 if the queue pair has failed.
static int settle(struct qp *q, struct send *s) {
  int status = fake_answer(q, s);
  if (status == NOT_READY) {
    q->since = 0;
    if (q->attr.rnr_retry == 7) return 0;
    status = RNR_EXCEEDED;
  }
  if (status == NO_ANSWER) {
    if (!q->since) q->since = now();
    if (now() - q->since < patience(q)) return 0;
    status = RETRY_EXCEEDED;
  }
  q->since = 0;
  done(q, s, status);
  return status ? 2 : 1;
}

// Executes a queue pair's waiting sends, at most the given number.
static void advance(struct qp *q, unsigned most) {
  pthread_mutex_lock(&q->lock);
  int how = 1;
  for (struct send *s; most-- && how == 1 && (s = q->wait) && (how = settle(q, s)); free(s))
    if (!(q->wait = s->next)) q->tail = &q->wait, ((struct cq *)q->q.send_cq)->stuck--;
  if (how == 2) flush(q);
  pthread_mutex_unlock(&q->lock);
}

// A buffer is the device's until its completion is polled (ibv_post_send(3)), and only one queue pair's requests are
// in order. So a late port executes a few requests at each poll. Its thread does the rest, for programs that do not poll.
static struct { pthread_mutex_t lock; struct qp *first; int running; } late = {.lock = PTHREAD_MUTEX_INITIALIZER};
static void *late_device(void *none) {
  for (;; usleep(2000)) {
    pthread_mutex_lock(&late.lock);
    for (struct qp *q = late.first; q; q = q->next_late) advance(q, ~0u);
    pthread_mutex_unlock(&late.lock);
  }
  return none;
}
void fake_late(struct qp *q, int on) {
  if (!is_late(q)) return;
  pthread_t thread;
  pthread_mutex_lock(&late.lock);
  if (!late.running++ && pthread_create(&thread, 0, late_device, 0)) abort();
  struct qp **link = &late.first;
  while (*link && *link != q) link = &(*link)->next_late;
  *link = on ? q : q->next_late;
  pthread_mutex_unlock(&late.lock);
}

// Returns the rule of ibv_post_send(3) that a request breaks, or NULL.
static const char *check_send(const struct qp *q, const struct rv_send_wr *w) {
  uint32_t n = w->num_sge ? w->sg_list->length : 0;
  if (q->q.state < RV_QPS_RTS) return "the queue pair is not ready to send";
  if (w->opcode > RV_WR_READ || w->num_sge > 1) return "unknown opcode, or more than max_send_sge buffers";
  if (w->send_flags & RV_F_INLINE && (w->opcode == RV_WR_READ || n > q->cap.max_inline_data)) return "it cannot be inline";
  if (n > q->wire->port.attr.max_msg_sz) return "it is longer than max_msg_sz";
  if (w->opcode == RV_WR_READ && !q->attr.max_rd_atomic) return "max_rd_atomic allows no read";
  return NULL;
}

// An entry of either queue is free once its completion, or a later one, is polled (providers/mlx5/cq.c).
int ibv_post_send(struct rv_qp *x, struct rv_send_wr *w, struct rv_send_wr **bad) {
  EXISTS(qp, x, EINVAL);
  struct qp *q = (struct qp *)x;
  int r = 0;
  for (struct rv_send_wr *each = w; each && TIMED; each = each->next) fake_model->call(MODEL_POST);
  pthread_mutex_lock(&q->lock);
  for (; w; w = w->next) {
    int in = w->send_flags & RV_F_INLINE;
    const char *broken = check_send(q, w);
    if (broken) rule_broken(__func__, broken), r = EINVAL;
    else if (q->posted - q->retired >= q->cap.max_send_wr) rule_broken(__func__, "the send queue is full"), r = ENOMEM;
    if (r) {
      *bad = w;
      break;
    }
    fake_log_send(q, w);
    struct send s = {.w = *w, .upto = ++q->posted};
    if (w->num_sge) s.s = *w->sg_list;
    if (in && w->num_sge) memcpy(s.data, (void *)s.s.addr, s.s.length);
    if (x->state == RV_QPS_ERR) {
      done(q, &s, FLUSHED);
      continue;
    }
    int how = q->wait || is_late(q) ? 0 : settle(q, &s);
    if (how == 2) flush(q);
    if (how) continue;
    struct send *keep = malloc(sizeof s);
    *keep = s, keep->next = 0;
    if (!q->wait) ((struct cq *)x->send_cq)->stuck++;
    *q->tail = keep, q->tail = &keep->next;
  }
  pthread_mutex_unlock(&q->lock);
  return r;
}
int ibv_post_recv(struct rv_qp *x, struct rv_recv_wr *w, struct rv_recv_wr **bad) {
  EXISTS(qp, x, EINVAL);
  struct qp *q = (struct qp *)x;
  struct wire *p = q->wire;
  for (; (*bad = w); w = w->next) {
    RULE(x->state >= RV_QPS_INIT && w->num_sge <= 1, EINVAL, "the queue pair is in RESET, or there are more than max_recv_sge buffers");
    RULE(q->receives < q->cap.max_recv_wr, ENOMEM, "the receive queue is full");
    q->receives++;
    fake_lock(&p->lock);
    int gone = p->state == RV_QPS_ERR;
    struct rv_sge s = w->num_sge ? *w->sg_list : (struct rv_sge){0};
    if (!gone) p->r[p->tail] = (struct recv){w->wr_id, s.addr, s.length, s.lkey}, p->tail = (p->tail + 1) % p->size;
    pthread_mutex_unlock(&p->lock);
    if (gone) fake_complete(((struct cq *)x->recv_cq)->ring, (struct entry){{.wr_id = w->wr_id, .status = FLUSHED, .opcode = RV_WC_RECV, .qp_num = x->qp_num}, 0, 0, 0});
  }
  return 0;
}

// order_by_model moves the completions that are due in the timing model to the front, and returns their
// number. A receive is due one wire latency after its message, a send two. r->lock is held.
static int order_by_model(struct ring *r) {
  uint32_t due = 0;
  for (uint32_t i = 0; (r->head + i) % r->size != r->tail; i++) {
    struct entry e = r->e[(r->head + i) % r->size];
    if (!fake_model->done(e.ticket, e.qp ? 2 : 1)) continue;
    for (uint32_t j = i; j > due; j--) r->e[(r->head + j) % r->size] = r->e[(r->head + j - 1) % r->size];
    r->e[(r->head + due++) % r->size] = e;
  }
  return due;
}

// Only these fields of a failed completion are valid (ibv_poll_cq(3)).
static struct rv_wc valid_part(const struct rv_wc *w) {
  struct rv_wc part = *w;
  if (w->status) memset(&part, 0xdb, sizeof part);
  part.wr_id = w->wr_id, part.status = w->status, part.qp_num = w->qp_num, part.vendor_err = w->vendor_err;
  return part;
}

int ibv_poll_cq(struct rv_cq *x, int n, struct rv_wc *to) {
  EXISTS(cq, x, -1);
  static __thread unsigned seed;
  struct cq *c = (struct cq *)x;
  struct ring *r = c->ring;
  int have = 0;
  if (TIMED) fake_model->poll();
  for (struct qp *q = c->stuck ? c->first : 0; q; q = q->next) advance(q, is_late(q) ? rand_r(&seed) % 4 == 0 : ~0u);
  if (__atomic_load_n(&r->head, __ATOMIC_RELAXED) == __atomic_load_n(&r->tail, __ATOMIC_ACQUIRE)) return 0;
  fake_lock(&r->lock);
  for (int due = TIMED ? order_by_model(r) : (int)r->size; due-- && have < n && r->head != r->tail; r->head = (r->head + 1) % r->size) {
    struct entry *e = &r->e[r->head];
    if (!e->wc.qp_num) continue;
    if (e->qp) ((struct qp *)e->qp)->retired = e->upto;
    for (struct qp *q = e->qp ? 0 : c->first; q; q = q->next) q->receives -= q->q.qp_num == e->wc.qp_num;
    to[have++] = valid_part(&e->wc);
  }
  pthread_mutex_unlock(&r->lock);
  RULE(!r->overran, -1, "the completion queue has overrun"); // ibv_poll_cq(3)
  return have;
}
