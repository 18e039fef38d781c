#include "tools/kafka_client/record_calls.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::kafka_client {
namespace {

// Values of Kafka's protocol.
constexpr int32_t kConsumerReplica = -1;
constexpr int8_t kReadUncommitted = 0;
constexpr int8_t kReadCommitted = 1;
constexpr int64_t kLatestOffset = -1;
constexpr int64_t kEarliestOffset = -2;
constexpr kafka::Version kLastFetchByName = 12;

// A throttled fetch returns after this time, so that its caller can stop.
constexpr absl::Duration kQuotaWaitMax = absl::Milliseconds(500);

absl::Status NoLeader(const mirror::SourcePosition& position) {
  return MakeError(ErrorCode::kNotLeader,
                   position.name.ToString() + " has no leader at the source",
                   "start the brokers with its replicas");
}

// Calls `ask` for each leader, with its positions in the order of their names.
template <typename T>
Results<T> AskLeaders(
    const Positions& positions,
    absl::FunctionRef<absl::StatusOr<Results<T>>(int32_t, const Positions&)>
        ask) {
  Results<T> results(positions.size());
  std::map<int32_t, std::vector<size_t>> by_leader;
  for (size_t i = 0; i < positions.size(); ++i) {
    if (positions[i].leader.broker < 0) {
      results[i] = NoLeader(positions[i]);
    } else {
      by_leader[positions[i].leader.broker].push_back(i);
    }
  }
  InParallel(by_leader.size(), [&](size_t number) {
    auto& [leader, indexes] =
        *std::next(by_leader.begin(), static_cast<ptrdiff_t>(number));
    std::sort(indexes.begin(), indexes.end(), [&](size_t left, size_t right) {
      return positions[left].name < positions[right].name;
    });
    Positions own;
    for (const size_t i : indexes) own.push_back(positions[i]);
    const absl::StatusOr<Results<T>> answers = ask(leader, own);
    for (size_t i = 0; i < own.size(); ++i)
      results[indexes[i]] = answers.ok() ? (*answers)[i] : answers.status();
  });
  return results;
}

// Returns the last topic of a request, after appending one for a new name.
template <typename Topic>
Topic& EntryFor(std::vector<Topic>& topics, std::string Topic::*name,
                const mirror::SourcePosition& position) {
  if (topics.empty() || topics.back().*name != position.name.topic)
    topics.emplace_back().*name = position.name.topic;
  return topics.back();
}

}  // namespace

Results<int64_t> ListBounds(BrokerPool& pool, const Positions& positions,
                            mirror::Bound bound) {
  using Request = kafka::ListOffsetsRequest;
  const auto ask =
      [&](int32_t leader,
          const Positions& own) -> absl::StatusOr<Results<int64_t>> {
    Request request{.replica_id = kConsumerReplica,
                    .isolation_level = bound == mirror::Bound::kStableEnd
                                           ? kReadCommitted
                                           : kReadUncommitted};
    for (const mirror::SourcePosition& each : own) {
      EntryFor(request.topics, &Request::Topic::name, each)
          .partitions.push_back({each.name.partition, each.leader.epoch,
                                 bound == mirror::Bound::kLogStart
                                     ? kEarliestOffset
                                     : kLatestOffset});
    }
    ASSIGN_OR_RETURN(const auto reply, pool.Call(leader, request));
    return BoundsOf(reply, own);
  };
  return AskLeaders<int64_t>(positions, ask);
}

Results<mirror::EpochEnd> ListEpochEnds(BrokerPool& pool,
                                        const Positions& positions) {
  using Request = kafka::OffsetForLeaderEpochRequest;
  const auto ask =
      [&](int32_t leader,
          const Positions& own) -> absl::StatusOr<Results<mirror::EpochEnd>> {
    Request request{.replica_id = kConsumerReplica};
    for (const mirror::SourcePosition& each : own) {
      EntryFor(request.topics, &Request::Topic::topic, each)
          .partitions.push_back(
              {each.name.partition, each.leader.epoch, each.epoch});
    }
    ASSIGN_OR_RETURN(const auto reply, pool.Call(leader, request));
    return EpochEndsOf(reply, own);
  };
  return AskLeaders<mirror::EpochEnd>(positions, ask);
}

