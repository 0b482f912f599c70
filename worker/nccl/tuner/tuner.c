//go:build ignore

// An NCCL tuner plugin that applies the lines of NCCL_TUNER_CONFIG_FILE and changes nothing else (docs/reference/sweep.md). It
// runs inside training jobs, so it never fails: without a usable file, NCCL keeps its own choices.
// It needs only the C library, so that it can be mounted into a container. Loading it replaces the tuner of a network plugin, and
// disables the choice that NCCL_CTA_POLICY_EFFICIENCY makes.
#define _GNU_SOURCE
#include "api.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define COUNT(array) ((int)(sizeof(array) / sizeof *(array)))
#define LOG(log, level, ...) \
  if (log) log(level, SUBSYS_INIT | SUBSYS_TUNING, "tuner.c", __LINE__, "TUNER/busbw: " __VA_ARGS__)

enum { MAX_FILE_BYTES = 1 << 20, MAX_RULES = 1024, MAX_CHANNELS = 256, MIN_FIELDS = 8, MAX_FIELDS = 10, ANY = -1 };

// The lines after this one are for NVIDIA's example plugin. reports/compare/tuner.go writes it.
static const char end_marker[] = "# busbw: end";

static const char *const op_names[] = {"broadcast", "reduce", "allgather", "reducescatter", "allreduce"};
static const char *const algorithm_names[] = {"tree", "ring", "collnet_direct", "collnet_chain", "nvls", "nvls_tree", "pat"};
static const char *const protocol_names[] = {"ll", "ll128", "simple"};

// A line of the file.
struct rule {
  uint64_t min_bytes, max_bytes;
  int op, algorithm, protocol;
  int channels; // 0 or ANY: NCCL's own count
  int nodes, ranks, pipelined, registered;
};

// The rules of one communicator. It does not change after init.
struct tuner {
  size_t nodes, ranks;
  int count;
  struct rule rules[MAX_RULES];
};

static char *trim(char *text) {
  text += strspn(text, " \t\r");
  size_t length = strlen(text);
  while (length > 0 && strchr(" \t\r", text[length - 1])) text[--length] = '\0';
  return text;
}

static bool parse_name(const char *text, const char *const *names, int count, int *index) {
  for (*index = 0; *index < count; ++*index)
    if (!strcasecmp(text, names[*index])) return true;
  return false;
}

static bool parse_size(const char *text, uint64_t *size) {
  *size = 0;
  for (const char *c = text; *c; c++) {
    if (*c < '0' || *c > '9' || *size > (UINT64_MAX - (*c - '0')) / 10) return false;
    *size = *size * 10 + (*c - '0');
  }
  return *text != '\0';
}

// parse_count accepts 0 to max, and -1 for ANY.
static bool parse_count(const char *text, int max, int *count) {
  uint64_t size;
  *count = ANY;
  if (!strcmp(text, "-1")) return true;
  if (!parse_size(text, &size) || size > (uint64_t)max) return false;
  *count = (int)size;
  return true;
}

static bool parse_rule(char *line, struct rule *rule) {
  const char *fields[MAX_FIELDS] = {[MIN_FIELDS] = "-1", "-1"};
  int count = 0;
  while (line && count < MAX_FIELDS) fields[count++] = trim(strsep(&line, ","));
  return !line && count >= MIN_FIELDS &&
         parse_name(fields[0], op_names, COUNT(op_names), &rule->op) &&
         parse_size(fields[1], &rule->min_bytes) &&
         parse_size(fields[2], &rule->max_bytes) &&
         parse_name(fields[3], algorithm_names, COUNT(algorithm_names), &rule->algorithm) &&
         parse_name(fields[4], protocol_names, COUNT(protocol_names), &rule->protocol) &&
         parse_count(fields[5], MAX_CHANNELS, &rule->channels) &&
         parse_count(fields[6], INT_MAX, &rule->nodes) &&
         parse_count(fields[7], INT_MAX, &rule->ranks) &&
         parse_count(fields[8], INT_MAX, &rule->pipelined) &&
         parse_count(fields[9], 1, &rule->registered) &&
         rule->min_bytes <= rule->max_bytes;
}

