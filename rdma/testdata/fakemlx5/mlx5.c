// A fake libmlx5.so.1 for the devices of ../fakeverbs. A device has a data-direct interface if its first port has
// a file "data_direct", which no real machine has. It holds the path of that function; any other text means the device's own.
#define _GNU_SOURCE
#include "../../verbs.h"
#include "../../../worker/gpu/testdata/rules.h"
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

// The real one compares the device's provider. Here the name stands for that, also the one that udev gives on Spectrum-X.
bool mlx5dv_is_supported(struct rv_device *d) { return strncmp(d->name, "mlx5_", 5) == 0 || strncmp(d->name, "rdma_vf_", 8) == 0; }

int mlx5dv_get_data_direct_sysfs_path(struct rv_context *c, char *to, size_t size) {
  RULE(mlx5dv_is_supported(c->device), EOPNOTSUPP, "the context is one of another provider"); // mlx5dv_is_supported(3)
  char name[400], path[4096] = "";
  snprintf(name, sizeof name, "%s/ports/1/data_direct", c->device->ibdev_path);
  FILE *marker = fopen(name, "r");
  if (!marker) return ENODEV;
  int given = fscanf(marker, "%4095s", path) == 1 && path[0] == '/';
  fclose(marker);
  snprintf(name, sizeof name, "%s/device", c->device->ibdev_path);
  if (!given && !realpath(name, path)) return ENODEV;
  snprintf(to, size, "%s", strstr(path, "/devices/"));
  return 0;
}

// The rules are those of mlx5dv_reg_dmabuf_mr(3), and of reg_user_mr_dmabuf_by_data_direct in Linux.
struct rv_mr *mlx5dv_reg_dmabuf_mr(struct rv_pd *p, uint64_t off, size_t n, uint64_t iova, int fd, int access, int flags) {
  char path[4096];
  RULE(!(flags & ~RV_MLX5_DATA_DIRECT), (errno = EINVAL, NULL), "unknown flags");
  if (flags && fd >= 0) {
    RULE(iova % sysconf(_SC_PAGESIZE) == 0, (errno = EOPNOTSUPP, NULL), "the address must be aligned to a page");
    RULE(!mlx5dv_get_data_direct_sysfs_path(p->context, path, sizeof path), (errno = EINVAL, NULL), "the device has no data-direct function");
    RULE(!(fcntl(fd, F_GETFL) & O_NONBLOCK), (errno = EINVAL, NULL), "the dma-buf is mapped through C2C"); // NCCL, ncclTopoCheckGdr
  }
  struct rv_mr *(*reg)(struct rv_pd *, uint64_t, size_t, uint64_t, int, int) =
      dlsym(dlopen("libibverbs.so.1", RTLD_NOW | RTLD_NOLOAD), "ibv_reg_dmabuf_mr");
  return reg(p, off, n, iova, fd, access);
}
