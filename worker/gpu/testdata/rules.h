// How the fakes of CUDA, libibverbs and NCCL treat a program that breaks a rule of the vendor's.
//
// A real library may return an error, or do anything. A fake ends the process, so ignoring the result does not help.
// It also adds a line to the file "broken-rules" beside it, because nobody looks at the end of some processes.
// The tests that provide a fake fail if that file exists (gputest.Watch).
//
// A test that breaks a rule on purpose sets FAKE_LENIENT=1, and gets the vendor's error.
#ifndef RULES_H
#define RULES_H
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static inline void rule_broken(const char *function, const char *rule) {
  if (getenv("FAKE_LENIENT")) return;
  Dl_info me;
  char path[4096];
  if (!dladdr((void *)rule_broken, &me)) abort();
  snprintf(path, sizeof path, "%.*s/broken-rules", (int)(strrchr(me.dli_fname, '/') - me.dli_fname), me.dli_fname);
  FILE *f = fopen(path, "a");
  if (f) fprintf(f, "%s: %s\n", function, rule), fclose(f);
  fprintf(stderr, "broken rule: %s: %s\n", function, rule);
  abort(); // Go then prints the caller's stack
}

// RULE returns otherwise from the function unless holds.
#define RULE(holds, otherwise, rule)                               \
  do {                                                             \
    if (!(holds)) return rule_broken(__func__, rule), (otherwise); \
  } while (0)
#endif
