/* A fake libnvidia-ml.so.1 for a node whose NVLinks lead to switches. It is built against go-nvml's nvml.h, so all
 * structs have their real layout. Traffic counters advance by 1 MiB per reading.
 *
 * Environment variables:
 *   FAKE_GPUS    number of GPUs
 *   FAKE_LINKS   links per GPU (or -DLINKS)
 *   FAKE_DOWN    inactive links, "GPU:LINK,…" (or -DDOWN)
 *   FAKE_INIT    return value of nvmlInit
 *   FAKE_LOST    index of a GPU that has fallen off the bus
 *   FAKE_C2C     NVLink-C2C: 0 off, 1 on, 2 the call fails; unset: not supported
 *   FAKE_BUSY=0  no processes and no throttling
 *
 * Macros:
 *   BUS    PCI bus of the first GPU
 *   OLD    an old driver that lacks most functions
 *   WHOLE  read values from fakenvml.conf beside the library: KEY=VALUE for all GPUs, INDEX.KEY=VALUE for one.
 *          The value "-" means not supported, and "!N" the error N. "first_throttle" replaces "throttle" in a GPU's first
 *          reading, and "registration_ms" is how long the fabric state is "in progress" after each start of the GPUs.
 *          "training_ms" is how long the links are inactive after it. These three need the driver's state (driver_state.h). */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#define NVML_NO_UNVERSIONED_FUNC_DEFS 1
#include <time.h>
#include "nvml.h"
#include "../../gpu/testdata/driver_state.h"
#ifndef DOWN
#define DOWN ""
#endif
#ifndef LINKS
#define LINKS 18
#endif
#ifndef BUS
#define BUS 0x1b
#endif

static char devices[64];
static unsigned long long reads;
static int index_of(nvmlDevice_t d) { return (int)(*(char **)&d - devices); } /* go-nvml's handle is a struct of one pointer */

/* Returns the configured value for a GPU (−1: the driver), or NULL. The last matching line wins. */
static const char *said(int gpu, const char *key) {
    static char text[1 << 16];
    static int known;
#ifdef WHOLE
    Dl_info me;
    char path[4096];
    if (!known && dladdr((void *)said, &me)) {
        snprintf(path, sizeof path, "%.*s/fakenvml.conf", (int)(strrchr(me.dli_fname, '/') - me.dli_fname), me.dli_fname);
        FILE *f = fopen(path, "r");
        if (f) text[fread(text, 1, sizeof text - 2, f)] = 0, fclose(f);
        for (char *c = text; *c; c++) if (*c == '\n') *c = 0;
    }
#endif
    known = 1;
    const char *found = NULL;
    char one[64];
    snprintf(one, sizeof one, "%d.%s", gpu, key);
    for (const char *s = text; *s; s += strlen(s) + 1)
        for (int i = 0; i < 2; i++) {
            const char *k = i ? one : key;
            if (!strncmp(s, k, strlen(k)) && s[strlen(k)] == '=') found = s + strlen(k) + 1;
        }
    return found;
}
static double fact(nvmlDevice_t d, const char *key, double otherwise) { const char *s = said(index_of(d), key); return s && *s ? strtod(s, NULL) : otherwise; }
#define TELL(d, key, to, otherwise) do { const char *s_ = said(index_of(d), key); if (s_ && *s_ == '-') return NVML_ERROR_NOT_SUPPORTED; if (s_ && *s_ == '!') return atoi(s_ + 1); *(to) = fact(d, key, otherwise); return NVML_SUCCESS; } while (0)
static int number(const char *name, int otherwise) {
    const char *s = getenv(name);
    if (!s) s = said(-1, name);
    return s && *s ? atoi(s) : otherwise;
}
static int is_down(int gpu, int link) {
    const char *s = getenv("FAKE_DOWN");
    if (!s) s = said(-1, "FAKE_DOWN");
    if (!s) s = DOWN;
    for (int g, l; s && sscanf(s, "%d:%d", &g, &l) == 2; s = strchr(s, ',') ? strchr(s, ',') + 1 : NULL)
        if (g == gpu && l == link) return 1;
    return 0;
}
static void address(nvmlPciInfo_t *p, const char *at) { /* "0000:19:00.0" */
    unsigned domain = 0, bus = 0, dev = 0, fn = 0;
    sscanf(at, "%x:%x:%x.%x", &domain, &bus, &dev, &fn);
    memset(p, 0, sizeof *p);
    p->domain = domain, p->bus = bus, p->device = dev;
    snprintf(p->busId, sizeof p->busId, "%08X:%02X:%02X.%X", domain, bus, dev, fn);
}
static void bus_id(nvmlPciInfo_t *p, unsigned bus) {
    memset(p, 0, sizeof *p);
    p->bus = bus;
    snprintf(p->busId, sizeof p->busId, "00000000:%02X:00.0", bus);
}

