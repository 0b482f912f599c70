// The fake NVML, with the calls that only NCCL makes.
#define nvmlDeviceGetFieldValues common_field_values
#include "../../../nvml/testdata/fakenvml.c"
#undef nvmlDeviceGetFieldValues

nvmlReturn_t nvmlInit(void) { return NVML_SUCCESS; }
nvmlReturn_t nvmlDeviceGetHandleByIndex(unsigned i, nvmlDevice_t *d) { return nvmlDeviceGetHandleByIndex_v2(i, d); }
nvmlReturn_t nvmlDeviceGetIndex(nvmlDevice_t d, unsigned *i) { return *i = index_of(d), NVML_SUCCESS; }

nvmlReturn_t nvmlDeviceGetHandleByPciBusId(const char *id, nvmlDevice_t *d) {
  nvmlPciInfo_t want, have;
  address(&want, id);
  for (int i = 0; i < number("FAKE_GPUS", 8); i++) {
    nvmlDeviceGetHandleByIndex_v2(i, d);
    nvmlDeviceGetPciInfo_v3(*d, &have);
    if (!strcmp(want.busId, have.busId)) return NVML_SUCCESS;
  }
  return NVML_ERROR_NOT_FOUND;
}

nvmlReturn_t nvmlDeviceGetP2PStatus(nvmlDevice_t a, nvmlDevice_t b, nvmlGpuP2PCapsIndex_t c, nvmlGpuP2PStatus_t *status) {
  return *status = NVML_P2P_STATUS_OK, NVML_SUCCESS;
}

nvmlReturn_t nvmlDeviceGetNvLinkCapability(nvmlDevice_t d, unsigned link, nvmlNvLinkCapability_t c, unsigned *can) {
  return *can = link < fact(d, "links", 0), NVML_SUCCESS;
}

// NCCL takes a remote end that is not in sysfs for an NVSwitch.
nvmlReturn_t nvmlDeviceGetNvLinkRemotePciInfo(nvmlDevice_t d, unsigned link, nvmlPciInfo_t *p) {
  *p = (nvmlPciInfo_t){.busIdLegacy = "fffffff:ffff:ff"};
  return NVML_SUCCESS;
}

nvmlReturn_t nvmlDeviceGetFieldValues(nvmlDevice_t d, int n, nvmlFieldValue_t *v) {
  common_field_values(d, n, v);
  for (int i = 0; i < n; i++) {
    int c2c = fact(d, "c2c", 0) > 0, value = -1;
    if (v[i].fieldId == NVML_FI_DEV_NVLINK_GET_STATE) value = !is_down(index_of(d), v[i].scopeId);
    if (c2c && v[i].fieldId == NVML_FI_DEV_C2C_LINK_COUNT) value = 5;
    if (c2c && v[i].fieldId == NVML_FI_DEV_C2C_LINK_GET_STATUS) value = 1;
    if (c2c && v[i].fieldId == NVML_FI_DEV_C2C_LINK_GET_MAX_BW) value = 44712; // MB/s
    if (value >= 0) v[i].nvmlReturn = NVML_SUCCESS, v[i].valueType = NVML_VALUE_TYPE_UNSIGNED_INT, v[i].value.ullVal = value;
  }
  return NVML_SUCCESS;
}
