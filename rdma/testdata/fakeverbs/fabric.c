// State shared between processes.
#include "fake.h"
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>

static char directory[4000];
static uint32_t *last;
uint64_t fake_pulse;
const struct model *fake_model;

static void begin(void) {
  Dl_info me;
  if (!dladdr((void *)begin, &me)) abort();
  snprintf(directory, sizeof directory, "%.*s/fabric", (int)(strrchr(me.dli_fname, '/') - me.dli_fname), me.dli_fname);
  mkdir(directory, 0777);
  char path[4096];
  snprintf(path, sizeof path, "%s/last", directory);
  int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
  if (fd < 0 || ftruncate(fd, 4096) || (last = mmap(0, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0)) == MAP_FAILED) perror(path), abort();
  close(fd);
  fake_model = model_load();
}
static void once(void) {
  static pthread_once_t o = PTHREAD_ONCE_INIT;
  pthread_once(&o, begin);
}
uint32_t fake_id(void) { // queue pair numbers have 24 bits; 0 and 1 are reserved
  once();
  return __atomic_add_fetch(last, 1, __ATOMIC_RELAXED) % 0xffff00 + 0x40;
}
void fake_path(char *to, int n, const char *kind, uint32_t id) {
  once();
  snprintf(to, n, "%s/%s%06x", directory, kind, id);
}
void *fake_map(const char *kind, uint32_t id, size_t size, int create) {
  char path[4096];
  struct stat s;
  fake_path(path, sizeof path, kind, id);
  int fd = open(path, O_RDWR | O_CLOEXEC | (create ? O_CREAT | O_TRUNC : 0), 0666);
  if (fd < 0) return 0;
  void *at = create && ftruncate(fd, size) ? MAP_FAILED : fstat(fd, &s) || (size_t)s.st_size < size ? MAP_FAILED : mmap(0, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  close(fd);
  return at == MAP_FAILED ? 0 : at;
}
void fake_unmap(void *at, size_t size) { munmap(at, size); }
void fake_remove(const char *kind, uint32_t id) {
  char path[4096];
  fake_path(path, sizeof path, kind, id);
  unlink(path);
}
void fake_new(pthread_mutex_t *m) {
  pthread_mutexattr_t a;
  pthread_mutexattr_init(&a);
  pthread_mutexattr_setpshared(&a, PTHREAD_PROCESS_SHARED);
  pthread_mutexattr_setrobust(&a, PTHREAD_MUTEX_ROBUST);
  pthread_mutex_init(m, &a);
}
void fake_lock(pthread_mutex_t *m) {
  if (pthread_mutex_lock(m) == EOWNERDEAD) pthread_mutex_consistent(m);
}
