// busbw's GPU kernels. make ptx compiles them for GPUs; the tests also compile them for the host, and compare.
#include "kernels.h"
#include "words.h"
#include "ranks.h"

// PASS defines one reduction kernel. Where all addresses are equally aligned, a thread handles 16 bytes at a time
// as a vector V of words W, and accumulates in four registers. The unaligned head and tail, or everything if
// alignments differ, go element by element (type E). OP reduces two words, DIV divides a word's elements by the rank
// count, and PREPARE sets up the divisor. The common case of two sources and one or two destinations has its own
// unrolled loop, which loads both before it uses the first. More sources are loaded and used one after another: at
// full occupancy, ptxas 12 spills if their loads come first, even two at a time. Further segments have a simpler
// loop, so that their addresses take no registers from it.
#define PASS(NAME, E, W, V, OP, DIV, PREPARE)                                                 \
  static inline void one_##NAME(const struct pass *p, const struct by *by, u64 at) {          \
    W a = *AT(E, p->src[0] + at);                                                             \
    ROLLED for (u32 j = 1; j < p->ns; j++) a = OP(a, (W)*AT(E, p->src[j] + at));              \
    if (p->ranks) a = DIV(a, by);                                                             \
    ROLLED for (u32 j = 0; j < p->nd; j++) *AT(E, p->dst[j] + at) = (E)a;                     \
  }                                                                                           \
  static inline void sixteen_##NAME(const struct pass *p, const struct by *by, u64 at) {      \
    V a = load_##V(p->src[0] + at);                                                           \
    ROLLED for (u32 j = 1; j < p->ns; j++) {                                                  \
      V v = load_##V(p->src[j] + at);                                                         \
      UNROLL for (u32 i = 0; i < 16 / sizeof(W); i++) a[i] = OP(a[i], v[i]);                  \
    }                                                                                         \
    if (p->ranks) UNROLL for (u32 i = 0; i < 16 / sizeof(W); i++) a[i] = DIV(a[i], by);       \
    ROLLED for (u32 j = 0; j < p->nd; j++) *AT(V, p->dst[j] + at) = a;                        \
  }                                                                                           \
  static inline void two_##NAME(const struct pass *p, const struct by *by, u64 at) {          \
    V a = load_##V(p->src[0] + at), v = load_##V(p->src[1] + at);                             \
    UNROLL for (u32 i = 0; i < 16 / sizeof(W); i++) a[i] = OP(a[i], v[i]);                    \
    if (p->ranks) UNROLL for (u32 i = 0; i < 16 / sizeof(W); i++) a[i] = DIV(a[i], by);       \
    *AT(V, p->dst[0] + at) = a;                                                               \
    if (p->nd > 1) *AT(V, p->dst[1] + at) = a;                                                \
  }                                                                                           \
  INLINED void segment_##NAME(const struct pass *p) {                                         \
    const u64 *src = p->src + SEGMENT_MAX * segment(), *dst = p->dst + SEGMENT_MAX * segment(); \
    ROLLED for (u64 at = 16 * thread_number(); at < p->bytes; at += 16 * thread_count()) {    \
      V a = load_##V(src[0] + at);                                                            \
      if (p->ns > 1) {                                                                        \
        V v = load_##V(src[1] + at);                                                          \
        UNROLL for (u32 i = 0; i < 16 / sizeof(W); i++) a[i] = OP(a[i], v[i]);                \
      }                                                                                       \
      *AT(V, dst[0] + at) = a;                                                                \
      if (p->nd > 1) *AT(V, dst[1] + at) = a;                                                 \
    }                                                                                         \
  }                                                                                           \
  KERNEL NAME(struct pass p) {                                                                \
    if (segment()) return segment_##NAME(&p);                                                 \
    u64 t = thread_number(), n = thread_count(), head = aligned(&p);                          \
    u64 end = head + ((p.bytes - head) & ~15ull), rest = head + p.bytes - end;                \
    u32 step = 16 * (u32)n;                                                                   \
    struct by by = PREPARE(p.ranks);                                                          \
    if (p.ns == 2 && p.nd <= 2)                                                               \
      ROLLED for (u64 at = head + 16 * t; at < end; at += step) two_##NAME(&p, &by, at);    \
    else                                                                                      \
      ROLLED for (u64 at = head + 16 * t; at < end; at += step) sixteen_##NAME(&p, &by, at); \
    ROLLED for (u64 at = sizeof(E) * t; at < rest; at += sizeof(E) * n) one_##NAME(&p, &by, at < head ? at : end + at - head); \
  }

