// ShareSession: the share session of one connection (KIP-932).
//
// It has the partitions that a share consumer fetches from this broker, and
// owns the leases of the records that the consumer has got. Closing the session
// releases these records. A connection has at most one session.
//
//   | epoch of the request | effect                                           |
//   |----------------------|--------------------------------------------------|
//   | 0                    | opens a session without partitions; the same     |
//   |                      | member keeps its leases                          |
//   | 1, 2, 3, …           | continues the session; none may be left out      |
//   | -1                   | continues it, and the handler then closes it     |
//
// All methods run on the loop of the connection.
#ifndef BARNABAS_BROKER_KAFKA_SHARE_SESSION_H_
#define BARNABAS_BROKER_KAFKA_SHARE_SESSION_H_

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>

#include "broker/kafka/context.h"
#include "broker/queue/queue_types.h"
#include "metadata/image/cluster_image.h"
#include "proto/kafka/error_code.h"
#include "proto/types/topic_partition.h"

namespace barnabas::broker {

class ShareSession {
 public:
  static constexpr int32_t kOpeningEpoch = 0;
  static constexpr int32_t kClosingEpoch = -1;
  // In a session, and in a request. A client may still name the partitions of
  // topics that were deleted.
  static constexpr size_t kPartitionsMax = size_t{2} * queue::kPartitionsMax;

  // `context` outlives this object.
  explicit ShareSession(const KafkaContext* context) : context_(context) {}

  // Applies the epoch of a request. Errors: SHARE_SESSION_LIMIT_REACHED;
  // SHARE_SESSION_NOT_FOUND and INVALID_SHARE_SESSION_EPOCH, which change
  // nothing.
  kafka::Error Begin(const std::string& queue, const std::string& member,
                     int32_t epoch);
  // Does nothing without a session.
  void Close();

  // These need an open session.
  const std::string& queue() const { return queue_; }
  queue::SessionId id() const { return id_; }
  std::set<TopicPartition>& partitions() { return partitions_; }
  // The present value of share.record.lock.duration.ms.
  int32_t LeaseMs(const image::ClusterImage& image);

  int64_t held_bytes() const;

 private:
  const KafkaContext* const context_;

  // 0 without a session.
  queue::SessionId id_ = 0;
  std::string queue_;
  std::string member_;
  int32_t next_epoch_ = 0;
  std::set<TopicPartition> partitions_;

  // The setting, and the version of the image that it is from.
  int32_t lease_ms_ = 0;
  LogIndex lease_version_{-1};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_SHARE_SESSION_H_
