// How ranks of the fake find each other, and what moves between them.
#include "fake.h"

#include <arpa/inet.h>
#include <dirent.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <poll.h>
#include <sys/socket.h>
#include <time.h>

struct hello { uint64_t cookie; int rank, n, device; unsigned short port; };
struct table { unsigned short port[MOST]; uint32_t address[MOST]; int device[MOST]; struct place places[MOST]; };
struct offer { int fd; uint64_t cookie; };

// is_listed reports whether an interface has an IPv4 address, and matches a value of NCCL_SOCKET_IFNAME.
static int is_listed(const struct ifaddrs *i, const char *list) {
  int excludes = *list == '^', exact = list[excludes] == '=', found = 0;
  char *rest = strdupa(list + excludes + exact);
  for (char *name; (name = strsep(&rest, ","));) found |= !strncmp(i->ifa_name, name, strlen(name) + exact);
  return found != excludes && i->ifa_addr && i->ifa_addr->sa_family == AF_INET;
}

// interface_list returns the list by which NCCL chooses its interfaces (src/misc/socket.cc).
static const char *interface_list(const struct ifaddrs *all) {
  const char *asked = getenv("NCCL_SOCKET_IFNAME");
  if (asked && *asked) return asked;
  for (const struct ifaddrs *i = all; i; i = i->ifa_next)
    if (is_listed(i, "ib")) return "ib";
  return "^docker,lo,virbr";
}

uint32_t fake_address(void) {
  uint32_t address = htonl(INADDR_LOOPBACK);
  struct ifaddrs *all;
  if (!fake_knob("FAKENCCL_INTERFACES") || getifaddrs(&all)) return address;
  struct ifaddrs *first = all;
  while (first && !is_listed(first, interface_list(all))) first = first->ifa_next;
  if (first) address = ((struct sockaddr_in *)first->ifa_addr)->sin_addr.s_addr;
  freeifaddrs(all);
  return address;
}

static int listening(unsigned short *port) {
  int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = fake_address()};
  socklen_t len = sizeof a;
  if (fd < 0 || bind(fd, (void *)&a, len) || listen(fd, 64) || getsockname(fd, (void *)&a, &len)) return -1;
  *port = ntohs(a.sin_port);
  return fd;
}
static int reach(unsigned short port, uint32_t address) {
  int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = address, .sin_port = htons(port)};
  if (fd >= 0 && !connect(fd, (void *)&a, sizeof a)) return fd;
  char why[128], host[INET_ADDRSTRLEN];
  snprintf(why, sizeof why, "%s<%d> returned %s", inet_ntop(AF_INET, &address, host, sizeof host), port, strerror(errno));
  fake_fail(REMOTE, "socketPollConnect: connect to %s, exceeded error retry count after 35 attempts", why);
  if (fd >= 0) close(fd);
  return -1;
}

// ready waits until fd can be read; false: the communicator was aborted.
static int ready(ncclComm_t c, int fd) {
  for (struct pollfd p = {fd, POLLIN, 0}; poll(&p, 1, 20) <= 0;)
    if (fake_gone(c)) return 0;
  return 1;
}
static int whole(ncclComm_t c, int fd, void *to, size_t n) {
  for (size_t have = 0; have < n;) {
    if (c && !ready(c, fd)) return 0;
    ssize_t k = recv(fd, (char *)to + have, n - have, 0);
    if (k <= 0) return 0;
    have += k;
  }
  return 1;
}

static void *introduce(void *arg) {
  struct offer o = *(struct offer *)arg;
  free(arg);
  struct table t = {0};
  int fd[MOST], have = 0, n = 1;
  for (int i = 0; i < MOST; i++) fd[i] = -1;
  while (have < n) {
    int s = accept4(o.fd, 0, 0, SOCK_CLOEXEC);
    struct hello h;
    if (s < 0) break;
    struct place place;
    uint32_t address;
    int complete = whole(NULL, s, &h, sizeof h) && whole(NULL, s, &address, sizeof address) && whole(NULL, s, &place, sizeof place);
    if (!complete || h.cookie != o.cookie || h.rank < 0 || h.rank >= MOST || fd[h.rank] >= 0) { close(s); continue; }
    t.address[h.rank] = address;
    fd[h.rank] = s, t.port[h.rank] = h.port, t.device[h.rank] = h.device, t.places[h.rank] = place, n = h.n, have++;
  }
  for (int i = 0; i < MOST; i++)
    if (fd[i] >= 0) {
      if (send(fd[i], &t, sizeof t, MSG_NOSIGNAL) != sizeof t) perror("fakenccl");
      close(fd[i]);
    }
  close(o.fd);
  return NULL;
}
int fake_offer(uint64_t cookie) {
  unsigned short port;
  struct offer *o = malloc(sizeof *o);
  pthread_t t;
  *o = (struct offer){listening(&port), cookie};
  if (o->fd < 0 || pthread_create(&t, 0, introduce, o)) return -1;
  pthread_detach(t);
  return port;
}