// Returns the bytes before all addresses are 16-byte aligned, or all bytes if their alignments differ.
static inline u64 aligned(const struct pass *p) {
  u64 differ = 0;
  ROLLED for (u32 j = 1; j < p->ns; j++) differ |= p->src[0] ^ p->src[j];
  ROLLED for (u32 j = 0; j < p->nd; j++) differ |= p->src[0] ^ p->dst[j];
  u64 head = -p->src[0] & 15;
  return differ & 15 || head > p->bytes ? p->bytes : head;
}

// Types with one element per word. Signed sums and products wrap like unsigned ones.
#define ADD(a, b) ((a) + (b))
#define MUL(a, b) ((a) * (b))
#define LESS(T, a, b) ((T)(a) < (T)(b) ? (a) : (b))
#define MORE(T, a, b) ((T)(a) > (T)(b) ? (a) : (b))
#define MIN_I32(a, b) LESS(i32, a, b)
#define MAX_I32(a, b) MORE(i32, a, b)
#define MIN_U32(a, b) LESS(u32, a, b)
#define MAX_U32(a, b) MORE(u32, a, b)
#define MIN_I64(a, b) LESS(i64, a, b)
#define MAX_I64(a, b) MORE(i64, a, b)
#define MIN_U64(a, b) LESS(u64, a, b)
#define MAX_U64(a, b) MORE(u64, a, b)
#define ADD_FLOAT(a, b) as_bits(as_float(a) + as_float(b))
#define MUL_FLOAT(a, b) as_bits(as_float(a) * as_float(b))
#define MIN_FLOAT(a, b) (as_float(a) < as_float(b) ? (a) : (b))
#define MAX_FLOAT(a, b) (as_float(a) > as_float(b) ? (a) : (b))
#define ADD_DOUBLE(a, b) as_bits64(as_double(a) + as_double(b))
#define MUL_DOUBLE(a, b) as_bits64(as_double(a) * as_double(b))
#define MIN_DOUBLE(a, b) (as_double(a) < as_double(b) ? (a) : (b))
#define MAX_DOUBLE(a, b) (as_double(a) > as_double(b) ? (a) : (b))
#define DIV_FLOAT(a, by) as_bits(as_float(a) / (float)(by)->n)
#define DIV_DOUBLE(a, by) as_bits64(as_double(a) / (double)(by)->n)
#define NO_DIV(a, by) ((void)(by), a) // only sums become averages
#define NOTHING(n) ((struct by){0})

#define MIN_F8E5M2(a, b) choose(f8e5m2_less(a, b), a, b)
#define MAX_F8E5M2(a, b) choose(f8e5m2_less(b, a), a, b)
#define MIN_F8E4M3(a, b) choose(f8e4m3_less(a, b), a, b)
#define MAX_F8E4M3(a, b) choose(f8e4m3_less(b, a), a, b)

