// Redirects functions of the real library, which its symbol table locates, to this one.
#include "runtime.h"

#include <dlfcn.h>
#include <elf.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATCH_BYTES = 22 }; // the most that redirect writes

bool cuda_12;

static void die(const char *what, const char *name) {
  fprintf(stderr, "fake CUDA runtime: %s %s\n", what, name);
  abort();
}

static void missing(const char *name) { die("NCCL called the missing", name); }

// drop_proxy_op replaces ncclProxySaveOp. A proxy waits for its kernel, so with work it would spin until an abort.
static int drop_proxy_op(void *comm, void *op, bool *needed) {
  if (needed) *needed = false;
  return 0;
}

// NCCL spins on its sockets with a thread per rank. These two wait a little first, which saves most of the CPU time.
static void await(int fd) { ppoll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, &(struct timespec){.tv_nsec = 500000}, NULL); }

static ssize_t patient_recv(int fd, void *to, size_t size, int flags) {
  await(fd);
  return recv(fd, to, size, flags);
}

static int patient_accept(int fd, struct sockaddr *address, socklen_t *size) {
  await(fd);
  return accept(fd, address, size);
}

_Atomic bool chose_badly;

// traced_vfprintf sees the lines of NCCL's log before they are formatted.
static int traced_vfprintf(FILE *file, const char *format, va_list args) {
  if (strstr(format, " Bytes -> ")) {
    char line[1024];
    va_list copy;
    va_copy(copy, args);
    vsnprintf(line, sizeof line, format, copy);
    va_end(copy);
    const char *crossover = fake_text("REALNCCL_CROSSOVER"), *choice = strstr(line, " Bytes -> "), *size = choice;
    while (size > line && size[-1] != ' ') size--;
    if (crossover) chose_badly = (atol(size) > atol(crossover)) == (strstr(choice, "proto LL ") != NULL);
    const char *winner = fake_text("REALNCCL_WINNER");
    if (winner && strstr(line, "AllReduce: ")) chose_badly = !strstr(choice, winner);
    note("choice");
  }
  return vfprintf(file, format, args);
}

static void unprotect(unsigned char *at, const char *name) {
  size_t page = sysconf(_SC_PAGESIZE), offset = (size_t)at % page;
  if (mprotect(at - offset, offset + PATCH_BYTES, PROT_READ | PROT_WRITE | PROT_EXEC)) die("cannot write to", name);
}

static unsigned char *put(unsigned char *at, const void *bytes, size_t size) { return mempcpy(at, bytes, size); }

// redirect overwrites the start of a function with a jump to target, or to missing(name) if target is NULL.
static void redirect(unsigned char *at, void *target, const char *name) {
  unprotect(at, name);
  if (!target) {
    target = missing;
    at = put(put(at, "\x48\xbf", 2), &name, 8); // mov rdi, name
  }
  at = put(put(at, "\x48\xb8", 2), &target, 8); // mov rax, target
  put(at, "\xff\xe0", 2);                       // jmp rax
}

static bool has_prefix(const char *text, const char *prefix) { return !strncmp(text, prefix, strlen(prefix)); }

static bool is_runtime(const char *name) { return has_prefix(name, "cuda") && name[4] >= 'A' && name[4] <= 'Z'; }

// A library as the loader has mapped it at base, and as a file.
struct library {
  unsigned char *base;
  const char *file;
  const Elf64_Shdr *sections;
};

static const char *symbol_name(struct library l, const Elf64_Shdr *table, const Elf64_Sym *symbol) {
  return l.file + l.sections[table->sh_link].sh_offset + symbol->st_name;
}