absl::StatusOr<mirror::Fetched> FetchBatches(
    BrokerPool& pool, const Positions& positions,
    const mirror::FetchLimits& limits) {
  using Request = kafka::FetchRequest;
  mirror::Fetched fetched;
  if (positions.empty()) return fetched;
  if (positions[0].leader.broker < 0) return NoLeader(positions[0]);
  Request request{.max_wait_ms = static_cast<int32_t>(
                      absl::ToInt64Milliseconds(limits.wait)),
                  .min_bytes = 1,
                  .max_bytes = limits.bytes_max,
                  .isolation_level = kReadCommitted};
  CallLimits call{.wait = limits.wait};
  // A first batch that is too large for a mirror must arrive too, so that only
  // its own topic stops.
  call.response_bytes_max += limits.bytes_max;
  for (const mirror::SourcePosition& each : positions) {
    Request::Topic& topic =
        EntryFor(request.topics, &Request::Topic::topic, each);
    if (topic.partitions.empty())
      topic.topic_id = Uuid::Parse(each.topic_id).value_or(Uuid());
    if (topic.topic_id.IsNil()) call.version_max = kLastFetchByName;
    topic.partitions.push_back(
        {.partition = each.name.partition,
         .current_leader_epoch = each.leader.epoch,
         .fetch_offset = each.offset,
         .partition_max_bytes = limits.partition_bytes_max});
  }
  const auto fetch = [&](BrokerConnection& connection) -> absl::Status {
    if (!connection.AwaitQuota(kQuotaWaitMax)) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto version,
                     connection.VersionOf<Request>(call.version_max));
    ASSIGN_OR_RETURN(const auto reply, connection.Call(request, call));
    ASSIGN_OR_RETURN(fetched,
                     FetchedOf(reply, positions, version <= kLastFetchByName));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(
      pool.Use(positions[0].leader.broker, Traffic::kRecords, fetch));
  return fetched;
}

absl::StatusOr<int64_t> InitProducer(BrokerPool& pool) {
  ASSIGN_OR_RETURN(
      const auto reply,
      pool.Call(kAnyBroker, kafka::InitProducerIdRequest{.transactional_id =
                                                             std::nullopt}));
  RETURN_IF_ERROR(StatusOf(reply.error_code,
                           "a producer id, which needs WRITE on a topic"));
  if (reply.producer_id < 0 || reply.producer_epoch != 0)
    return WrongResponse("has no new producer id");
  return reply.producer_id;
}

Results<int64_t> ProduceBatches(BrokerPool& pool, const Positions& positions,
                                const std::vector<std::string_view>& batches) {
  using Request = kafka::ProduceRequest;
  std::map<mirror::PartitionName, kafka::Records> records;
  for (size_t i = 0; i < positions.size(); ++i)
    records[positions[i].name].bytes = batches[i];
  const auto ask =
      [&](int32_t leader,
          const Positions& own) -> absl::StatusOr<Results<int64_t>> {
    // The broker gives up first, so that the connection remains usable.
    Request request{.acks = -1,
                    .timeout_ms = static_cast<int32_t>(
                        absl::ToInt64Milliseconds(pool.timeout() * 0.8))};
    for (const mirror::SourcePosition& each : own) {
      EntryFor(request.topic_data, &Request::Topic::name, each)
          .partition_data.push_back(
              {each.name.partition, records.at(each.name)});
    }
    ASSIGN_OR_RETURN(const auto reply,
                     pool.Call(leader, request, Traffic::kRecords));
    return BaseOffsetsOf(reply, own);
  };
  return AskLeaders<int64_t>(positions, ask);
}

}  // namespace barnabas::kafka_client