#define TYPE(NAME, E, W, V, SUM, PROD, MIN, MAX, DIV, PREPARE) \
  PASS(sum_##NAME, E, W, V, SUM, DIV, PREPARE)                 \
  PASS(prod_##NAME, E, W, V, PROD, NO_DIV, NOTHING)            \
  PASS(min_##NAME, E, W, V, MIN, NO_DIV, NOTHING)              \
  PASS(max_##NAME, E, W, V, MAX, NO_DIV, NOTHING)

TYPE(int8, u8, u32, v4u, sum_bytes, prod_bytes, least_int8, most_int8, div_int8, by_integer)
TYPE(uint8, u8, u32, v4u, sum_bytes, prod_bytes, least_uint8, most_uint8, div_uint8, by_integer)
TYPE(int32, u32, u32, v4u, ADD, MUL, MIN_I32, MAX_I32, div_int32, by_integer)
TYPE(uint32, u32, u32, v4u, ADD, MUL, MIN_U32, MAX_U32, div_uint32, by_integer)
TYPE(int64, u64, u64, v2u, ADD, MUL, MIN_I64, MAX_I64, div_int64, by_integer)
TYPE(uint64, u64, u64, v2u, ADD, MUL, MIN_U64, MAX_U64, div_uint64, by_integer)
TYPE(float, u32, u32, v4u, ADD_FLOAT, MUL_FLOAT, MIN_FLOAT, MAX_FLOAT, DIV_FLOAT, by_float)
TYPE(double, u64, u64, v2u, ADD_DOUBLE, MUL_DOUBLE, MIN_DOUBLE, MAX_DOUBLE, DIV_DOUBLE, by_float)
TYPE(half, u16, u32, v4u, sum_halves, prod_halves, least_halves, most_halves, div_halves, by_float)
TYPE(bfloat16, u16, u32, v4u, sum_bfloats, prod_bfloats, least_bfloats, most_bfloats, div_bfloats, by_float)
TYPE(f8e4m3, u8, u32, v4u, sum_f8e4m3s, prod_f8e4m3s, MIN_F8E4M3, MAX_F8E4M3, div_table, by_f8e4m3)
TYPE(f8e5m2, u8, u32, v4u, sum_f8e5m2s, prod_f8e5m2s, MIN_F8E5M2, MAX_F8E5M2, div_table, by_f8e5m2)

// fill repeats the period over dst, 16 bytes a thread.
KERNEL fill(struct fill p) {
  u64 n = thread_count() * 16;
  for (u64 at = thread_number() * 16; at < p.bytes; at += n) {
    u64 in = at % p.period_bytes;
    if (at + 16 <= p.bytes && in + 16 <= p.period_bytes && !((p.dst + at) & 15) && !((p.period + in) & 15)) {
      *AT(v4u, p.dst + at) = *AT(v4u, p.period + in);
      continue;
    }
    for (u64 i = at; i < at + 16 && i < p.bytes; i++, in = in + 1 == p.period_bytes ? 0 : in + 1) *AT(u8, p.dst + i) = *AT(u8, p.period + in);
  }
}

// check counts the elements of got that differ from the repeated period, and
// finds the first. The period holds whole elements.
KERNEL check(struct check p) {
  u64 wrong = 0, first = ~0ull, count = p.bytes / p.elem, n = thread_count();
  u64 period = p.period_bytes / p.elem;
  for (u64 i = thread_number(); i < count; i += n) {
    u64 got = p.got + i * p.elem, want = p.want + i % period * p.elem;
    u32 differ = 0;
    for (u32 b = 0; b < p.elem; b++) differ |= *AT(u8, got + b) ^ *AT(u8, want + b);
    if (differ) {
      wrong++;
      if (i < first) first = i;
    }
  }
  if (wrong) {
    add_u64(AT(u64, p.result), wrong);
    min_u64(AT(u64, p.result + 8), first);
  }
}

// heat loads the multiprocessors with independent chains of multiply-adds, and adds a checksum to the thread's sum.
// A chain is the logistic map, which is chaotic, so its operands keep changing. Every result enters the checksum,
// because the next rounding could hide an error in the last bit. The weight keeps an error from cancelling against
// its consequence. The host gets the same bits: each operation is an explicit fused multiply-add, and all values
// stay between 1/16 and 4, far from subnormals.
KERNEL heat(struct heat p) {
  float x[HEAT_CHAINS];
  u32 seed = (u32)thread_number() % HEAT_SEEDS, sum = 0;
  UNROLL for (u32 i = 0; i < HEAT_CHAINS; i++) x[i] = fused((float)(seed * HEAT_CHAINS + i), 0x1p-11f, 0.125f);
  ROLLED for (u32 r = 0; r < p.rounds; r++)
    UNROLL for (u32 j = 0; j < HEAT_STEPS; j++) {
      float u[HEAT_CHAINS];
      sum *= HEAT_WEIGHT;
      UNROLL for (u32 i = 0; i < HEAT_CHAINS; i++) sum += as_bits(u[i] = fused(x[i], -3.9f, 3.9f));
      sum *= HEAT_WEIGHT;
      UNROLL for (u32 i = 0; i < HEAT_CHAINS; i++) sum += as_bits(x[i] = fused(x[i], u[i], 0x1p-10f));
    }
  *AT(u64, p.sums + 8 * thread_number()) += sum;
}
