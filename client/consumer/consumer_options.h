// Options of a consumer, and the types for partitions and start positions.
//
// Consumer::Create validates them.
#ifndef BARNABAS_CLIENT_CONSUMER_CONSUMER_OPTIONS_H_
#define BARNABAS_CLIENT_CONSUMER_CONSUMER_OPTIONS_H_

#include <compare>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "client/client_options.h"

namespace barnabas::client {

struct PollOutcome;

// Sees records before Poll returns them, on the thread that calls Poll. It may
// replace or remove batches; their records still count as read. It must not
// call the consumer.
using ConsumerInterceptor = std::function<void(PollOutcome*)>;

struct ConsumerOptions {
  ClientOptions client;
  // Most bytes to prefetch.
  int64_t prefetch_bytes = 16 * 1024 * 1024;
  int64_t frame_bytes = 1024 * 1024;
  // The broker sends when it has this many bytes, or after this time.
  int64_t bytes_min = 1;
  absl::Duration linger = absl::ZeroDuration();
  // Whether to check the checksums of fetched batches.
  bool check_crc = true;
  // Also read the partitions of assigned topics that are not assigned, such as
  // those added later, from their first record.
  bool follow_topics = false;
  // Read from an in-sync replica in this rack while there is one, and from the
  // leader otherwise. Replicas get new records a little later than the leader.
  // Empty to read from leaders only.
  std::string rack;
  // Records that were returned may be removed from the log, because a replica
  // without them became the leader. If true, Poll then reports LOG_TRUNCATED,
  // and the application seeks. Otherwise the consumer logs this and continues
  // where the log differs from what it has read.
  bool report_truncation = false;
  // Called in this order.
  std::vector<ConsumerInterceptor> interceptors;
  // Also returns the records of open and of aborted transactions.
  bool read_uncommitted = false;
};

struct ConsumerPartition {
  std::string topic;
  int32_t partition = 0;

  auto operator<=>(const ConsumerPartition&) const = default;
};

// A start position, created by the functions below. The default is the oldest
// record.
struct StartAt {
  enum class Kind { kStart, kEnd, kOffset, kTimestamp, kLast };
  Kind kind = Kind::kStart;
  int64_t value = 0;

  static StartAt Start() { return {Kind::kStart, 0}; }
  static StartAt End() { return {Kind::kEnd, 0}; }
  static StartAt Offset(int64_t offset) { return {Kind::kOffset, offset}; }
  static StartAt Time(int64_t ms) { return {Kind::kTimestamp, ms}; }
  // The last `count` records.
  static StartAt Last(int64_t count) { return {Kind::kLast, count}; }
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_CONSUMER_OPTIONS_H_
