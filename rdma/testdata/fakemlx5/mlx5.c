// A fake libmlx5.so.1 for the devices of ../fakeverbs. A device has a data-direct interface if its first port has
// a file "data_direct", which no real machine has.
#define _GNU_SOURCE
#include "../../verbs.h"
#include "../../../worker/gpu/testdata/rules.h"
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

bool mlx5dv_is_supported(struct rv_device *d) { return strncmp(d->name, "mlx5_", 5) == 0; }

int mlx5dv_get_data_direct_sysfs_path(struct rv_context *c, char *to, size_t size) {
  RULE(mlx5dv_is_supported(c->device), EOPNOTSUPP, "the context is one of another provider"); // mlx5dv_is_supported(3)
  char marker[400];
  snprintf(marker, sizeof marker, "%s/ports/1/data_direct", c->device->ibdev_path);
  if (access(marker, F_OK)) return ENODEV;
  snprintf(to, size, "/devices/pci0009:00/0009:03:00.0");
  return 0;
}
