#include "tests/sim/probe_client.h"

#include <memory>
#include <optional>
#include <vector>

#include "broker/dispatch/queue_router.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_builder.h"
#include "tests/support/batches.h"

namespace barnabas::sim {
namespace {

constexpr int32_t kProbeRecordsMax = 50;
constexpr int32_t kProbeWaitMs = 500;

template <typename Results>
absl::Status FirstErrorAmong(const Results& results) {
  for (const auto& result : results) {
    if (result.has_error()) return FromProto(result.error());
  }
  return absl::OkStatus();
}

}  // namespace

BrokerNode* ProbeClient::LeaderOf(const TopicPartition& key) const {
  const BrokerId leader = cluster_.checker->image().FindPartition(key)->leader;
  for (const auto& broker : *cluster_.brokers) {
    if (broker->id() == leader && broker->up()) return broker.get();
  }
  return nullptr;
}

template <typename Result>
absl::StatusOr<Result> ProbeClient::Call(
    const TopicPartition& key,
    absl::FunctionRef<void(BrokerNode&, const Done<Result>&)> send) {
  BrokerNode* const leader = LeaderOf(key);
  if (leader == nullptr)
    return MakeError(ErrorCode::kLeaderNotAvailable, "no leader runs");
  const auto answer = std::make_shared<std::optional<absl::StatusOr<Result>>>();
  send(*leader, [answer](absl::StatusOr<Result> result) {
    answer->emplace(std::move(result));
  });
  wait_([&] { return answer->has_value() || LeaderOf(key) != leader; },
        kTimeout);
  return answer->value_or(
      MakeError(ErrorCode::kRequestTimedOut, "the leader does not answer"));
}

absl::StatusOr<Offset> ProbeClient::Write(const TopicPartition& key,
                                          int64_t count, int64_t value_bytes) {
  record::BatchBuilder builder;
  for (int64_t i = 0; i < count; ++i)
    builder.Append(clock_->WallMs(), "key", std::string(value_bytes, '.'));
  const auto bytes = std::make_shared<const std::string>(builder.Finish());
  const auto send = [&](BrokerNode& leader, const auto& done) {
    broker::ProducedBatch batch;
    batch.sink = std::make_shared<broker::CallbackSink>(done);
    batch.arrived = clock_->Monotonic();
    batch.header = support::HeaderOf(*bytes);
    batch.slices = {*bytes};
    batch.keeper = bytes;
    leader.Produce(key, std::move(batch));
  };
  ASSIGN_OR_RETURN(const auto receipt, Call<broker::ProduceReceipt>(key, send));
  return receipt.base_offset;
}

absl::Status ProbeClient::Create(const Queue& queue) {
  broker::CoordinatorCall call;
  call.set_queue(queue.name);
  call.set_metadata_version(cluster_.checker->image().version().value());
  call.mutable_create()->add_names(queue.partition.name);
  const auto send = [&](BrokerNode& leader, const auto& done) {
    leader.queues().CallCoordinator(call, Deadline(), done);
  };
  return Call<broker::CoordinatorAnswer>(queue.partition.key, send).status();
}

absl::StatusOr<ProbeClient::Tokens> ProbeClient::Receive(const Queue& queue,
                                                         absl::Duration lease) {
  v1::ReceiveRequest request;
  request.set_queue(queue.name);
  request.set_records_max(kProbeRecordsMax);
  request.set_wait_ms(kProbeWaitMs);
  request.set_lease_ms(static_cast<int32_t>(absl::ToInt64Milliseconds(lease)));
  const auto send = [&](BrokerNode& leader, const auto& done) {
    leader.queues().Receive({}, request, Deadline(), done);
  };
  ASSIGN_OR_RETURN(const auto response,
                   Call<v1::ReceiveResponse>(queue.partition.key, send));
  Tokens tokens;
  for (const v1::Delivery& each : response.deliveries())
    tokens[Offset(each.record().offset())] = each.token();
  if (tokens.empty()) RETURN_IF_ERROR(FirstErrorAmong(response.errors()));
  return tokens;
}

absl::Status ProbeClient::Settle(const Queue& queue, const Tokens& tokens,
                                 v1::SettleAction action) {
  if (tokens.empty()) return absl::OkStatus();
  v1::SettleRequest request;
  request.set_queue(queue.name);
  for (const auto& [offset, token] : tokens) {
    v1::Settlement& settlement = *request.add_settlements();
    settlement.set_token(token);
    settlement.set_action(action);
    if (action == v1::SETTLE_ACTION_RELEASE) settlement.set_delay_ms(0);
  }
  const auto send = [&](BrokerNode& leader, const auto& done) {
    leader.queues().Settle({}, request, Deadline(), done);
  };
  ASSIGN_OR_RETURN(const auto response,
                   Call<v1::SettleResponse>(queue.partition.key, send));
  return FirstErrorAmong(response.results());
}

absl::StatusOr<ProbeClient::Tokens> ProbeClient::AcceptInSession(
    const Queue& queue) {
  const TopicPartition key = queue.partition.key;
  return Call<Tokens>(key, [&](BrokerNode& leader, const Done<Tokens>& done) {
    broker::QueueDispatcher* const dispatcher = &leader.dispatcher();
    const queue::SessionId session = dispatcher->OpenSession().value();
    const auto close = [=](const absl::StatusOr<Tokens>& result) {
      dispatcher->CloseSession(queue.name, session);
      done(result);
    };
    const auto accept = [=](const broker::AcquiredBatches& answer) {
      Tokens tokens;
      std::vector<broker::Acknowledgement> ranges;
      for (const broker::AcquiredRange& range : answer.ranges) {
        ranges.push_back({range.offsets, queue::Action::kAccept});
        for (Offset each = range.offsets.begin; each < range.offsets.end;
             each = each.Next())
          tokens[each] = "";
      }
      if (tokens.empty()) {
        return answer.errors.empty() ? close(tokens)
                                     : close(answer.errors.begin()->second);
      }
      // If the acknowledgement fails, the records are delivered once more.
      dispatcher->Acknowledge(queue.name, session, key, std::move(ranges),
                              [=](const absl::Status&) { close(tokens); });
    };
    dispatcher->Acquire({.queue = queue.name,
                         .session = session,
                         .opens_session = true,
                         .partitions = {key},
                         .records_max = kProbeRecordsMax,
                         .bytes_max = kMiB,
                         .wait = absl::Milliseconds(kProbeWaitMs)},
                        accept);
  });
}

absl::Status ProbeClient::Requeue(const Queue& queue, Offset offset) {
  v1::RequeueRequest request;
  request.set_queue(queue.name);
  request.mutable_topic()->set_name(queue.partition.name);
  request.add_offsets(offset.value());
  const auto send = [&](BrokerNode& leader, const auto& done) {
    leader.queues().Requeue({}, request, Deadline(), done);
  };
  ASSIGN_OR_RETURN(const auto response,
                   Call<v1::RequeueResponse>(queue.partition.key, send));
  return FirstErrorAmong(response.results());
}

absl::Status ProbeClient::ResetToEnd(const Queue& queue) {
  v1::ResetQueueRequest request;
  request.set_queue(queue.name);
  request.set_topic(queue.partition.name);
  request.mutable_position()->set_end(true);
  const auto send = [&](BrokerNode& leader, const auto& done) {
    leader.queues().Reset({}, request, Deadline(), done);
  };
  ASSIGN_OR_RETURN(const auto response,
                   Call<v1::ResetQueueResponse>(queue.partition.key, send));
  return FirstErrorAmong(response.partitions());
}

}  // namespace barnabas::sim