// NCCL tells machines apart by a hash of their names (src/misc/utils.cc).
static struct place own_place(void) {
  char name[256] = "";
  struct place p = {5381, getpid()};
  gethostname(name, sizeof name - 1);
  for (char *s = name; *s; s++) p.host = p.host * 33 + *s;
  return p;
}

static int meet(ncclComm_t c) {
  struct hello h = {c->cookie, c->rank, c->n, c->device, 0};
  uint32_t address = fake_address();
  struct table t;
  struct place here = own_place();
  int in = listening(&h.port), root = reach(c->port, c->address), fine = in >= 0 && root >= 0;
  fine = fine && send(root, &h, sizeof h, MSG_NOSIGNAL) == sizeof h;
  fine = fine && send(root, &address, sizeof address, MSG_NOSIGNAL) == sizeof address;
  fine = fine && send(root, &here, sizeof here, MSG_NOSIGNAL) == sizeof here && whole(c, root, &t, sizeof t);
  for (int p = 0; fine && p < c->n; p++)
    if (p != c->rank && t.device[p] == c->device) {
      if (t.places[p].host != here.host) continue;
      char twice[96];
      snprintf(twice, sizeof twice, "Duplicate GPU detected : rank %d and rank %d both on CUDA device %d", c->rank, p, c->device);
      close(in), close(root);
      return fake_fail(USAGE, "%s", twice);
    }
  for (int p = 0; fine && p < c->rank; p++)
    fine = (c->sockets[p] = reach(t.port[p], t.address[p])) >= 0 && send(c->sockets[p], &h, sizeof h, MSG_NOSIGNAL) == sizeof h;
  for (int p = c->rank + 1; fine && p < c->n; p++) {
    struct hello from;
    int s = ready(c, in) ? accept4(in, 0, 0, SOCK_CLOEXEC) : -1;
    fine = s >= 0 && whole(c, s, &from, sizeof from) && from.cookie == c->cookie && from.rank > c->rank && from.rank < c->n;
    if (fine) c->sockets[from.rank] = s;
  }
  if (fine) memcpy(c->places, t.places, sizeof c->places);
  if (in >= 0) close(in);
  if (root >= 0) close(root);
  for (int p = 0; p < c->n; p++)
    if (c->sockets[p] >= 0) fcntl(c->sockets[p], F_SETFL, O_NONBLOCK);
  return fine ? 0 : REMOTE;
}

// network returns the name of the network that NCCL would choose. EFA needs the plugin aws-ofi-nccl, which is taken to be there.
static const char *network(void) {
  const char *name = "Socket", *asked = getenv("NCCL_NET"), *disabled = getenv("NCCL_IB_DISABLE");
  if (fake_knob("FAKENCCL_TCP") || (asked && !strcasecmp(asked, name))) return name;
  if (fake_knob("FAKENCCL_IB")) return "IB";
  DIR *devices = opendir("/sys/class/infiniband");
  for (struct dirent *d; devices && (d = readdir(devices));)
    if (!strncmp(d->d_name, "rdmap", 5) || !strncmp(d->d_name, "efa", 3)) name = "Libfabric";
    else if (d->d_name[0] != '.' && !strcmp(name, "Socket") && !(disabled && atoi(disabled))) name = "IB";
  if (devices) closedir(devices);
  return name;
}

static int knob_number(const char *name) { return fake_knob(name) ? atoi(fake_knob(name)) : 0; }

static unsigned host_of(ncclComm_t c, int rank) {
  int tray = knob_number("FAKENCCL_TRAY");
  return tray ? (unsigned)(rank / tray) : c->places[rank].host;
}