static bool fits(int expected, int64_t actual) { return expected == ANY || expected == actual; }

// is_closing recognizes the closing lines also in a file that has lost its comments, and with them end_marker.
static bool is_closing(const struct rule *rule) {
  return rule->min_bytes == 0 && rule->max_bytes == UINT64_MAX && rule->algorithm == RING && rule->protocol == SIMPLE &&
         rule->channels == 0 && rule->nodes == ANY && rule->ranks == ANY;
}

// parse_file keeps the rules for this communicator. It logs line numbers, never text, because the path may be any file.
static void parse_file(struct tuner *tuner, char *text, const char *path, logger *log) {
  int invalid = 0, first_invalid = 0;
  if (!strncmp(text, "\xef\xbb\xbf", 3)) text += 3; // byte order mark
  for (int number = 1; text; number++) {
    char *line = trim(strsep(&text, "\n"));
    struct rule rule;
    if (!strcmp(line, end_marker)) break;
    if (*line == '\0' || *line == '#') continue;
    if (!parse_rule(line, &rule)) {
      if (invalid++ == 0) first_invalid = number;
      continue;
    }
    if (is_closing(&rule) || !fits(rule.nodes, tuner->nodes) || !fits(rule.ranks, tuner->ranks)) continue;
    if (tuner->count == MAX_RULES) {
      LOG(log, LOG_WARN, "%s: more than %d lines apply; ignoring line %d and the rest", path, MAX_RULES, number);
      break;
    }
    tuner->rules[tuner->count++] = rule;
  }
  if (invalid > 0) LOG(log, LOG_WARN, "%s: ignoring %d invalid line(s), first line %d", path, invalid, first_invalid);
  LOG(log, LOG_INFO, "%s: %d line(s) apply to %zu node(s) and %zu rank(s)", path, tuner->count, tuner->nodes, tuner->ranks);
}

// read_file fills text, which has MAX_FILE_BYTES + 1 zero bytes. It returns NULL or the reason for failure. O_NONBLOCK
// and pread keep it from waiting for a pipe or a terminal.
static const char *read_file(const char *path, char *text) {
  int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
  if (fd < 0) return strerror(errno);
  size_t size = 0;
  ssize_t got;
  do {
    got = pread(fd, text + size, MAX_FILE_BYTES + 1 - size, size);
    if (got > 0) size += got;
  } while (size <= MAX_FILE_BYTES && (got > 0 || (got < 0 && errno == EINTR)));
  const char *failure = got < 0 ? strerror(errno) : NULL;
  close(fd);
  if (failure) return failure;
  if (size > MAX_FILE_BYTES) return "it is larger than 1 MiB";
  return strlen(text) < size ? "it is not text" : NULL;
}

static int init(size_t ranks, size_t nodes, logger *log, void **context) {
  *context = NULL;
  const char *path = getenv("NCCL_TUNER_CONFIG_FILE");
  if (!path || !*path) {
    LOG(log, LOG_WARN, "NCCL_TUNER_CONFIG_FILE is not set; NCCL keeps its own choices");
    return NCCL_SUCCESS;
  }
  struct tuner *tuner = calloc(1, sizeof *tuner);
  char *text = calloc(1, MAX_FILE_BYTES + 1);
  const char *failure = tuner && text ? read_file(path, text) : "out of memory";
  if (failure) {
    LOG(log, LOG_WARN, "cannot read %s: %s; NCCL keeps its own choices", path, failure);
    free(tuner);
  } else {
    tuner->nodes = nodes;
    tuner->ranks = ranks;
    parse_file(tuner, text, path, log);
    *context = tuner;
  }
  free(text);
  return NCCL_SUCCESS;
}