// patch_functions redirects functions that the library defines.
static void patch_functions(struct library l, const Elf64_Shdr *table, void *self) {
  const Elf64_Sym *symbols = (const void *)(l.file + table->sh_offset);
  for (const Elf64_Sym *symbol = symbols; symbol < symbols + table->sh_size / sizeof *symbols; symbol++) {
    const char *name = symbol_name(l, table, symbol);
    if (ELF64_ST_TYPE(symbol->st_info) != STT_FUNC || symbol->st_size < PATCH_BYTES || strchr(name, '.')) continue;
    if (!strcmp(name, "cudaStreamGetId")) cuda_12 = true;
    if (is_runtime(name)) redirect(l.base + symbol->st_value, dlsym(self, name), name);
    if (has_prefix(name, "_Z15ncclProxySaveOp")) redirect(l.base + symbol->st_value, drop_proxy_op, name);
  }
}

// patch_imports redirects the library's calls of the C library.
static void patch_imports(struct library l, const Elf64_Shdr *section) {
  const Elf64_Shdr *table = &l.sections[section->sh_link];
  const Elf64_Sym *symbols = (const void *)(l.file + table->sh_offset);
  const Elf64_Rela *relocations = (const void *)(l.file + section->sh_offset);
  for (const Elf64_Rela *r = relocations; r < relocations + section->sh_size / sizeof *r; r++) {
    const char *name = symbol_name(l, table, &symbols[ELF64_R_SYM(r->r_info)]);
    void *target = NULL;
    if (!strcmp(name, "recv")) target = patient_recv;
    if (!strcmp(name, "accept")) target = patient_accept;
    if (!strcmp(name, "vfprintf")) target = traced_vfprintf;
    if (!target) continue;
    unprotect(l.base + r->r_offset, name);
    put(l.base + r->r_offset, &target, sizeof target);
  }
}

static void patch(unsigned char *base, const char *file, void *self) {
  const Elf64_Ehdr *header = (const void *)file;
  struct library l = {base, file, (const void *)(file + header->e_shoff)};
  bool stripped = true;
  for (const Elf64_Shdr *section = l.sections; section < l.sections + header->e_shnum; section++) {
    if (section->sh_type == SHT_RELA) patch_imports(l, section);
    if (section->sh_type != SHT_SYMTAB) continue;
    patch_functions(l, section, self);
    stripped = false;
  }
  if (stripped) die("no symbol table in", "the real NCCL");
}

// set_defaults describes the fake node to NCCL, and keeps its sockets on loopback. A runner and its children are a host.
static void set_defaults(void) {
  char host[32];
  snprintf(host, sizeof host, "host-%d", getenv("BUSBW_LOCAL_RANK") ? getppid() : getpid());
  setenv("NCCL_HOSTID", host, 0);
  if (!fake_text("REALNCCL_OWN_NETWORK")) { // the machine has a network namespace and adapters of its own
    setenv("NCCL_SOCKET_IFNAME", "lo", 0);
    setenv("NCCL_IB_DISABLE", "1", 0);
  }
  setenv("NCCL_RAS_ENABLE", "0", 0);
  const char *topology = fake_text("REALNCCL_TOPOLOGY");
  if (topology) setenv("NCCL_TOPO_FILE", topology, 0);
}

void note(const char *event) {
  const char *path = fake_text("REALNCCL_TRACE");
  int fd = path ? open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600) : -1;
  if (fd < 0) return;
  dprintf(fd, "%s\n", event);
  close(fd);
}

__attribute__((constructor)) static void start(void) {
  Dl_info own, real;
  dladdr(start, &own);
  void *self = dlopen(own.dli_fname, RTLD_NOW | RTLD_NOLOAD);
  if (!self || !dladdr(dlsym(self, "ncclGetVersion"), &real)) die("no real NCCL beneath", own.dli_fname);
  struct stat info;
  int fd = open(real.dli_fname, O_RDONLY | O_CLOEXEC);
  if (fd < 0 || fstat(fd, &info)) die("cannot open", real.dli_fname);
  const char *file = mmap(NULL, info.st_size, PROT_READ, MAP_PRIVATE, fd, 0); // never unmapped: it holds the names
  if (file == MAP_FAILED) die("cannot map", real.dli_fname);
  close(fd);
  patch(real.dli_fbase, file, self);
  set_defaults();
}