static int client = -1; /* nvml.h: a handle initializes its GPU; nvmlInit does not */
static double replays(nvmlDevice_t d) { long n = driver_size("replays"); return fact(d, "replays", 3) + (!index_of(d) && n > 0 ? n : 0); }
static double ms_since_start(void) {
    struct stat s;
    struct timespec now;
    int fd = driver_file("starts", 0);
    if (fd < 0) return 1e12;
    fstat(fd, &s), close(fd), clock_gettime(CLOCK_REALTIME, &now);
    return (now.tv_sec - s.st_mtim.tv_sec) * 1e3 + (now.tv_nsec - s.st_mtim.tv_nsec) / 1e6;
}

nvmlReturn_t nvmlInit_v2(void) {
    if (driver_size("slow_context") >= 0) sleep(1);
    return number("FAKE_INIT", 0);
}
nvmlReturn_t nvmlShutdown(void) {
    if (client >= 0) close(client);
    client = -1;
    return NVML_SUCCESS;
}
const char *nvmlErrorString(nvmlReturn_t r) { return r == NVML_SUCCESS ? "Success" : r == NVML_ERROR_UNKNOWN ? "Unknown Error" : "another error"; }
nvmlReturn_t nvmlDeviceGetCount_v2(unsigned *n) { *n = number("FAKE_GPUS", 8); return NVML_SUCCESS; }
nvmlReturn_t nvmlDeviceGetHandleByIndex_v2(unsigned i, nvmlDevice_t *d) {
    if ((int)i == number("FAKE_LOST", -1)) return NVML_ERROR_GPU_IS_LOST;
    if (client < 0) client = driver_open();
    char *p = devices + i;
    memcpy(d, &p, sizeof p);
    return NVML_SUCCESS;
}
nvmlReturn_t nvmlDeviceGetPciInfo_v3(nvmlDevice_t d, nvmlPciInfo_t *p) {
    const char *at = said(index_of(d), "pci");
    if (at) address(p, at);
    else bus_id(p, BUS + 0x10 * index_of(d));
    return NVML_SUCCESS;
}
nvmlReturn_t nvmlDeviceGetName(nvmlDevice_t d, char *s, unsigned n) { 
    const char *name = said(index_of(d), "name");
    snprintf(s, n, "%s", name ? name : "NVIDIA H100 80GB HBM3");
    return NVML_SUCCESS;
}
nvmlReturn_t nvmlDeviceGetSerial(nvmlDevice_t d, char *s, unsigned n) { snprintf(s, n, "165000000%04d", index_of(d)); return NVML_SUCCESS; }
nvmlReturn_t nvmlDeviceGetUUID(nvmlDevice_t d, char *s, unsigned n) { snprintf(s, n, "GPU-00000000-0000-0000-0000-%012d", index_of(d)); return NVML_SUCCESS; }

