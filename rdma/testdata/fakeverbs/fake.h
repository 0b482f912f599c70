// A fake libibverbs.so.1 for tests that carries data between the
// processes of one machine. Like the real library it finds its devices in
// /sys/class/infiniband_verbs, /sys/class/infiniband and /dev/infiniband, so that a
// mount namespace with files of its own is another machine. It is as strict as a real
// device: a state transition that lacks an attribute, or a wrong GID index, key, range,
// P_Key, MTU or PSN, is rejected or gets no response. What only a faulty program does
// also fails the test (rules.h). Comments name rdma-core's manual pages and sources, or Linux's.
//
// Queue pairs, completion queues and the table of registered memory are files that
// all ends map, in the directory "fabric" next to the library. Processes that share it are
// on the same network. The sender does the device's work when it posts: it copies
// straight into the peer's memory (process_vm_writev(2)), which requires the same user or root.
//
// Extra files next to a port's "state", which no real machine has, set further attributes:
//   active_mtu    "4096", or what the interface allows on RoCE
//   ece           "0x5": options of enhanced connection establishment that the device has
//   grh_required  "1": addresses need a global route (IBV_QPF_GRH_REQUIRED)
//   late          "1": a request is executed some time after it is posted, and queue pairs overtake each other
//   delay_us      "4000": each request with data that the port executes takes at least this long
//   noisy         "1": each such request adds 1 to the port's counters/symbol_error
//   steady        "1": the port catches up on at most 0.2 ms of idle time. It keeps its rate in short tests, but only on idle CPUs
//
// With the timing model on the library path (model.h), only short messages are copied, and a
// completion appears when the model has carried its message.
#ifndef FAKEVERBS_H
#define FAKEVERBS_H
#define _GNU_SOURCE
#include "../../verbs.h"
#include "../../../worker/gpu/testdata/rules.h"
#include "../../../worker/nodetest/testdata/model/model.h"
#include <errno.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

enum { GIDS = 256, PKEYS = 128, KEYS = 1 << 16 };
enum { LAYER_IB = 1, LAYER_ETHERNET = 2, PORT_ACTIVE = 4, GRH_REQUIRED = 1 };
enum { OK, LENGTH_ERROR = 1, LOCAL_PROTECTION = 4, FLUSHED = 5, REMOTE_INVALID = 9, REMOTE_ACCESS = 10, RETRY_EXCEEDED = 12, RNR_EXCEEDED = 13, NO_ANSWER = 100, NOT_READY };

// A port as described by its files.
struct port {
  struct rv_port_attr attr;
  int gids, pkeys;       // entries up to the last valid one
  union rv_gid gid[GIDS]; // zeros: an empty entry
  uint8_t type[GIDS];    // 2: RoCE v2
  uint16_t pkey[PKEYS];
  uint32_t ece;
  int raw_only; // a representor, or RoCE is off
  int late, delay_us, noisy, steady;
};
int fake_resolve(void);                                            // 0, or a planted ETIMEDOUT
void fake_open_fault(void);
int fake_fault(int from_gpu, int to_gpu, int remote, uint64_t *n); // the status of a planted fault, or OK
int fake_read(const char *path, char *to, int n); // reads the first line; -1 if the file is missing
int fake_port(const char *root, const char *device, int num, struct port *p);

extern const struct model *fake_model; // NULL: none
#define TIMED (fake_model && fake_model->timed())

// A file that several processes map.
void *fake_map(const char *kind, uint32_t id, size_t size, int create);
void fake_unmap(void *at, size_t size);
void fake_remove(const char *kind, uint32_t id);
void fake_path(char *to, int n, const char *kind, uint32_t id);
int fake_is_nccl(void *caller);
void fake_trace(struct rv_qp *connected, void *caller); // appends to the fabric's file trace000000, if it exists
uint32_t fake_id(void); // unique within the fabric
void fake_new(pthread_mutex_t *m);
void fake_lock(pthread_mutex_t *m); // succeeds even if the holder has died

