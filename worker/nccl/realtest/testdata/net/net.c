// A network plugin (API v8) with up to eight 400G ports and GPUDirect RDMA, so that NCCL plans as on a real node. It connects
// to anything and carries nothing.
#include <stddef.h>
#include <stdint.h>

int fake_env(const char *name, int otherwise);

enum { SUCCESS = 0, PORTS = 8, HOST_AND_CUDA_POINTERS = 3 };

struct properties {
  const char *name, *pci_path;
  uint64_t guid;
  int pointers, global_registration, mbps, port;
  float latency;
  int max_comms, max_receives, device_type, device_version;
};

static char handle; // of every connection and registration

static int succeed(void) { return SUCCESS; }

static int devices(int *count) {
  *count = fake_env("REALNCCL_PORTS", PORTS);
  return SUCCESS;
}

static int get_properties(int device, struct properties *out) {
  static const char *const names[PORTS] = {"rail0", "rail1", "rail2", "rail3", "rail4", "rail5", "rail6", "rail7"};
  *out = (struct properties){.name = names[device], .guid = device + 1, .pointers = HOST_AND_CUDA_POINTERS,
                             .mbps = 400000, .port = 1, .max_comms = 1 << 16, .max_receives = 8};
  return SUCCESS;
}

static int open_connection(int device, void *address, void **connection) {
  *connection = &handle;
  return SUCCESS;
}

static int accept_connection(void *listener, void **connection) { return open_connection(0, NULL, connection); }
static int register_memory(void *connection, void *at, size_t size, int type, void **out) { return open_connection(0, NULL, out); }

const struct {
  const char *name;
  void *init, *devices, *get_properties, *listen, *connect, *accept, *register_memory, *register_dma_buf, *deregister_memory;
  void *send, *receive, *flush, *test, *close_send, *close_receive, *close_listen, *device_memory, *receive_consumed;
} ncclNetPlugin_v8 = {
    .name = "Rails",
    .init = succeed,
    .devices = devices,
    .get_properties = get_properties,
    .listen = open_connection,
    .connect = open_connection,
    .accept = accept_connection,
    .register_memory = register_memory,
    .deregister_memory = succeed,
    .close_send = succeed,
    .close_receive = succeed,
    .close_listen = succeed,
};
