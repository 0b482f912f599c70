// The page size, and the rules of mmap(2) for alignment, on a kernel with pages of 64 KiB.
#define _GNU_SOURCE
#include <errno.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

enum { LARGE_PAGE = 64 << 10 };

static inline void *mmap_large_pages(void *at, size_t size, int protection, int flags, int fd, off_t offset) {
  const uintptr_t mask = LARGE_PAGE - 1;
  if (offset & mask || (flags & MAP_FIXED && (uintptr_t)at & mask)) return errno = EINVAL, MAP_FAILED;
  size = (size + mask) & ~mask;
  if (!(flags & MAP_FIXED)) { // find an aligned address
    void *room = mmap(0, size + mask, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (room == MAP_FAILED) return room;
    at = (void *)(((uintptr_t)room + mask) & ~mask);
  }
  return mmap(at, size, protection, flags | MAP_FIXED, fd, offset);
}

#define mmap mmap_large_pages
#define getpagesize() LARGE_PAGE
#define sysconf(name) ((name) == _SC_PAGESIZE ? LARGE_PAGE : sysconf(name))
