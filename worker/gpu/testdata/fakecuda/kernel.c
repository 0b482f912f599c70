// Modules and kernels of the fake: the host build of kernels.c.
#include "fake.h"

#include <unistd.h>

__thread u32 host_tid, host_threads, host_block, host_blocks, host_segment;
#include "../../kernels/kernels.c"

// A few threads show what many do.
enum { BLOCKS = 3, THREADS = 5 };

#define RUN(name, type) static void run_##name(const void *p) { name(*(const struct type *)p); }
#define FOUR(t) RUN(sum_##t, pass) RUN(prod_##t, pass) RUN(min_##t, pass) RUN(max_##t, pass)
FOUR(int8) FOUR(uint8) FOUR(int32) FOUR(uint32) FOUR(int64) FOUR(uint64)
FOUR(half) FOUR(float) FOUR(double) FOUR(bfloat16) FOUR(f8e4m3) FOUR(f8e5m2)
RUN(fill, fill)
RUN(check, check)
RUN(heat, heat)

#define K(name, type) {#name, sizeof(struct type), run_##name}
#define K4(t) K(sum_##t, pass), K(prod_##t, pass), K(min_##t, pass), K(max_##t, pass)
static const struct kernel all[] = {
  K4(int8), K4(uint8), K4(int32), K4(uint32), K4(int64), K4(uint64), K4(half), K4(float), K4(double), K4(bfloat16), K4(f8e4m3), K4(f8e5m2),
  K(fill, fill), K(check, check), K(heat, heat),
};

const struct kernel *fake_kernel(const char *name) {
  for (size_t i = 0; i < sizeof all / sizeof *all; i++)
    if (!strcmp(all[i].name, name)) return &all[i];
  return NULL;
}

CUresult fake_check(int dev, const struct kernel *k, const void *param) {
  CUresult r = CU_OK;
  if (!strcmp(k->name, "fill")) {
    const struct fill *p = param;
    r = fake_reach(dev, p->dst, p->bytes);
    return r ? r : fake_reach(dev, p->period, p->period_bytes);
  }
  if (!strcmp(k->name, "check")) {
    const struct check *p = param;
    r = fake_reach(dev, p->got, p->bytes);
    if (!r) r = fake_reach(dev, p->want, p->period_bytes);
    return r ? r : fake_reach(dev, p->result, 16);
  }
  if (!strcmp(k->name, "heat")) return fake_reach(dev, ((const struct heat *)param)->sums, 8);
  const struct pass *p = param;
  u32 rows = p->pad, most = rows > 1 ? SEGMENT_MAX : PASS_MAX;
  if (!p->ns || !p->nd || p->ns > most || p->nd > most || rows * SEGMENT_MAX > PASS_MAX) return CU_INVALID_VALUE;
  for (u32 j = 0; j < rows * p->ns && !r; j++) r = fake_reach(dev, p->src[OPERAND(j, p->ns)], p->bytes);
  for (u32 j = 0; j < rows * p->nd && !r; j++) r = fake_reach(dev, p->dst[OPERAND(j, p->nd)], p->bytes);
  return r;
}

void fake_run(const struct kernel *k, const void *param) {
  const char *bad = fake_text("FAKECUDA_BAD");
  if (bad && !strcmp(bad, k->name)) return;
  host_blocks = BLOCKS, host_threads = THREADS;
  u32 rows = k->param == sizeof(struct pass) ? ((const struct pass *)param)->pad : 1;
  if (bad && !strcmp(bad, "rows")) rows = 1;
  for (host_segment = rows; host_segment--;) // blocks may run in any order
    for (host_block = 0; host_block < BLOCKS; host_block++)
      for (host_tid = 0; host_tid < THREADS; host_tid++) k->run(param);
}

// The sums of all threads are read, so heat runs for the whole grid. Threads with the same seed have the same
// checksum, which is computed once. A round takes 1 us by the device's clock.
u64 fake_heat(int dev, const struct task *t) {
  if (t->what != KERNEL_RUN || t->k->run != run_heat) return 0;
  static __thread u64 sums[HEAT_SEEDS], rounds, launches; // a stream is a thread
  const struct heat *p = (const void *)t->param;
  if (fake_reach(dev, p->sums, 8 * t->n)) fprintf(stderr, "fakecuda: heat writes beyond its sums\n"), abort();
  if (rounds != p->rounds) {
    rounds = p->rounds, host_blocks = 1, host_block = 0, host_threads = HEAT_SEEDS;
    memset(sums, 0, sizeof sums);
    for (host_tid = 0; host_tid < HEAT_SEEDS; host_tid++) heat((struct heat){(u64)sums, p->rounds, 0});
  }
  const char *bad = fake_text("FAKECUDA_BAD"), *corrupt = fake_text("FAKECUDA_CORRUPT");
  u64 *to = fake_at(p->sums), n = bad && !strcmp(bad, "heat") ? 0 : t->n, launch, thread;
  for (u64 i = 0; i < n; i++) to[i] += sums[i % HEAT_SEEDS];
  int on;
  launches++;
  if (corrupt && sscanf(corrupt, "%d:%llu:%llu", &on, &launch, &thread) == 3 && on == dev && launch == launches && thread < n) to[thread]++;
  usleep(fake_env("FAKECUDA_HEAT_US", p->rounds));
  return rounds * (dev == fake_env("FAKECUDA_THROTTLED", -1) ? 1250 : 1000);
}

