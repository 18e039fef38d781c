// The clocks of the C clients in this folder.
#ifndef BARNABAS_TESTS_BENCH_PEERS_CLOCKS_H_
#define BARNABAS_TESTS_BENCH_PEERS_CLOCKS_H_

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static double seconds_of(clockid_t clock) {
  struct timespec t;
  if (clock_gettime(clock, &t)) {
    perror("reading a clock");
    exit(1);
  }
  return (double)t.tv_sec + (double)t.tv_nsec * 1e-9;
}

static double now(void) { return seconds_of(CLOCK_MONOTONIC); }

static inline struct timespec timespec_of(double seconds) {
  time_t whole = (time_t)seconds;
  return (struct timespec){whole, (long)((seconds - (double)whole) * 1e9)};
}

// Returns the processor time of the processes in the variable SERVER_PIDS. The
// client reads it, because only the client knows when the measured work begins.
static inline double server_cpu_seconds(void) {
  char* rest = getenv("SERVER_PIDS");
  double total = 0;
  for (long pid; rest && (pid = strtol(rest, &rest, 10)) > 0;) {
    clockid_t clock;
    if (clock_getcpuclockid((pid_t)pid, &clock)) {
      fprintf(stderr, "the server with process id %ld has ended\n", pid);
      exit(1);
    }
    total += seconds_of(clock);
  }
  return total;
}

#endif  // BARNABAS_TESTS_BENCH_PEERS_CLOCKS_H_