#ifndef OLD
/* "used" includes what the driver reserves. The default is that of an idle H200. */
nvmlReturn_t nvmlDeviceGetMemoryInfo(nvmlDevice_t d, nvmlMemory_t *m) { m->used = fact(d, "memory_used", 644939776); m->free = 0; TELL(d, "memory", &m->total, 85520809984.0); }
nvmlReturn_t nvmlDeviceGetCudaComputeCapability(nvmlDevice_t d, int *major, int *minor) { int cc = fact(d, "cc", 90); *major = cc / 10; *minor = cc % 10; return NVML_SUCCESS; }
nvmlReturn_t nvmlDeviceGetC2cModeInfoV(nvmlDevice_t d, nvmlC2cModeInfo_v1_t *c) {
    int on = fact(d, "c2c", number("FAKE_C2C", -1));
    c->isC2cEnabled = on > 0;
    return on == 2 ? NVML_ERROR_UNKNOWN : on < 0 ? NVML_ERROR_NOT_SUPPORTED : NVML_SUCCESS;
}
nvmlReturn_t nvmlDeviceGetCurrPcieLinkGeneration(nvmlDevice_t d, unsigned *v) { TELL(d, "pcie_gen", v, 1); }
nvmlReturn_t nvmlDeviceGetMaxPcieLinkGeneration(nvmlDevice_t d, unsigned *v) { TELL(d, "pcie_gen_max", v, 5); }
nvmlReturn_t nvmlDeviceGetCurrPcieLinkWidth(nvmlDevice_t d, unsigned *v) { TELL(d, "pcie_width", v, 16); }
nvmlReturn_t nvmlDeviceGetMaxPcieLinkWidth(nvmlDevice_t d, unsigned *v) { TELL(d, "pcie_width_max", v, 16); }
nvmlReturn_t nvmlDeviceGetEccMode(nvmlDevice_t d, nvmlEnableState_t *now, nvmlEnableState_t *pending) { *pending = 1; TELL(d, "ecc", now, 1); }
nvmlReturn_t nvmlDeviceGetTotalEccErrors(nvmlDevice_t d, nvmlMemoryErrorType_t t, nvmlEccCounterType_t c, unsigned long long *v) {
    if (c != NVML_VOLATILE_ECC) return NVML_ERROR_NOT_SUPPORTED;
    if (t == NVML_MEMORY_ERROR_TYPE_CORRECTED) TELL(d, "ecc_corrected", v, 7);
    TELL(d, "ecc_uncorrected", v, 0);
}
nvmlReturn_t nvmlDeviceGetRemappedRows(nvmlDevice_t d, unsigned *corr, unsigned *unc, unsigned *pending, unsigned *failed) {
    *corr = 4; *unc = fact(d, "remapped", 2); *failed = fact(d, "remap_failed", 0);
    TELL(d, "remap_pending", pending, 1);
}
nvmlReturn_t nvmlDeviceGetRetiredPages(nvmlDevice_t d, nvmlPageRetirementCause_t c, unsigned *n, unsigned long long *a) { return NVML_ERROR_NOT_SUPPORTED; }
nvmlReturn_t nvmlDeviceGetRetiredPagesPendingStatus(nvmlDevice_t d, nvmlEnableState_t *v) { return NVML_ERROR_NOT_SUPPORTED; }
nvmlReturn_t nvmlDeviceGetCurrentClocksEventReasons(nvmlDevice_t d, unsigned long long *v) {
    char name[32];
    snprintf(name, sizeof name, "throttle%d", index_of(d));
    if (said(index_of(d), "first_throttle") && driver_size(name) < 0) {
        driver_count(name);
        TELL(d, "first_throttle", v, 0);
    }
    TELL(d, "throttle", v, number("FAKE_BUSY", 1) ? 0x1 | 0x40 : 0x1);
}
nvmlReturn_t nvmlDeviceGetClockInfo(nvmlDevice_t d, nvmlClockType_t t, unsigned *v) { TELL(d, "clock", v, t == NVML_CLOCK_SM ? 345 : 0); }
nvmlReturn_t nvmlDeviceGetMaxClockInfo(nvmlDevice_t d, nvmlClockType_t t, unsigned *v) { TELL(d, "clock_max", v, t == NVML_CLOCK_SM ? 1980 : 0); }
nvmlReturn_t nvmlDeviceGetPowerUsage(nvmlDevice_t d, unsigned *v) { TELL(d, "power_mw", v, 71500); }
nvmlReturn_t nvmlDeviceGetPersistenceMode(nvmlDevice_t d, nvmlEnableState_t *v) {
    if (!said(index_of(d), "persistence")) return NVML_ERROR_NO_PERMISSION;
    TELL(d, "persistence", v, 1);
}
nvmlReturn_t nvmlDeviceGetComputeRunningProcesses_v3(nvmlDevice_t d, unsigned *n, nvmlProcessInfo_t *p) {
    int pid = fact(d, "pid", number("FAKE_BUSY", 1) ? 4242 : 0);
    if (!pid) pid = driver_other_process(index_of(d));
    *n = pid > 0, p[0].pid = pid;
    return NVML_SUCCESS;
}
nvmlReturn_t nvmlDeviceGetGpuFabricInfoV(nvmlDevice_t d, nvmlGpuFabricInfoV_t *f) {
    if (f->version != nvmlGpuFabricInfo_v2) return NVML_ERROR_ARGUMENT_VERSION_MISMATCH;
    memset(f->clusterUuid, fact(d, "cluster", 0xab), sizeof f->clusterUuid);
    f->status = fact(d, "fabric_status", NVML_SUCCESS);
    f->cliqueId = fact(d, "clique", 3);
    f->healthMask = fact(d, "fabric_health", 0x1aa); // no fault in any field
    if (ms_since_start() < fact(d, "registration_ms", 0)) return f->state = NVML_GPU_FABRIC_STATE_IN_PROGRESS, NVML_SUCCESS;
    TELL(d, "fabric", &f->state, NVML_GPU_FABRIC_STATE_COMPLETED);
}
nvmlReturn_t nvmlDeviceGetNvLinkState(nvmlDevice_t d, unsigned l, nvmlEnableState_t *s) {
    if ((int)l >= fact(d, "links", number("FAKE_LINKS", LINKS))) return NVML_ERROR_INVALID_ARGUMENT;
    *s = !is_down(index_of(d), l) && ms_since_start() >= fact(d, "training_ms", 0);
    return NVML_SUCCESS;
}
nvmlReturn_t nvmlDeviceGetNvLinkVersion(nvmlDevice_t d, unsigned l, unsigned *v) { *v = 7; return NVML_SUCCESS; } // as an H100's driver does; NVML_NVLINK_VERSION_4_0 is 6
nvmlReturn_t nvmlDeviceGetNvLinkRemoteDeviceType(nvmlDevice_t d, unsigned l, nvmlIntNvLinkDeviceType_t *t) { TELL(d, "remote", t, NVML_NVLINK_DEVICE_TYPE_SWITCH); }
nvmlReturn_t nvmlDeviceGetNvLinkRemotePciInfo_v2(nvmlDevice_t d, unsigned l, nvmlPciInfo_t *p) {
    char key[32];
    snprintf(key, sizeof key, "link%u_pci", l); // falls back to the value for all links
    const char *at = said(index_of(d), key);
    if (!at) at = said(index_of(d), "link_pci");
    if (at && *at == '-') return NVML_ERROR_NOT_SUPPORTED;
    if (at) address(p, at);
    else bus_id(p, 7 + l % 4);
    return NVML_SUCCESS;
}
nvmlReturn_t nvmlDeviceGetNvLinkErrorCounter(nvmlDevice_t d, unsigned l, nvmlNvLinkErrorCounter_t c, unsigned long long *v) {
    *v = c == NVML_NVLINK_ERROR_DL_REPLAY && l == 5 ? replays(d) : 0;
    return NVML_SUCCESS;
}
#ifdef WHOLE /* other tests need these functions to be absent */
nvmlReturn_t nvmlDeviceGetTemperature(nvmlDevice_t d, nvmlTemperatureSensors_t t, unsigned *v) { TELL(d, "temperature", v, 34); }
nvmlReturn_t nvmlDeviceGetEnforcedPowerLimit(nvmlDevice_t d, unsigned *v) { TELL(d, "power_limit_mw", v, 700000); }
nvmlReturn_t nvmlDeviceGetPowerManagementLimitConstraints(nvmlDevice_t d, unsigned *least, unsigned *most) { *least = 200000; TELL(d, "power_most_mw", most, 700000); }
nvmlReturn_t nvmlDeviceGetPowerManagementDefaultLimit(nvmlDevice_t d, unsigned *v) { TELL(d, "power_default_mw", v, number("power_limit_mw", 700000)); } // that of all GPUs
nvmlReturn_t nvmlDeviceGetSramEccErrorStatus(nvmlDevice_t d, nvmlEccSramErrorStatus_t *s) {
    if (s->version != nvmlEccSramErrorStatus_v1) return NVML_ERROR_ARGUMENT_VERSION_MISMATCH;
    TELL(d, "sram_exceeded", &s->bThresholdExceeded, 0);
}
nvmlReturn_t nvmlDeviceGetRepairStatus(nvmlDevice_t d, nvmlRepairStatus_t *s) {
    if (s->version != nvmlRepairStatus_v1) return NVML_ERROR_ARGUMENT_VERSION_MISMATCH;
    s->bTpcRepairPending = fact(d, "tpc_repair", 0);
    TELL(d, "channel_repair", &s->bChannelRepairPending, 0);
}
nvmlReturn_t nvmlDeviceGetUnrepairableMemoryFlag_v1(nvmlDevice_t d, nvmlUnrepairableMemoryStatus_v1_t *s) { TELL(d, "unrepairable", &s->bUnrepairableMemory, 0); }
nvmlReturn_t nvmlDeviceGetUtilizationRates(nvmlDevice_t d, nvmlUtilization_t *u) { u->memory = 0; TELL(d, "busy", &u->gpu, 0); }
nvmlReturn_t nvmlDeviceGetMigMode(nvmlDevice_t d, unsigned *now, unsigned *pending) { *pending = 0; TELL(d, "mig", now, 0); }
nvmlReturn_t nvmlDeviceGetDisplayActive(nvmlDevice_t d, nvmlEnableState_t *v) { TELL(d, "display", v, 0); }
nvmlReturn_t nvmlDeviceGetVirtualizationMode(nvmlDevice_t d, nvmlGpuVirtualizationMode_t *v) { TELL(d, "virtualization", v, 0); }
nvmlReturn_t nvmlDeviceGetPcieReplayCounter(nvmlDevice_t d, unsigned *v) { TELL(d, "pcie_replays", v, 0); }
#endif
/* Returns an error counter of NVLink 5, or -1 for another field. Its key is "linkLINK_NAME": "0.link14_recoveries=505". */
static double nvlink5_count(nvmlDevice_t d, unsigned field, unsigned link) {
    const char *name;
    switch (field) {
    case NVML_FI_DEV_NVLINK_COUNT_MALFORMED_PACKET_ERRORS: name = "malformed"; break;
    case NVML_FI_DEV_NVLINK_COUNT_BUFFER_OVERRUN_ERRORS: name = "overruns"; break;
    case NVML_FI_DEV_NVLINK_COUNT_RCV_ERRORS: name = "rcv_errors"; break;
    case NVML_FI_DEV_NVLINK_COUNT_RCV_REMOTE_ERRORS: name = "remote_errors"; break;
    case NVML_FI_DEV_NVLINK_COUNT_RCV_GENERAL_ERRORS: name = "general_errors"; break;
    case NVML_FI_DEV_NVLINK_COUNT_LOCAL_LINK_INTEGRITY_ERRORS: name = "integrity_errors"; break;
    case NVML_FI_DEV_NVLINK_COUNT_XMIT_DISCARDS: name = "discards"; break;
    case NVML_FI_DEV_NVLINK_COUNT_LINK_RECOVERY_SUCCESSFUL_EVENTS: name = "recoveries"; break;
    case NVML_FI_DEV_NVLINK_COUNT_LINK_RECOVERY_FAILED_EVENTS: name = "failed_recoveries"; break;
    case NVML_FI_DEV_NVLINK_COUNT_EFFECTIVE_ERRORS: name = "effective_errors"; break;
    case NVML_FI_DEV_NVLINK_COUNT_SYMBOL_ERRORS: name = "symbol_errors"; break;
    case NVML_FI_DEV_NVLINK_COUNT_LINK_RECOVERY_EVENTS: /* nvml.h: whatever their result */
        return nvlink5_count(d, NVML_FI_DEV_NVLINK_COUNT_LINK_RECOVERY_SUCCESSFUL_EVENTS, link) +
               nvlink5_count(d, NVML_FI_DEV_NVLINK_COUNT_LINK_RECOVERY_FAILED_EVENTS, link);
    default: return -1;
    }
    char key[48];
    snprintf(key, sizeof key, "link%u_%s", link, name);
    return fact(d, key, 0);
}
nvmlReturn_t nvmlDeviceGetFieldValues(nvmlDevice_t d, int n, nvmlFieldValue_t *v) {
    reads++;
    int nvlink5 = fact(d, "cc", 90) >= 100;
    for (int i = 0; i < n; i++) {
        v[i].nvmlReturn = v[i].scopeId && (int)v[i].scopeId >= fact(d, "links", number("FAKE_LINKS", LINKS)) ? NVML_ERROR_INVALID_ARGUMENT : NVML_SUCCESS;
        v[i].valueType = NVML_VALUE_TYPE_UNSIGNED_LONG_LONG;
        double count = nvlink5 ? nvlink5_count(d, v[i].fieldId, v[i].scopeId) : -1;
        if (count >= 0) {
            v[i].value.ullVal = count;
            continue;
        }
        const char *action = v[i].fieldId == NVML_FI_DEV_GET_GPU_RECOVERY_ACTION ? said(index_of(d), "recovery") : NULL;
        if (action && *action == '-') v[i].nvmlReturn = NVML_ERROR_NOT_SUPPORTED;
        if (nvlink5 && v[i].fieldId == NVML_FI_DEV_NVLINK_ERROR_DL_REPLAY) v[i].nvmlReturn = NVML_ERROR_NOT_SUPPORTED; /* nvml.h */
        switch (v[i].fieldId) {
        case NVML_FI_DEV_ECC_SBE_VOL_TOTAL: v[i].value.ullVal = fact(d, "ecc_corrected", 7); break;
        case NVML_FI_DEV_ECC_DBE_VOL_TOTAL: v[i].value.ullVal = fact(d, "ecc_uncorrected", 0); break;
        case NVML_FI_DEV_NVLINK_ERROR_DL_REPLAY: v[i].value.ullVal = v[i].scopeId == 5 ? replays(d) : 0; break;
        case NVML_FI_DEV_NVLINK_ERROR_DL_CRC: /* nvml.h: not on NVLink 5 */
            if (nvlink5) v[i].nvmlReturn = NVML_ERROR_NOT_SUPPORTED;
            v[i].value.ullVal = 0;
            break;
        case NVML_FI_DEV_GET_GPU_RECOVERY_ACTION: v[i].valueType = NVML_VALUE_TYPE_UNSIGNED_INT; v[i].value.uiVal = fact(d, "recovery", 0); break;
        case NVML_FI_DEV_NVLINK_GET_SPEED: v[i].valueType = NVML_VALUE_TYPE_UNSIGNED_INT; v[i].value.uiVal = fact(d, "link_mbps", 26562); break;
        case NVML_FI_DEV_NVLINK_THROUGHPUT_DATA_TX:
        case NVML_FI_DEV_NVLINK_THROUGHPUT_DATA_RX: v[i].valueType = NVML_VALUE_TYPE_UNSIGNED_LONG_LONG; v[i].value.ullVal = 1024 * reads; break;
        case NVML_FI_DEV_PCIE_COUNT_TX_BYTES: /* nvml.h: they wrap. A real H200 gave neither with 64 bits. */
        case NVML_FI_DEV_PCIE_COUNT_RX_BYTES: v[i].valueType = NVML_VALUE_TYPE_UNSIGNED_INT; v[i].value.uiVal = 1048576 * reads; break;
        default: v[i].nvmlReturn = NVML_ERROR_NOT_SUPPORTED;
        }
    }
    return NVML_SUCCESS;
}
#endif
