// LeaseToken: names one delivery of a record.
//
// Its text is 64 characters of URL-safe base64 for these bytes, whose numbers
// are little-endian:
//
//   version 1 | queue id | topic id | partition | offset | lease | check
//       1           8         16          4          8        8       3
//
// The check detects a damaged text. It is no signature.
#ifndef BARNABAS_BROKER_QUEUE_LEASE_TOKEN_H_
#define BARNABAS_BROKER_QUEUE_LEASE_TOKEN_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "broker/queue/queue_types.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"

namespace barnabas::queue {

struct LeaseToken {
  static constexpr size_t kTextBytes = 64;

  // Error: INVALID_REQUEST.
  static absl::StatusOr<LeaseToken> Parse(std::string_view text);
  std::string ToString() const;

  bool operator==(const LeaseToken&) const = default;

  uint64_t queue_id = 0;
  TopicPartition partition = {};
  // kNoOffset in the token of packed deliveries.
  Offset offset = {};
  LeaseId lease = 0;
};

}  // namespace barnabas::queue

#endif  // BARNABAS_BROKER_QUEUE_LEASE_TOKEN_H_
