// RangeReader: reads ranges of offsets, for SQL, views and the console.
//
// It joins no group and reads only committed records. It returns each record
// once and in the order of its partition, and skips nothing without reporting
// it. Use it on one thread.
#ifndef BARNABAS_TOOLS_CLI_RECORDS_RANGE_READER_H_
#define BARNABAS_TOOLS_CLI_RECORDS_RANGE_READER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/admin/admin.h"
#include "client/consumer/consumer.h"
#include "proto/types/units.h"

namespace barnabas::cli {

struct ReadRange {
  static constexpr int64_t kEndless = INT64_MAX;

  int64_t begin = 0;
  int64_t end = 0;

  bool empty() const { return begin >= end; }
  bool operator==(const ReadRange&) const = default;
};
using ReadRanges = std::map<client::ConsumerPartition, ReadRange>;

// For example "orders[3]".
std::string PartitionLabel(const client::ConsumerPartition& partition);

// The committed records of a topic at one moment.
struct TopicExtent {
  std::string id;
  ReadRanges ranges;
  // The partitions without a range. Each error names its partition.
  std::vector<client::PartitionTrouble> failures;
  // If not empty, it says that an open transaction hides the newest records.
  std::string held_back;

  absl::Status CheckComplete() const {
    return failures.empty() ? absl::OkStatus() : failures.front().status;
  }
};

absl::StatusOr<v1::TopicInfo> LookUpTopic(client::Admin& admin,
                                          const std::string& topic);
absl::StatusOr<TopicExtent> ExtentOf(client::Admin& admin,
                                     const std::string& topic);

// Lets the ranges of one topic begin at the first record at or after a time.
// Later records may still be older.
absl::StatusOr<ReadRanges> RangesSince(client::Admin& admin, ReadRanges ranges,
                                       int64_t time_ms);

// Consecutive records of one partition.
struct ReadChunk {
  client::ConsumerPartition partition;
  absl::Span<const record::RecordView> records = {};
  int32_t leader_epoch = -1;
  // If not empty: why a batch cannot be decoded. One record without key, value
  // and time then stands for the batch.
  std::string malformed = {};
  // Keeps `records` alive.
  std::shared_ptr<const void> owner = nullptr;

  // The size of keys, values and headers.
  int64_t bytes() const;
};

class RangeReader {
 public:
  struct Options {
    // A partition fails when it was unreadable for `request_timeout`.
    client::ClientOptions client;
    int64_t prefetch_bytes = 8 * kMiB;
    // If set, it gets a message about records that retention has deleted, and
    // reading continues. Otherwise their partition fails.
    std::function<void(const std::string&)> on_deleted = nullptr;
    // If set, it gets the cause of the first wait that lasts five seconds.
    std::function<void(const std::string&)> on_delay = nullptr;
  };

  struct Polled {
    std::vector<ReadChunk> chunks;
    // These partitions are not read further. Each error names its partition.
    std::vector<client::PartitionTrouble> failures;
  };

  explicit RangeReader(Options options) : options_(std::move(options)) {}

  // Replaces all ranges. It connects when the first range has records.
  absl::Status Begin(const ReadRanges& ranges);
  absl::StatusOr<Polled> Poll(absl::Duration timeout);
  // The same, but the failure of a partition is an error.
  absl::StatusOr<std::vector<ReadChunk>> PollAll(absl::Duration timeout);
  // Stops reading a partition.
  absl::Status Drop(const client::ConsumerPartition& partition);

  bool done() const { return active_.empty(); }
  // What Poll has not returned of each range.
  const ReadRanges& unread() const { return unread_; }

 private:
  absl::Status Advance(const client::ConsumerPartition& partition,
                       int64_t offset);
  absl::Status TryContinue(const client::PartitionTrouble& trouble,
                           Polled* polled);

  const Options options_;

  std::unique_ptr<client::Consumer> consumer_;
  ReadRanges unread_;
  std::set<client::ConsumerPartition> active_;
  bool has_reported_delay_ = false;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_RECORDS_RANGE_READER_H_
