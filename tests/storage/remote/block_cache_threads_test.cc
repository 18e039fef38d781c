// Tests BlockCache with real threads.
#include <gtest/gtest.h>

#include <thread>
#include <vector>

#include "absl/synchronization/blocking_counter.h"
#include "storage/env/thread_pool.h"
#include "storage/remote/block_cache.h"
#include "tests/storage/remote/download_store.h"

namespace barnabas::remote {
namespace {

TEST(BlockCacheThreadsTest, EachReaderGetsItsPieceWithinTheLimit) {
  constexpr int kReaders = 4;
  constexpr int kReads = 1000;
  constexpr int64_t kPieces = 16;
  constexpr int64_t kSize = 100;
  constexpr int64_t kLimit = 6 * (kSize + BlockCache::kOverheadBytes);
  env::ThreadPool pool({.threads = 3});
  DownloadStore store([&](env::Task end) {
    // The pool refuses only the reads ahead that remain at the end.
    std::ignore = pool.Run(std::move(end));
  });
  for (char i = 0; i < kPieces; ++i) store.objects["a"].append(kSize, i);
  BlockCache cache({.store = &store, .bytes_max = kLimit, .downloads_max = 3});
  // The first piece is damaged.
  const auto piece = [](int64_t number) {
    return BlockCache::Piece{
        "a", {number * kSize, kSize}, [](std::string_view bytes) {
          return bytes[0] != 0;
        }};
  };
  const auto read = [&](int64_t step) {
    for (int i = 0; i < kReads; ++i) {
      const int64_t number = i * step % kPieces;
      absl::BlockingCounter answered(1);
      cache.Get(piece(number), [&](const auto& held) {
        EXPECT_EQ(held.ok(), number != 0);
        if (held.ok())
          EXPECT_EQ(**held, std::string(kSize, static_cast<char>(number)));
        EXPECT_LE(cache.bytes(), kLimit);
        answered.DecrementCount();
      });
      cache.TryGetAhead({piece(number / 2), piece(number / 2 + 1)});
      answered.Wait();
    }
  };
  std::vector<std::thread> readers(kReaders);
  for (int i = 0; i < kReaders; ++i) readers[i] = std::thread(read, i + 1);
  for (std::thread& each : readers) each.join();
  pool.Stop();
}

}  // namespace
}  // namespace barnabas::remote