// NCCL looks for multi-node NVLink between machines unless NCCL_MNNVL_ENABLE is 0, and on one machine only if it is 1 (src/init.cc).
static int has_clique(ncclComm_t c) {
  const char *set = getenv("NCCL_MNNVL_ENABLE");
  int enable = set && *set ? atoi(set) : 2, several = 0;
  for (int p = 0; p < c->n; p++) several |= host_of(c, p) != host_of(c, 0);
  return fake_knob("FAKENCCL_MNNVL") && ((several && enable) || enable == 1);
}

static unsigned domain_of(ncclComm_t c, int rank) {
  int rack = knob_number("FAKENCCL_RACK");
  if (has_clique(c)) return rack ? rank / rack : 0;
  int has_layout = fake_knob("FAKENCCL_MNNVL") || fake_knob("FAKENCCL_TRAY");
  return !has_layout && (fake_knob("FAKENCCL_TCP") || fake_knob("FAKENCCL_IB")) ? (unsigned)rank : host_of(c, rank);
}

static int over_network(ncclComm_t c, int peer) { return domain_of(c, peer) != domain_of(c, c->rank); }

int fake_domains(ncclComm_t c) { // the ranks of a domain are consecutive
  int count = 1;
  for (int p = 1; p < c->n; p++) count += domain_of(c, p) != domain_of(c, p - 1);
  return count;
}

// log_interfaces lists the devices of the socket transport, once per process (src/transport/net_socket.cc).
static void log_interfaces(ncclComm_t c) {
  static int logged;
  struct ifaddrs *all;
  if (__atomic_exchange_n(&logged, 1, __ATOMIC_RELAXED) || getifaddrs(&all)) return;
  char line[1024], address[INET_ADDRSTRLEN];
  int count = 0, length = 0;
  for (struct ifaddrs *i = all; i && count < 16; i = i->ifa_next) {
    const char *name = i->ifa_name;
    if (!is_listed(i, interface_list(all))) continue;
    inet_ntop(AF_INET, &((struct sockaddr_in *)i->ifa_addr)->sin_addr, address, sizeof address);
    length += snprintf(line + length, sizeof line - length, " [%d]%s:%s<0>", count++, name, address);
  }
  freeifaddrs(all);
  fake_log(c, "INIT", "NET/Socket : Using%s", count ? line : " [0]lo:127.0.0.1<0>");
}

// NVLS and NVLSTree have no channel within a domain. Both ends log one of the network (src/transport/net.cc), and only the sender any
// other. With a clique, all channels between processes are P2P/MNNVL, also those within a machine (src/transport/p2p.cc).
void fake_connect(ncclComm_t c, int nvls) {
  if (c->connected[nvls] || c->n == 1) return;
  c->connected[nvls] = 1;
  int me = c->rank, next = (me + 1) % c->n, previous = (me + c->n - 1) % c->n;
  const char *net = network(), *gdr = fake_staged() || !strcmp(net, "Socket") ? "" : "/GDRDMA";
  if (over_network(c, previous))
    fake_log(c, "INIT", "Channel 00/0 : %d[%d] -> %d[%d] [receive] via NET/%s/0%s", previous, previous, me, me, net, gdr);
  if (over_network(c, next))
    fake_log(c, "INIT", "Channel 00/0 : %d[%d] -> %d[%d] [send] via NET/%s/0%s", me, me, next, next, net, gdr);
  else if (fake_knob("FAKENCCL_FAR_GPUS")) // src/transport/shm.cc
    fake_log(c, "INIT", "Channel 00 : %d[%d] -> %d[%d] via SHM/direct/direct", me, me, next, next);
  else if (!nvls)
    fake_log(c, "INIT", "Channel 00/0 : %d[%d] -> %d[%d] via P2P/%s", me, me, next, next,
             !memcmp(&c->places[next], &c->places[me], sizeof *c->places) ? "direct pointer" : has_clique(c) ? "MNNVL" : "CUMEM");
  if (!nvls || fake_domains(c) > 1) fake_log(c, "INIT", "Connected %s", nvls ? "NVLS tree" : "all rings");
}

