// Tests RemoteTier and the waits for its downloads with real threads.
#include "broker/partition/remote_tier.h"

#include <gtest/gtest.h>

#include <thread>

#include "absl/synchronization/notification.h"
#include "broker/partition/partition.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/thread_pool.h"
#include "storage/remote/remote_reader.h"
#include "tests/storage/remote/download_store.h"
#include "tests/storage/remote/memory_log.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

// The record at each offset has that offset as its timestamp.
class RemoteTierTest : public testing::Test {
 protected:
  static constexpr int64_t kRecords = 64;

  RemoteTierTest() {
    remote::MemoryLog source(&clock_, kMiB);
    for (int64_t i = 0; i < kRecords; ++i) {
      std::string batch = support::BatchOf({{i, std::nullopt, "v", {}}});
      // A batch begins with its offset, and has its leader epoch at byte 12.
      batch[7] = static_cast<char>(i);
      batch.replace(12, 4, 4, '\0');
      source.Append(batch);
    }
    manifest_ =
        store_.Fill(partition_->key(), *source.log, Offset(kRecords),
                    {.chunk_bytes = 400, .block_bytes = 100, .page_chunks = 4});
  }
  ~RemoteTierTest() override {
    pool_.Stop();
    loop_.Stop();
  }

  RemoteTier& tier() { return partition_->tier(); }
  // The first attempt runs on the calling thread. A lost wake-up hangs the
  // test.
  void Complete(const std::function<SharedDownload()>& attempt) {
    absl::Notification done;
    RunWithDownloads(&loop_, absl::Hours(1), [&](bool) {
      SharedDownload download = attempt();
      if (download == nullptr) done.Notify();
      return download;
    });
    done.WaitForNotification();
  }
  // Returns the offset after the batch.
  ReadStatusOr<Offset> Read(int64_t offset) {
    std::string buffer;
    const auto read = tier().Read(Offset(offset), 1, nullptr, [&](size_t size) {
      buffer.resize(size);
      return buffer.data();
    });
    if (!read.ok()) return read.status();
    if (read->download != nullptr) return ReadStatus::Pending(read->download);
    return support::HeaderOf(buffer).NextOffset();
  }
  // Four threads read and look up all records, while the manifest arrives.
  void ReadEverything(ErrorCode expected) {
    const auto read_all = [&](int64_t step) {
      for (int64_t i = 0; i < kRecords; ++i) {
        const int64_t offset = i * step % kRecords;
        Complete([&] {
          const auto read = Read(offset);
          if (read.download() == nullptr)
            EXPECT_EQ(CodeOf(read.WithoutWaiting().status()), expected);
          if (read.ok()) EXPECT_EQ(read.value(), Offset(offset + 1));
          return read.download();
        });
        Complete([&] {
          const auto found = tier().FindTime({Offset(0), Offset(kRecords)},
                                             offset, std::nullopt);
          if (found.download() == nullptr)
            EXPECT_EQ(CodeOf(found.WithoutWaiting().status()), expected);
          if (found.ok())
            EXPECT_EQ(found.value()
                          .value_or(log::PartitionLog::TimeMatch{
                              kNoOffset, 0, kNoLeaderEpoch})
                          .offset,
                      Offset(offset));
          return found.download();
        });
      }
    };
    std::vector<std::thread> readers;
    for (const int64_t step : {1, 1, 7, 63})
      readers.emplace_back(read_all, step);
    tier().Set({manifest_, &reader_});
    for (std::thread& each : readers) each.join();
  }

  env::SystemClock clock_;
  env::ThreadEventLoop loop_{{.clock = &clock_}};
  env::ThreadPool pool_{{.threads = 3}};
  remote::DownloadStore store_{[this](env::Task end) {
    // The pool refuses only the reads ahead that remain at the end.
    std::ignore = pool_.Run(std::move(end));
  }};
  remote::BlockCache cache_{{.store = &store_}};
  remote::RemoteReader reader_{&cache_, &pool_};
  env::Registry registry_;
  ReplicationMetrics metrics_{&registry_};
  const std::shared_ptr<Partition> partition_ = std::make_shared<Partition>(
      Partition::Deps{.loop = &loop_, .workers = &pool_, .metrics = &metrics_},
      TopicPartition{Uuid::FromRandom(1, 2), PartitionIndex(0)}, "t",
      PartitionSettings());
  std::shared_ptr<const remote::Manifest> manifest_;
};

TEST_F(RemoteTierTest, DownloadsWakeAllReaders) {
  ReadEverything(ErrorCode::kUnspecified);
}

TEST_F(RemoteTierTest, AllReadersGetTheErrorOfTheirDownload) {
  store_.objects.clear();
  ReadEverything(ErrorCode::kCorruptRecord);
}

TEST_F(RemoteTierTest, AManifestEndsTheWaitOfCallsAndStreams) {
  partition_->readers()->Advance(Offset(kRecords));
  const SharedDownload download = Read(3).download();
  ASSERT_NE(download, nullptr);
  int woken = 0;
  download->Subscribe([&] { ++woken; });
  ASSERT_OK(partition_->readers()->Await(1, Offset(3), [&](bool) { ++woken; }));
  EXPECT_EQ(woken, 0);
  tier().Set({manifest_, &reader_});
  EXPECT_EQ(woken, 2);
}

}  // namespace
}  // namespace barnabas::broker
