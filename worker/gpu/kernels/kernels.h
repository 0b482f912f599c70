// Target-specific definitions: for GPUs (nvptx64, compiled to PTX by clang), and for the host CPU in tests.
#ifndef BUSBW_KERNELS_H
#define BUSBW_KERNELS_H
typedef signed char i8;
typedef unsigned char u8;
typedef unsigned short u16;
typedef int i32;
typedef unsigned u32;
typedef long long i64;
typedef unsigned long long u64;
typedef u32 v4u __attribute__((vector_size(16)));
typedef u64 v2u __attribute__((vector_size(16)));

#if defined(__clang__)
#define UNROLL _Pragma("clang loop unroll(full)")
#define ROLLED _Pragma("clang loop unroll(disable)")
#else
#define UNROLL
#define ROLLED
#endif

#define INLINED static inline __attribute__((always_inline))

// Parameters of the kernels. worker/gpu/pass.go has the same structs.
enum { PASS_MAX = 16, SEGMENT_MAX = 2 };
// Each row of the grid does one segment: a pass of its own, whose operands start at SEGMENT_MAX times its number.
// With several rows, ns and nd are at most SEGMENT_MAX, ranks is 0, and bytes and all addresses are multiples of 16.
struct pass { // dst[j] = src[0] op src[1] op …, for every j
  u64 bytes;
  u32 ns, nd;
  u32 ranks; // divisor of the result; 0: none
  u32 pad;
  u64 dst[PASS_MAX], src[PASS_MAX];
};
struct fill { u64 dst, bytes, period, period_bytes; }; // repeats the pattern over dst
struct check {                                         // counts elements that differ from the pattern
  u64 got, bytes, want, period_bytes;
  u32 elem, pad;  // element size in bytes
  u64 result;     // two u64: the count is added, the lowest index is kept
};
enum { HEAT_SEEDS = 64, HEAT_CHAINS = 8, HEAT_STEPS = 4 }; // a round is HEAT_STEPS steps of each chain
enum { HEAT_WEIGHT = 0x2c9277b5 };                         // odd, so that multiplying by it loses no bit
struct heat { u64 sums; u32 rounds, pad; };                // sums: a u64 for each thread

#if defined(__NVPTX__)
#define KERNEL __attribute__((nvptx_kernel)) void
#define GLOBAL __attribute__((address_space(1)))
static inline u32 tid(void) { return __nvvm_read_ptx_sreg_tid_x(); }
static inline u32 threads(void) { return __nvvm_read_ptx_sreg_ntid_x(); }
static inline u32 block(void) { return __nvvm_read_ptx_sreg_ctaid_x(); }
static inline u32 blocks(void) { return __nvvm_read_ptx_sreg_nctaid_x(); }
static inline u32 segment(void) { return __nvvm_read_ptx_sreg_ctaid_y(); }
static inline void add_u64(GLOBAL u64 *p, u64 v) { __nvvm_atom_add_gen_ll((long long *)p, (long long)v); }
static inline void min_u64(GLOBAL u64 *p, u64 v) { __nvvm_atom_min_gen_ull((u64 *)p, v); }
static inline float fused(float a, float b, float c) { return __builtin_fmaf(a, b, c); } // a × b + c, rounded once
#define AT(T, a) ((GLOBAL T *)(a))
// TABLE is a block's shared memory. Each thread fills entries FIRST, FIRST + NEXT …, then waits for the others.
#define TABLE_AT __attribute__((address_space(3))) // qualifies a pointer into it
#define TABLE TABLE_AT
#define FIRST tid()
#define NEXT threads()
static inline void block_waits(void) { __syncthreads(); }
// One 16-byte instruction: the compiler would split a vector whose elements are used separately.
static inline v4u load_v4u(u64 a) {
  v4u v;
  __asm__ volatile("ld.global.v4.u32 {%0, %1, %2, %3}, [%4];" : "=r"(v[0]), "=r"(v[1]), "=r"(v[2]), "=r"(v[3]) : "l"(a));
  return v;
}
static inline v2u load_v2u(u64 a) {
  v2u v;
  __asm__ volatile("ld.global.v2.u64 {%0, %1}, [%2];" : "=l"(v[0]), "=l"(v[1]) : "l"(a));
  return v;
}
#else
#define KERNEL void
#define GLOBAL
extern __thread u32 host_tid, host_threads, host_block, host_blocks, host_segment;
extern u64 host_from, host_size, host_shift; // maps device addresses to host memory
static inline u32 tid(void) { return host_tid; }
static inline u32 threads(void) { return host_threads; }
static inline u32 block(void) { return host_block; }
static inline u32 blocks(void) { return host_blocks; }
static inline u32 segment(void) { return host_segment; }
static inline void add_u64(u64 *p, u64 v) { __atomic_fetch_add(p, v, __ATOMIC_RELAXED); }
static inline void min_u64(u64 *p, u64 v) {
  u64 have = __atomic_load_n(p, __ATOMIC_RELAXED);
  while (v < have && !__atomic_compare_exchange_n(p, &have, v, 0, __ATOMIC_RELAXED, __ATOMIC_RELAXED)) {}
}
static inline float fused(float a, float b, float c) { return (float)((double)a * b + c); }
#define TABLE __thread // host threads run sequentially, so each fills the whole table
#define TABLE_AT
#define FIRST 0
#define NEXT 1
static inline void block_waits(void) {}
static inline void *host_at(u64 a) { return (void *)(a - host_from < host_size ? a + host_shift : a); }
#define AT(T, a) ((T *)host_at(a))
static inline v4u load_v4u(u64 a) { return *AT(v4u, a); }
static inline v2u load_v2u(u64 a) { return *AT(v2u, a); }
#endif

static inline u64 upper_half(u64 a, u64 b) { return (u64)((unsigned __int128)a * b >> 64); }
static inline u64 thread_number(void) { return (u64)block() * threads() + tid(); }
static inline u64 thread_count(void) { return (u64)blocks() * threads(); }
#endif
