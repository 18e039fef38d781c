// AddPartitionsToTxn, AddOffsetsToTxn and EndTxn: the requests of a producer to
// the coordinator of its transactions.
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "broker/coordinator/coordinator.h"
#include "broker/group/join_rules.h"
#include "broker/kafka/api/transaction_apis.h"
#include "broker/kafka/context.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/rights.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

constexpr kafka::Version kEndRaisesEpochSince = 5;

}  // namespace

void CallTransactionCoordinator(const KafkaCallPtr& call,
                                transaction::Call request,
                                const TransactionDone& done) {
  const auto shared =
      std::make_shared<const transaction::Call>(std::move(request));
  if (call->context().coordinator_loop->Post([call, shared, done] {
        call->context().coordinator->Serve(shared, done);
      }))
    return;
  done(MakeError(ErrorCode::kOverloaded,
                 "the coordinator is overloaded or stopping",
                 "try again later"));
}

transaction::Call ProducerCall(const KafkaCall& call, const std::string& id,
                               int64_t producer_id, int16_t epoch,
                               bool old_client) {
  transaction::Call request;
  // The coordinator refuses the empty id too.
  if (transaction::CheckTransactionalId(id).ok())
    request.set_transactional_id(id);
  *request.mutable_producer() = transaction::IncarnationOf(producer_id, epoch);
  if (old_client) {
    request.mutable_connection()->set_number(call.caller().connection);
    request.mutable_connection()->set_newest(*call.context().connections);
  }
  return request;
}

void ServeAddPartitionsToTxn(const KafkaCallPtr& call,
                             const kafka::AddPartitionsToTxnRequest& request) {
  transaction::Call admit =
      ProducerCall(*call, request.v3_and_below_transactional_id,
                   request.v3_and_below_producer_id,
                   request.v3_and_below_producer_epoch, /*old_client=*/true);
  admit.mutable_admit()->set_add(true);
  const image::ClusterImage image = call->context().table->image();
  kafka::AddPartitionsToTxnResponse response;
  const absl::Status of_id =
      AuthorizeTransaction(*call, request.v3_and_below_transactional_id);
  bool refused = !of_id.ok();
  for (const auto& named : request.v3_and_below_topics) {
    const absl::Status allowed =
        of_id.ok()
            ? Authorize(*call, v1::OPERATION_WRITE, access::Topic(named.name))
            : of_id;
    const image::TopicState* const topic =
        allowed.ok() ? image.FindTopic(named.name) : nullptr;
    auto& results = response.results_by_topic_v3_and_below.emplace_back();
    results.name = named.name;
    for (const int32_t index : named.partitions) {
      const bool known = topic != nullptr && !topic->IsInternal() &&
                         index >= 0 && index < std::ssize(topic->partitions);
      results.results_by_partition.push_back(
          {index, known || !allowed.ok()
                      ? call->ErrorOf(allowed)
                      : call->Count(kafka::Error::kUnknownTopicOrPartition)});
      refused |= !known;
      if (known)
        *admit.mutable_admit()->add_participants() = transaction::Participant{
            {topic->id, PartitionIndex(index)}}.ToMessage();
    }
  }
  auto reply = [call,
                response = std::move(response)](kafka::Error error) mutable {
    for (auto& topic : response.results_by_topic_v3_and_below) {
      for (auto& result : topic.results_by_partition) {
        if (result.partition_error_code == kafka::Error::kNone)
          result.partition_error_code = error;
      }
    }
    call->Reply(response);
  };
  if (refused) return reply(kafka::Error::kOperationNotAttempted);
  CallTransactionCoordinator(
      call, std::move(admit),
      [call, reply = std::move(reply)](const auto& answer) mutable {
        reply(answer.ok() ? kafka::Error::kNone
                          : call->ErrorOf(answer.status()));
      });
}

void ServeAddOffsetsToTxn(const KafkaCallPtr& call,
                          const kafka::AddOffsetsToTxnRequest& request) {
  absl::Status allowed = AuthorizeTransaction(*call, request.transactional_id);
  if (allowed.ok())
    allowed =
        Authorize(*call, v1::OPERATION_READ, access::Group(request.group_id));
  if (!allowed.ok())
    return call->Reply(
        kafka::AddOffsetsToTxnResponse{.error_code = call->ErrorOf(allowed)});
  const auto name =
      group::GroupOfKafkaId(call->context().table->image(), request.group_id);
  if (!name.has_value())
    return call->Reply(kafka::AddOffsetsToTxnResponse{
        .error_code = call->Count(kafka::Error::kInvalidGroupId)});
  transaction::Call admit =
      ProducerCall(*call, request.transactional_id, request.producer_id,
                   request.producer_epoch, /*old_client=*/true);
  admit.mutable_admit()->set_add(true);
  admit.mutable_admit()->add_participants()->set_group(*name);
  CallTransactionCoordinator(
      call, std::move(admit), [call](const auto& answer) {
        call->Reply(kafka::AddOffsetsToTxnResponse{
            .error_code = answer.ok() ? kafka::Error::kNone
                                      : call->ErrorOf(answer.status())});
      });
}

void ServeEndTxn(const KafkaCallPtr& call,
                 const kafka::EndTxnRequest& request) {
  const absl::Status allowed =
      AuthorizeTransaction(*call, request.transactional_id);
  if (!allowed.ok())
    return call->Reply(
        kafka::EndTxnResponse{.error_code = call->ErrorOf(allowed)});
  const bool old_client = call->version() < kEndRaisesEpochSince;
  transaction::Call end =
      ProducerCall(*call, request.transactional_id, request.producer_id,
                   request.producer_epoch, old_client);
  end.mutable_end()->set_commit(request.committed);
  end.mutable_end()->set_keeps_epoch(old_client);
  CallTransactionCoordinator(call, std::move(end), [call](const auto& answer) {
    // A live client repeats the request on a new connection.
    if (CodeOf(answer.status()) == ErrorCode::kSessionExpired)
      return call->Close(std::string(answer.status().message()));
    if (!answer.ok())
      return call->Reply(
          kafka::EndTxnResponse{.error_code = call->ErrorOf(answer.status())});
    call->Reply(kafka::EndTxnResponse{
        .producer_id = answer->producer().producer_id(),
        .producer_epoch = static_cast<int16_t>(answer->producer().epoch())});
  });
}

}  // namespace barnabas::broker
