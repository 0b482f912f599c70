// A modelled clock for a thread that queues NCCL's collectives in one stream, and whose peers do the same. It moves only
// by these costs in ns, so load cannot disturb it. The launch is inferred from public logs of H100 nodes, the event is
// from NVIDIA/NVTX#3, and the others are made up.
#include "fake.h"

enum { LAUNCH = 4000, START = 4000, LATENCY = 6000, SEEN = 2000, TIMED_EVENT = 2500, BYTES_PER_NS = 370 };

__thread long fake_host_ns;      // tests read it on the thread itself
static __thread long stream_ns; // when the queued work ends

static void queue(long host, long stream) {
  fake_host_ns += host;
  stream_ns = (stream_ns > fake_host_ns + START ? stream_ns : fake_host_ns + START) + stream;
}

void fake_spend_collective(size_t bytes) { queue(LAUNCH, LATENCY + bytes / BYTES_PER_NS); }

void fake_spend_event(CUevent e) {
  if (!(e->flags & CU_EVENT_DISABLE_TIMING)) queue(TIMED_EVENT, TIMED_EVENT);
}

void fake_spend_wait(void) {
  if (fake_host_ns < stream_ns + SEEN) fake_host_ns = stream_ns + SEEN;
}