// Since 2.22, NCCL connects an algorithm only when it first uses it (src/init.cc).
static void log_communicator(ncclComm_t c) {
  int version, local_ranks = 0, local_rank = 0;
  for (int p = 0; p < c->n; p++)
    if (!over_network(c, p)) local_ranks++, local_rank += p < c->rank;
  if (!strcmp(network(), "Socket")) log_interfaces(c);
  fake_log(c, "INIT", "Using network %s", network());
  fake_log(c, "INIT", "comm %p rank %d nRanks %d nNodes %d localRanks %d localRank %d MNNVL %d", (void *)c, c->rank, c->n,
           fake_domains(c), local_ranks, local_rank, has_clique(c));
  ncclGetVersion(&version);
  if (version < 22200) fake_connect(c, 0);
}

// Each process logs its version once (src/init.cc, showVersion).
static void log_version(ncclComm_t c) {
  static int logged;
  int v = fake_knob("FAKENCCL_VERSION") ? atoi(fake_knob("FAKENCCL_VERSION")) : 22304;
  if (!__atomic_exchange_n(&logged, 1, __ATOMIC_RELAXED))
    fake_log(c, "INIT", "NCCL version %d.%d.%d+cuda12.6", v / 10000, v / 100 % 100, v % 100);
}

void *fake_join(void *x) {
  ncclComm_t c = x;
  int error = 0;
  log_version(c);
  if (fake_for("FAKENCCL_HANG", c->rank))
    while (!fake_gone(c)) usleep(1000);
  else
    error = meet(c);
  if (fake_gone(c)) return NULL;
  if (!error) {
    const char *set[] = {"NCCL_ALGO", "NCCL_PROTO", "NCCL_BUFFSIZE", "NCCL_MIN_CTAS", "NCCL_MAX_CTAS", "NCCL_MNNVL_ENABLE",
                         "NCCL_PLUGIN_TOKEN"}; // what it knows; the last stands for the secret of a plugin
    for (size_t i = 0; i < sizeof set / sizeof *set; i++)
      if (getenv(set[i])) fake_log(c, "ENV", "%s set by environment to %s", set[i], getenv(set[i]));
    log_communicator(c);
  }
  __atomic_store_n(&c->error, error, __ATOMIC_RELEASE);
  return NULL;
}

int fake_gone(ncclComm_t c) { return __atomic_load_n(&c->aborted, __ATOMIC_ACQUIRE); }

// first says that no piece before i has the same peer and direction.
static int first(struct piece *p, int i) {
  for (int j = 0; j < i; j++)
    if (p[j].left && p[j].send == p[i].send && p[j].peer == p[i].peer) return 0;
  return 1;
}
static int move(ncclComm_t c, struct piece *p, int n) {
  for (int i = 0; i < n; i++) // to itself: the n-th send meets the n-th receive
    for (int j = 0; p[i].send && p[i].peer == c->rank && j < n && p[i].left; j++)
      if (!p[j].send && p[j].peer == c->rank && p[j].left) {
        memmove(p[j].at, p[i].at, p[i].left);
        p[i].left = p[j].left = 0;
      }
  for (;;) {
    int open = 0, moved = 0;
    for (int i = 0; i < n; i++) {
      if (!p[i].left) continue;
      open++;
      if (p[i].peer == c->rank) return USAGE;
      if (!first(p, i)) continue;
      int s = c->sockets[p[i].peer];
      ssize_t k = p[i].send ? send(s, p[i].at, p[i].left, MSG_NOSIGNAL) : recv(s, p[i].at, p[i].left, 0);
      if (k == 0 || (k < 0 && errno != EAGAIN && errno != EINTR)) return REMOTE;
      if (k > 0) p[i].at += k, p[i].left -= k, moved = 1;
    }
    if (!open) return 0;
    if (fake_gone(c)) return REMOTE;
    if (!moved) usleep(20);
  }
}

// The data moves at once, and the rank then sleeps until the network would have carried its largest piece. The clock
// thus sets the pace, and not the load on the CPUs.
int fake_move(ncclComm_t c, struct piece *p, int n) {
  const long long second = 1000000000; // ns
  long long mbps = knob_number("FAKENCCL_MBPS"), largest = 0;
  if (!mbps) return move(c, p, n);
  for (int i = 0; i < n; i++)
    if (over_network(c, p[i].peer) && (long long)p[i].left > largest) largest = p[i].left;
  struct timespec end;
  clock_gettime(CLOCK_MONOTONIC, &end);
  long long ns = end.tv_nsec + largest * 1000 / mbps;
  end.tv_sec += ns / second, end.tv_nsec = ns % second;
  int r = move(c, p, n);
  while (!r && clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) {}
  return r;
}