// The objects of a process are never freed, so that a use after their end is seen.
#define EXISTS(type, object, otherwise) RULE((object) && !((struct type *)(object))->gone, otherwise, "no such " #type)
struct device { struct rv_device d; int gone, opened; };
struct pd { struct rv_pd p; int gone; _Atomic int children; };
struct channel { struct rv_comp_channel c; int gone; uint32_t id; };

// Registered memory of a process. A region's two keys need not be equal (ibv_reg_mr(3)): they differ in this bit.
enum { REMOTE_KEY = 0x40 };
struct key { _Atomic uint32_t key, busy; uint32_t pd; int access; uint64_t addr, size, where; }; // where: its address in the process
struct keys { uint32_t last; struct key row[KEYS]; };
extern struct keys *fake_keys;
uint32_t fake_table(void); // returns its number; creates it if necessary
// Pins a range until fake_drop. Returns NULL if the key does not allow the access.
struct key *fake_hold(struct keys *k, uint32_t key, uint32_t pd, uint64_t addr, uint64_t n, int access, uint64_t *where);
void fake_drop(struct key *k);

// A completion queue.
struct entry { struct rv_wc wc; uint64_t qp, upto; ticket ticket; }; // qp: the owner's object, 0 if withdrawn; upto: the sends that it completes
struct ring { pthread_mutex_t lock; uint64_t self; uint32_t channel, size, head, tail; int armed, overran; struct entry e[]; };
struct cq { struct rv_cq q; int gone; uint32_t id, events; size_t bytes; struct ring *ring; _Atomic int stuck; struct qp *first; }; // stuck: queue pairs with waiting sends
void fake_complete(struct ring *r, struct entry e);

// The part of a queue pair that both ends of a connection can see.
struct recv { uint64_t id, addr; uint32_t len, key; };
struct wire {
  pthread_mutex_t lock;
  uint64_t self, pulse; // where the owner keeps fake_pulse
  uint32_t magic, qpn, dest, rq_psn, sq_psn, cq, keys, pd;
  int pid, state, mtu, access, event, row, port_num;
  int scatters; // short messages arrive within their completion
  char device[64];
  struct port port;
  uint32_t size, head, tail;
  struct recv r[];
};
enum { WIRE = 0x77697265 };
extern uint64_t fake_pulse;

struct send { struct rv_send_wr w; struct rv_sge s; uint8_t data[256]; uint64_t upto; struct send *next; };
struct qp {
  struct rv_qp q;
  int gone;
  struct wire *wire;
  size_t bytes;
  pthread_mutex_t lock;
  struct rv_qp_attr attr;
  struct rv_qp_cap cap;
  uint32_t ece;                  // options that were set
  int all;                       // all sends are signaled
  uint64_t posted, retired;      // sends
  uint32_t receives;             // posted, and not yet polled
  struct send *wait, **tail;     // not yet accepted by the peer
  uint64_t since, looked;        // since when the peer is unresponsive; last check of the ports
  int cut;                       // a port on the path is down
  struct wire *peer;
  size_t peer_bytes;
  struct ring *peer_cq;
  size_t peer_cq_bytes;
  struct keys *peer_keys;
  struct qp *next;               // of the completion queue
  struct qp *next_late;
  uint64_t carried; // ns: when the wire becomes idle
  ticket ticket;    // its last message in the timing model
};
// These four are reached through a context's ops.
int ibv_post_send(struct rv_qp *, struct rv_send_wr *, struct rv_send_wr **);
int ibv_post_recv(struct rv_qp *, struct rv_recv_wr *, struct rv_recv_wr **);
int ibv_poll_cq(struct rv_cq *, int, struct rv_wc *);
int ibv_req_notify_cq(struct rv_cq *, int);
int fake_answer(struct qp *q, struct send *s); // executes a request; returns a status, NO_ANSWER or NOT_READY
void fake_late(struct qp *q, int on);          // has the device's thread execute its requests, or no longer
void fake_forget(struct qp *q);                // the peer
void fake_fail(struct qp *q);                  // enters the error state and flushes waiting requests

void fake_log_connection(const struct qp *q);
void fake_log_region(size_t bytes, int access);
void fake_log_send(const struct qp *q, const struct rv_send_wr *w);

struct context { struct rv_context c; int gone, ports; _Atomic int children; struct port *was; };
#endif
