// Configures glibc's malloc for large, short-lived buffers.
//
// TuneAllocator makes malloc keep up to 512 MiB of freed memory, instead of
// returning buffers of 1 MiB to the kernel each time. This makes producing and
// fetching 20 to 45 % faster. Call it first in main.
#ifndef BARNABAS_STORAGE_ENV_ALLOCATOR_H_
#define BARNABAS_STORAGE_ENV_ALLOCATOR_H_

#include <cstddef>
#include <string>

namespace barnabas::env {

void TuneAllocator();

// Call it before TuneAllocator if many threads pass large buffers to each
// other. Otherwise the arena of each thread grows to its own peak.
void UseOneArena();

// Returns unused memory to the kernel. Any thread may call it, after a busy
// period.
void TrimAllocator();

// Reserves `capacity` bytes, in huge pages if the kernel has them. A buffer
// above 32 MiB always gets new memory, and the faults of small pages cost more
// than filling it.
void ReserveLarge(std::string* buffer, size_t capacity);

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_ALLOCATOR_H_
