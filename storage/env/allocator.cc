#include "storage/env/allocator.h"

#include <malloc.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <memory>
#include <mutex>
#include <thread>

#include "proto/types/units.h"

namespace barnabas::env {
namespace {

constexpr int kKeptFreeBytesMax = static_cast<int>(512 * kMiB);
constexpr int kMappedBytesMin = static_cast<int>(32 * kMiB);
constexpr size_t kArenasMax = 64;

// malloc_trim leaves the free end of each thread's arena, which has up to
// 64 MiB. glibc shortens such an arena only when a large block of it is freed.
// realloc stays in the arena of its block, so one block of each arena lets any
// thread do that. The blocks belong to the process, as the arenas do.
struct ArenaBlocks {
  std::mutex mutex;
  std::array<void*, kArenasMax> blocks{};
  size_t missing = 0;
};
constinit ArenaBlocks arena_blocks;

// Each thread waits for the next one, so that it gets another arena. Later
// threads inherit these arenas.
void* TakeArenaBlocks(void* /*unused*/) {
  arena_blocks.blocks[--arena_blocks.missing] = std::malloc(1);
  pthread_t next;
  if (arena_blocks.missing > 0 &&
      pthread_create(&next, nullptr, TakeArenaBlocks, nullptr) == 0)
    pthread_join(next, nullptr);
  return nullptr;
}

}  // namespace

void TuneAllocator() {
  mallopt(M_TRIM_THRESHOLD, kKeptFreeBytesMax);
  mallopt(M_MMAP_THRESHOLD, kMappedBytesMin);
  // An arena reserves 64 MiB of addresses, which `ulimit -v` counts.
  rlimit addresses{};
  if (getrlimit(RLIMIT_AS, &addresses) != 0 ||
      addresses.rlim_cur != RLIM_INFINITY)
    return;
  const std::lock_guard lock(arena_blocks.mutex);
  if (arena_blocks.blocks[0] != nullptr) return;
  // glibc's own limit is eight arenas for each core.
  arena_blocks.missing = std::clamp<size_t>(
      size_t{8} * std::thread::hardware_concurrency(), 8, kArenasMax);
  mallopt(M_ARENA_MAX, static_cast<int>(arena_blocks.missing));
  TakeArenaBlocks(nullptr);
}

void UseOneArena() {
  const std::lock_guard lock(arena_blocks.mutex);
  if (arena_blocks.blocks[0] != nullptr) return;
  mallopt(M_ARENA_MAX, 1);
  arena_blocks.blocks[0] = std::malloc(1);
}

void TrimAllocator() {
  malloc_trim(0);
  const std::lock_guard lock(arena_blocks.mutex);
  if (arena_blocks.blocks[0] == nullptr) return;
  mallopt(M_TRIM_THRESHOLD, 0);
  for (void*& block : arena_blocks.blocks) {
    if (block == nullptr) break;
    for (const size_t bytes : {size_t{128 * kKiB}, size_t{1}}) {
      if (void* const moved = std::realloc(block, bytes)) block = moved;
    }
  }
  mallopt(M_TRIM_THRESHOLD, kKeptFreeBytesMax);
}

void ReserveLarge(std::string* buffer, size_t capacity) {
  buffer->reserve(capacity);
  void* begin = buffer->data();
  // Without huge pages, the call fails and changes nothing.
  if (capacity > kMappedBytesMin &&
      std::align(2 * kMiB, 1, begin, capacity) != nullptr)
    madvise(begin, capacity, MADV_HUGEPAGE);
}

}  // namespace barnabas::env