// Loading checks what a driver would: that the text's version and target are not
// beyond the driver and the device, and each kernel's parameter.
CUresult cuModuleLoadDataEx(CUmodule *out, const void *image, unsigned n, int *opts, void **vals) {
  ENTER;
  char *log = NULL;
  size_t len = 0;
  for (unsigned i = 0; i < n; i++) {
    if (opts[i] == CU_JIT_ERROR_LOG_BUFFER) log = vals[i];
    if (opts[i] == CU_JIT_ERROR_LOG_SIZE) len = (size_t)vals[i];
  }
#define REFUSE(code, ...)                           \
  do {                                              \
    if (log && len) snprintf(log, len, __VA_ARGS__); \
    return code;                                    \
  } while (0)
  const char *ptx = image, *version = strstr(ptx, ".version "), *target = strstr(ptx, ".target sm_");
  int major, minor, sm, driver = fake_env("FAKECUDA_DRIVER", 12080), refuse = fake_env("FAKECUDA_PTX", 0);
  if (!version || !target || sscanf(version, ".version %d.%d", &major, &minor) != 2 || sscanf(target, ".target sm_%d", &sm) != 1) REFUSE(CU_INVALID_IMAGE, "fake: no .version or .target");
  int most = driver >= 12080 ? 87 : driver >= 12000 ? 80 : driver >= 11080 ? 78 : 70; // PTX ISA manual, release notes
  if (10 * major + minor > most) REFUSE(CU_UNSUPPORTED_PTX_VERSION, "fake: PTX %d.%d is newer than the driver", major, minor);
  if (sm > fake_env("FAKECUDA_CC", 90)) REFUSE(CU_NO_BINARY_FOR_GPU, "fake: sm_%d is more than the device", sm);
  if (refuse && sm > 70) REFUSE(refuse, "fake: refused");
  CUmodule m = calloc(1, sizeof *m);
  MAKE_VALID(m, MODULE_MAGIC);
  for (const char *e = ptx; (e = strstr(e, ".entry ")) && m->n < KERNELS;) {
    char name[64];
    unsigned align, size;
    e += 7;
    const char *param = strstr(e, ".param ");
    if (sscanf(e, "%63[a-z0-9_]", name) != 1 || !param || sscanf(param, ".param .align %u .b8 %*[a-z0-9_][%u]", &align, &size) != 2) continue;
    const struct kernel *k = fake_kernel(name);
    if (!k || k->param != size) REFUSE(CU_INVALID_PTX, "fake: kernel %s with %u bytes of parameter", name, size);
    unsigned most = 256; // what a compiler left alone fits into the registers of a block: 65536, at most 255 a thread
    const char *body = strchr(e, '{'), *said = strstr(e, ".maxntid ");
    if (said && body && said < body) sscanf(said, ".maxntid %u", &most);
    m->f[m->n++] = (struct CUfunc_st){FUNCTION_MAGIC, most, m, k};
  }
  if (!m->n) REFUSE(CU_INVALID_PTX, "fake: no kernel");
  *out = m, LIVE(1);
  return CU_OK;
}
// A module belongs to the context that loaded it (cuda.h).
#define MODULE(m) RULE(VALID(m, MODULE_MAGIC) && (m)->dev == fake_current->dev, CU_INVALID_HANDLE, "no such module in this context")
CUresult cuModuleUnload(CUmodule m) {
  ENTER; MODULE(m);
  pthread_mutex_lock(&fake_lock);
  fake_end(__func__, &m->resource);
  pthread_mutex_unlock(&fake_lock);
  m->magic = 0, LIVE(-1);
  return CU_OK;
}
// As many as threads: registers are not known here. FAKECUDA_BLOCKS: fewer.
CUresult cuOccupancyMaxActiveBlocksPerMultiprocessor(int *n, CUfunction f, int block, size_t shared) {
  ENTER;
  RULE(f && f->magic == FUNCTION_MAGIC && block > 0 && !shared, CU_INVALID_VALUE, "no such kernel or block");
  MODULE(f->mod);
  *n = fake_env("FAKECUDA_BLOCKS", 2048 / block);
  return CU_OK;
}
CUresult cuModuleGetFunction(CUfunction *f, CUmodule m, const char *name) {
  ENTER; MODULE(m);
  for (int i = 0; i < m->n; i++)
    if (!strcmp(m->f[i].k->name, name)) return *f = &m->f[i], CU_OK;
  return CU_NOT_FOUND;
}
