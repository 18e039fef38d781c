// Fixed limits of the system.
//
// Limits that operators can change are settings
// (proto/barnabas/v1/config.proto); this file then contains only the upper
// bound of the setting. A request that would exceed a limit fails with an error
// that names it.
#ifndef BARNABAS_PROTO_TYPES_LIMITS_H_
#define BARNABAS_PROTO_TYPES_LIMITS_H_

#include <cstdint>

#include "proto/types/units.h"

namespace barnabas {

// Largest value of the topic setting max.message.bytes, for encoded batches.
inline constexpr int64_t kBatchBytesMax = 32 * kMiB;
// Largest gRPC message: the largest batch and the fields around it.
inline constexpr int64_t kMessageBytesMax = kBatchBytesMax + kMiB;
// Timeouts leave time to transfer a message at this rate.
inline constexpr int64_t kLinkBytesPerSecondMin = 64 * kKiB;
// Records in one batch. Limits the work per batch and keeps sequence numbers
// within their range.
inline constexpr int32_t kRecordsPerBatchMax = 4 * 1000 * 1000;
// Refused records listed in the error of a batch.
inline constexpr int32_t kRecordErrorsMax = 1000;
// Size of a batch after decompression, where Barnabas decompresses it.
inline constexpr int64_t kInflatedBytesMax = 256 * kMiB;
// Batches in one produce frame, and partitions in one request.
inline constexpr int32_t kBatchesPerFrameMax = 4096;
// Kafka's limit, so that a topic name with a suffix is a valid file name.
inline constexpr int32_t kTopicNameLengthMax = 249;
inline constexpr int32_t kPartitionsPerTopicMax = 10 * 1000;
inline constexpr int32_t kPartitionsPerClusterMax = 200 * 1000;
inline constexpr int32_t kReplicationFactorMax = 16;
// In-sync replicas of a new partition in clusters whose brokers do not copy
// records to each other: the leader alone. Otherwise acknowledgements would
// claim copies that do not exist.
inline constexpr int32_t kReplicasInSync = 1;
inline constexpr int32_t kBrokersMax = 1000;
// Items in one admin call, and metadata records for one request on topics,
// partitions or settings.
inline constexpr int32_t kItemsPerCallMax = 1000;
inline constexpr int32_t kRecordsPerPlanMax = 20 * 1000;
// Size of an entry of the metadata log. An entry can change every partition of
// the largest permitted cluster, so fencing the leader of all partitions is
// atomic.
inline constexpr int64_t kMetadataEntryBytesMax = 24 * kMiB;
// Producers whose state a partition keeps. The least recently active one is
// removed first.
inline constexpr int32_t kProducersPerPartitionMax = 10 * 1000;
// Batches kept per producer, because Kafka's clients have up to five in flight.
inline constexpr int32_t kBatchesPerProducer = 5;
// Partition sessions in one fetch stream.
inline constexpr int32_t kSessionsPerStreamMax = 10 * 1000;
// Unacknowledged bytes of one produce stream.
inline constexpr int64_t kProduceCreditBytes = 16 * kMiB;
// What an encoded batch adds to its produce frame at most, if it names its
// topic by id. This includes the fields of the frame itself.
inline constexpr int64_t kBatchEnvelopeBytesMax = 80;
// Largest credit of a fetch stream.
inline constexpr int64_t kFetchCreditBytesMax = 256 * kMiB;
// Tasks in the queue of an event loop.
inline constexpr int32_t kLoopTasksMax = 64 * 1024;
// Connections per listener, and streams per connection.
inline constexpr int32_t kConnectionsMax = 10 * 1000;
inline constexpr int32_t kStreamsPerConnectionMax = 1024;
// Producer ids that a broker gets from the controller at once.
inline constexpr int64_t kProducerIdBlock = 1000;
// Members of a consumer group; the partitions that it reads, and those in one
// commit.
inline constexpr int32_t kMembersPerGroupMax = 1000;
inline constexpr int32_t kPartitionsPerGroupMax = 20 * 1000;
// Names of groups, members, instances, racks and clients.
inline constexpr int32_t kGroupNameBytesMax = 255;
// The ids of groups that Kafka's clients create.
inline constexpr int32_t kKafkaGroupIdBytesMax = 1024;
inline constexpr int32_t kConsumerIdBytesMax = 64;
// The text that an application stores with a committed offset.
inline constexpr int32_t kCommitMetadataBytesMax = 4096;
// JoinSession streams and Consume streams of one broker.
inline constexpr int32_t kGroupSessionsMax = 10 * 1000;
inline constexpr int32_t kRelayedConsumersMax = 1000;
// Calls that one broker has passed to other leaders.
inline constexpr int32_t kRelayedCallsMax = 16 * 1024;
inline constexpr int32_t kTransactionalIdBytesMax = 1024;
// The partitions and groups of one transaction.
inline constexpr int32_t kParticipantsMax = 20 * 1000;
// Transactions of one id that are open or lack markers, below level 11.
inline constexpr int32_t kUnfinishedPerIdMax = 4;
// The same in one partition of __transaction_state.
inline constexpr int32_t kUnfinishedPerShardMax = 10 * 1000;
// Open transactions in one partition. Their producers are never evicted.
inline constexpr int32_t kOpenTransactionsMax = kProducersPerPartitionMax / 2;

// A request of Kafka's protocol, and the elements of all of its arrays.
inline constexpr int64_t kKafkaRequestBytesMax = 100 * kMiB;
inline constexpr int32_t kKafkaElementsMax = 400 * 1000;
// The stored record of a classic Kafka group.
inline constexpr int64_t kClassicGroupBytesMax = 8 * kMiB;

// Mirrors of a cluster, and the partitions of one that are not promoted.
inline constexpr int32_t kMirrorsMax = 16;
inline constexpr int32_t kPartitionsPerMirrorMax = 20 * 1000;
// Offsets that one batch of a mirror covers.
inline constexpr int32_t kMirroredOffsetsMax = 1 << 30;

static_assert(kMessageBytesMax > kBatchBytesMax,
              "a message must hold the largest batch");
static_assert(kProduceCreditBytes < kMessageBytesMax + kMiB,
              "credit is bounded by what one message may hold");

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_LIMITS_H_
