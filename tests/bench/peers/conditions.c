// A library for LD_PRELOAD that gives a server a slower disk and network.
//
// It maps the file that BENCH_CONDITIONS names, so ../comparison/conditions.py
// can change the conditions while a warmed server keeps running. It sees only
// calls through the C library, and so no io_uring.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include "clocks.h"

struct conditions {
  // The least time that a sync takes. Syncs do not wait for each other.
  uint32_t sync_us;
  // New connections to a port go to this port instead, unless it is 0.
  uint16_t relay_of[65536];
};

// It is null while the constructors of other libraries run.
static const volatile struct conditions* shared;

__attribute__((constructor)) static void map_conditions(void) {
  const char* path = getenv("BENCH_CONDITIONS");
  int file = open(path ? path : "", O_RDONLY);
  void* bytes = mmap(NULL, sizeof *shared, PROT_READ, MAP_SHARED, file, 0);
  if (bytes == MAP_FAILED) {
    fputs("BENCH_CONDITIONS must name the file of conditions.py\n", stderr);
    exit(1);
  }
  close(file);
  shared = bytes;
}

static void sleep_until(double time) {
  struct timespec end = timespec_of(time);
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) == EINTR) {
  }
}

// O_SYNC includes the bit of O_DSYNC.
static int syncs_writes(int file) { return fcntl(file, F_GETFL) & O_DSYNC; }

// Declares `real` as the function of the C library with this name.
#define FIND_REAL(name)                  \
  static __typeof__(name)* _Atomic real; \
  if (!real) real = dlsym(RTLD_NEXT, #name)

// Defines a function that takes the time of a sync if `syncs` is true.
#define SLOW(type, name, parameters, arguments, syncs)                  \
  type name parameters {                                                \
    FIND_REAL(name);                                                    \
    if (!shared || !shared->sync_us || !(syncs)) return real arguments; \
    double end = now() + shared->sync_us * 1e-6;                        \
    type result = real arguments;                                       \
    sleep_until(end);                                                   \
    return result;                                                      \
  }

SLOW(int, fsync, (int file), (file), 1)
SLOW(int, fdatasync, (int file), (file), 1)
SLOW(int, syncfs, (int file), (file), 1)
SLOW(ssize_t, write, (int file, const void* bytes, size_t size),
     (file, bytes, size), syncs_writes(file))
SLOW(ssize_t, writev, (int file, const struct iovec* parts, int count),
     (file, parts, count), syncs_writes(file))

// The C library has two names for each write with a position.
#define SLOW_WRITES_AT(single, vector, flagged, position)             \
  SLOW(ssize_t, single,                                               \
       (int file, const void* bytes, size_t size, position at),       \
       (file, bytes, size, at), syncs_writes(file))                   \
  SLOW(ssize_t, vector,                                               \
       (int file, const struct iovec* parts, int count, position at), \
       (file, parts, count, at), syncs_writes(file))                  \
  SLOW(ssize_t, flagged,                                              \
       (int file, const struct iovec* parts, int count, position at,  \
        int flags),                                                   \
       (file, parts, count, at, flags),                               \
       (flags & (RWF_DSYNC | RWF_SYNC)) || syncs_writes(file))

SLOW_WRITES_AT(pwrite, pwritev, pwritev2, off_t)
SLOW_WRITES_AT(pwrite64, pwritev64, pwritev64v2, off64_t)

int connect(int socket, const struct sockaddr* address, socklen_t size) {
  FIND_REAL(connect);
  // Both families have the port at the same place.
  struct sockaddr_in6 copy;
  if (!shared || size > sizeof copy ||
      (address->sa_family != AF_INET && address->sa_family != AF_INET6))
    return real(socket, address, size);
  memcpy(&copy, address, size);
  uint16_t relay = shared->relay_of[ntohs(copy.sin6_port)];
  if (relay) copy.sin6_port = htons(relay);
  return real(socket, (const struct sockaddr*)&copy, size);
}
