// What NVIDIA's driver keeps between processes, for the fakes of CUDA and NVML. It lives in the directory "driver"
// beside the libraries; without that, they keep nothing. A test creates these files in it:
//
//   forgets   no persistence mode: the GPUs shut down with their last client (open-gpu-kernel-modules, nv.c), and the
//             next one starts them with all counts at 0 (nvml.h, nvmlEccCounterType_t)
//   noisy     each kernel launch adds a replay to link 5 of GPU 0
//   hangs     a process that opens the driver never returns
//   slow_context   a context takes 2 s to create, and NVML 1 s to initialize
//
// A client holds a shared lock on "clients", and a context one on "contextGPU". "starts" gets a byte for each start.
#ifndef DRIVER_STATE_H
#define DRIVER_STATE_H
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static inline int driver_file(const char *name, int flags) {
  Dl_info me;
  char path[4096];
  if (!dladdr((void *)driver_file, &me)) return -1;
  snprintf(path, sizeof path, "%.*s/driver/%s", (int)(strrchr(me.dli_fname, '/') - me.dli_fname), me.dli_fname, name);
  return open(path, flags | O_RDWR | O_APPEND | O_CLOEXEC, 0644);
}

// Returns the size of a file, or -1.
static inline long driver_size(const char *name) {
  int fd = driver_file(name, 0);
  if (fd < 0) return -1;
  long size = lseek(fd, 0, SEEK_END);
  close(fd);
  return size;
}

static inline void driver_count(const char *name) {
  int fd = driver_file(name, O_CREAT);
  if (fd >= 0) (void)!write(fd, "x", 1), close(fd);
}

// Makes this process a client, until it closes the result.
static inline int driver_open(void) {
  int turn = driver_file("turn", O_CREAT), clients = driver_file("clients", O_CREAT);
  if (clients < 0) return -1;
  flock(turn, LOCK_EX);
  if (!flock(clients, LOCK_EX | LOCK_NB) && driver_size("forgets") >= 0) {
    close(driver_file("replays", O_CREAT | O_TRUNC));
    driver_count("starts");
  }
  flock(clients, LOCK_SH), close(turn);
  while (driver_size("hangs") >= 0) usleep(100000);
  return clients;
}

static inline int driver_context_file(int gpu) {
  char name[32];
  snprintf(name, sizeof name, "context%d", gpu);
  return driver_file(name, O_CREAT);
}

// Lists this process on a GPU, until it closes the result.
static inline int driver_add_context(int gpu) {
  int fd = driver_context_file(gpu);
  if (fd >= 0) fcntl(fd, F_SETLK, &(struct flock){.l_type = F_RDLCK});
  return fd;
}

// Returns another process that has a context on a GPU, or 0. The file stays open, or this one would lose its own lock.
static inline int driver_other_process(int gpu) {
  struct flock l = {.l_type = F_WRLCK};
  return fcntl(driver_context_file(gpu), F_GETLK, &l) || l.l_type == F_UNLCK ? 0 : l.l_pid;
}
#endif
