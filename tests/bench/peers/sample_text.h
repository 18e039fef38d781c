// The values that the C clients compress.
#ifndef BARNABAS_TESTS_BENCH_PEERS_SAMPLE_TEXT_H_
#define BARNABAS_TESTS_BENCH_PEERS_SAMPLE_TEXT_H_

#include <stdio.h>
#include <stdlib.h>

// Returns at least `size` bytes of JSON, as the log of a service has them.
static inline char* make_text(long size) {
  enum { kLineMax = 256 };
  char* text = (char*)malloc(size + kLineMax);
  for (long at = 0, id = 0; at < size; id++)
    at += snprintf(text + at, kLineMax,
                   "{\"id\":%ld,\"level\":\"INFO\",\"service\":\"checkout\","
                   "\"path\":\"/api/orders/%ld\",\"status\":200,\"ms\":%ld}\n",
                   id, random() % 100000, random() % 500);
  return text;
}

#endif  // BARNABAS_TESTS_BENCH_PEERS_SAMPLE_TEXT_H_