static int init_with_constants(void **context, uint64_t comm, size_t ranks, size_t nodes, logger *log, void *domains, void *constants) {
  return init(ranks, nodes, log, context);
}

static int destroy(void *context) {
  free(context);
  return NCCL_SUCCESS;
}

// matches takes ANY for registered if NCCL does not tell. A rule that depends on it then does not match.
static bool matches(const struct rule *rule, int op, size_t bytes, int pipelined, int registered) {
  return rule->op == op && rule->min_bytes <= bytes && bytes <= rule->max_bytes && fits(rule->pipelined, pipelined) &&
         fits(rule->registered, registered);
}

// NCCL limits a channel count to the channels that exist, except with CollNet (scheduleCollTasksToPlan in src/enqueue.cc).
static bool uses_collnet(const struct tuner *tuner, int algorithm) {
  return algorithm == COLLNET_DIRECT || algorithm == COLLNET_CHAIN || (algorithm == NVLS && tuner->nodes > 1);
}

static int choose(void *context, int op, size_t bytes, int pipelined, float *costs, int algorithms, int protocols, int registered,
                  int *channels) {
  const struct tuner *tuner = context;
  for (int i = 0; tuner && i < tuner->count; i++) {
    const struct rule *rule = &tuner->rules[i];
    if (!matches(rule, op, bytes, pipelined, registered) || rule->algorithm >= algorithms || rule->protocol >= protocols) continue;
    float *cost = &costs[rule->algorithm * protocols + rule->protocol];
    if (*cost < 0) continue;
    *cost = 0;
    if (rule->channels > 0 && !uses_collnet(tuner, rule->algorithm)) *channels = rule->channels;
    break;
  }
  return NCCL_SUCCESS;
}

static int choose_without_registration(void *context, int op, size_t bytes, int pipelined, float *costs, int algorithms, int protocols,
                                       int *channels) {
  return choose(context, op, bytes, pipelined, costs, algorithms, protocols, ANY, channels);
}

// is_safe reports whether a rule works on any hardware. NCCL 2.21 neither tells what is usable nor checks the answer,
// and LL128 corrupts data where it is unsupported.
static bool is_safe(const struct tuner *tuner, const struct rule *rule, bool nvls) {
  if (rule->protocol == LL128 || rule->channels > 0) return false;
  if (rule->algorithm == RING) return true;
  if (rule->op != ALL_REDUCE) return false;
  return rule->algorithm == TREE || (nvls && rule->protocol == SIMPLE && rule->algorithm == (tuner->nodes > 1 ? NVLS_TREE : NVLS));
}

static int choose_without_costs(void *context, int op, size_t bytes, int collnet, int nvls, int pipelined, int *algorithm, int *protocol,
                                int *channels) {
  const struct tuner *tuner = context;
  if (!tuner || getenv("NCCL_ALGO") || getenv("NCCL_PROTO")) return NCCL_SUCCESS; // these may exclude a rule's choice
  for (int i = 0; i < tuner->count; i++) {
    const struct rule *rule = &tuner->rules[i];
    if (!matches(rule, op, bytes, pipelined, ANY) || !is_safe(tuner, rule, nvls)) continue;
    *algorithm = rule->algorithm;
    *protocol = rule->protocol;
    break;
  }
  return NCCL_SUCCESS;
}

const struct tuner_v2 ncclTunerPlugin_v2 = {"busbw", init, choose_without_costs, destroy};        // NCCL 2.21
const struct tuner_v3 ncclTunerPlugin_v3 = {"busbw", init, choose_without_registration, destroy}; // 2.22
const struct tuner_v4 ncclTunerPlugin_v4 = {"busbw", init, choose, destroy};                      // 2.24
const struct tuner_v5 ncclTunerPlugin_v5 = {"busbw", init_with_constants, choose, destroy};       // 2.28
const struct tuner_v6 ncclTunerPlugin_v6 = {{"busbw", init_with_constants, choose, destroy}, NULL}; // 2.30
