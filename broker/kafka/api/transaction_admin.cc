// ListTransactions, DescribeTransactions, DescribeProducers and
// WriteTxnMarkers: the requests of tools.
#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/coordinator/coordinator.h"
#include "broker/kafka/api/coordinator_call.h"
#include "broker/kafka/api/transaction_apis.h"
#include "broker/kafka/context.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/rights.h"
#include "broker/requests/producer_lookup.h"
#include "proto/types/error.h"
#include "proto/types/name_regex.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kOperatorAbortPatience = absl::Seconds(10);
// Of one request.
constexpr size_t kDescribedProducersMax = 1000 * size_t{1000};

// By v1::TransactionState, followed by the states that only Kafka has.
constexpr std::string_view kTransactionStateNames[] = {
    "Dead",         "Empty",          "Ongoing",       "PrepareCommit",
    "PrepareAbort", "CompleteCommit", "CompleteAbort", "PrepareEpochFence"};

std::string NameOfState(v1::TransactionState state) {
  return std::string(kTransactionStateNames[state]);
}

// Replies when its last owner is destroyed.
template <typename Response>
struct LateReply {
  explicit LateReply(KafkaCallPtr answered) : call(std::move(answered)) {}
  ~LateReply() { call->Reply(response); }

  const KafkaCallPtr call;
  Response response;
};

// Reads the pages of one partition after the other.
class TransactionListing
    : public std::enable_shared_from_this<TransactionListing> {
 public:
  TransactionListing(KafkaCallPtr call,
                     const kafka::ListTransactionsRequest& request)
      : call_(std::move(call)),
        states_(request.state_filters.begin(), request.state_filters.end()),
        producers_(request.producer_id_filters.begin(),
                   request.producer_id_filters.end()),
        duration_ms_(request.duration_filter) {}

  void Start(const std::string& pattern) {
    for (const std::string& state : states_) {
      if (std::count(std::begin(kTransactionStateNames),
                     std::end(kTransactionStateNames), state) == 0)
        response_.unknown_state_filters.push_back(state);
    }
    if (!pattern.empty()) {
      auto compiled = CompileNameRegex(pattern, ErrorCode::kInvalidPattern);
      if (!compiled.ok()) return Fail(compiled.status());
      pattern_ = *std::move(compiled);
    }
    const image::ClusterImage image = call_->context().table->image();
    const image::TopicState* const topic = image.FindTopic(kTransactionsTopic);
    for (int32_t i = 0; topic != nullptr && i < std::ssize(topic->partitions);
         ++i) {
      if (topic->partitions[i].leader == call_->context().self)
        partitions_.push_back(i);
    }
    Ask("");
  }

 private:
  void Fail(const absl::Status& why) {
    // Clients repeat the request only after this code.
    const bool passes = IsRetriable(CodeOf(why));
    call_->Reply(kafka::ListTransactionsResponse{
        .error_code =
            passes ? call_->Count(kafka::Error::kCoordinatorLoadInProgress)
                   : call_->ErrorOf(why)});
  }

  void Ask(const std::string& after) {
    if (partitions_.empty()) return call_->Reply(response_);
    transaction::Call list;
    list.mutable_list()->set_partition(partitions_.back());
    list.mutable_list()->mutable_request()->set_after(after);
    list.mutable_list()->mutable_request()->set_unfinished_only(
        duration_ms_ >= 0 || states_ == std::set<std::string>{"Ongoing"});
    CallTransactionCoordinator(call_, std::move(list),
                               [self = shared_from_this()](const auto& answer) {
                                 if (!answer.ok())
                                   return self->Fail(answer.status());
                                 self->Take(answer->list());
                               });
  }

  void Take(const v1::ListTransactionsResponse& page) {
    const int64_t now_ms = call_->context().clock->WallMs();
    for (const v1::TransactionSummary& each : page.transactions()) {
      std::string state = NameOfState(each.state());
      if (MaySee(*call_, access::TransactionalId(each.transactional_id())) &&
          (states_.empty() || states_.contains(state)) &&
          (producers_.empty() || producers_.contains(each.producer_id())) &&
          (duration_ms_ < 0 || now_ms - each.start_time_ms() > duration_ms_) &&
          (pattern_ == nullptr ||
           RE2::FullMatch(each.transactional_id(), *pattern_)))
        response_.transaction_states.push_back(
            {each.transactional_id(), each.producer_id(), std::move(state)});
    }
    if (!page.more()) partitions_.pop_back();
    Ask(page.more() ? page.transactions().rbegin()->transactional_id() : "");
  }

  const KafkaCallPtr call_;
  const std::set<std::string> states_;
  const std::set<int64_t> producers_;
  const int64_t duration_ms_;
  std::shared_ptr<const RE2> pattern_;
  std::vector<int32_t> partitions_;
  kafka::ListTransactionsResponse response_;
};

}  // namespace

void ServeListTransactions(const KafkaCallPtr& call,
                           const kafka::ListTransactionsRequest& request) {
  std::make_shared<TransactionListing>(call, request)
      ->Start(request.transactional_id_pattern.value_or(""));
}

void ServeDescribeTransactions(
    const KafkaCallPtr& call,
    const kafka::DescribeTransactionsRequest& request) {
  const auto reply =
      std::make_shared<LateReply<kafka::DescribeTransactionsResponse>>(call);
  for (std::string& id : DistinctGroups(request.transactional_ids))
    reply->response.transaction_states.push_back(
        {.transactional_id = std::move(id)});
  for (auto& state : reply->response.transaction_states) {
    if (!transaction::CheckTransactionalId(state.transactional_id).ok()) {
      state.error_code = call->Count(kafka::Error::kInvalidRequest);
      continue;
    }
    state.error_code = call->ErrorOf(
        Authorize(*call, v1::OPERATION_DESCRIBE,
                  access::TransactionalId(state.transactional_id)));
    if (state.error_code != kafka::Error::kNone) continue;
    transaction::Call describe;
    describe.set_transactional_id(state.transactional_id);
    describe.mutable_describe();
    CallTransactionCoordinator(
        call, std::move(describe), [reply, &state](const auto& answer) {
          if (!answer.ok()) {
            state.error_code = reply->call->ErrorOf(answer.status());
            return;
          }
          const v1::TransactionSummary& summary =
              answer->description().transaction();
          state.transaction_state = NameOfState(summary.state());
          state.transaction_timeout_ms = summary.timeout_ms();
          state.transaction_start_time_ms =
              summary.has_start_time_ms() ? summary.start_time_ms() : -1;
          state.producer_id = summary.producer_id();
          state.producer_epoch = static_cast<int16_t>(summary.producer_epoch());
          for (const v1::PartitionList& list :
               answer->description().partitions()) {
            if (!MaySee(*reply->call, access::Topic(list.topic()))) continue;
            state.topics.push_back(
                {list.topic(),
                 {list.partitions().begin(), list.partitions().end()}});
          }
        });
  }
}

void ServeDescribeProducers(const KafkaCallPtr& call,
                            const kafka::DescribeProducersRequest& request) {
  const auto reply =
      std::make_shared<LateReply<kafka::DescribeProducersResponse>>(call);
  for (const auto& named : request.topics) {
    auto& topic = reply->response.topics.emplace_back();
    topic.name = named.name;
    for (const int32_t index : named.partition_indexes)
      topic.partitions.push_back({index});
  }
  const image::ClusterImage image = call->context().table->image();
  const auto described = std::make_shared<std::atomic<size_t>>(0);
  for (auto& named : reply->response.topics) {
    const auto topic =
        FindKafkaTopic(*call, v1::OPERATION_READ, image, named.name);
    for (auto& result : named.partitions) {
      const auto partition =
          FindKafkaPartition(*call, image, topic, result.partition_index);
      const auto describe = [described,
                             &result](Partition& led) -> absl::Status {
        ASSIGN_OR_RETURN(const auto entries, ProducersOf(led));
        if ((*described += entries.size()) > kDescribedProducersMax)
          return MakeError(ErrorCode::kLimitExceeded,
                           "the response would have too many producers",
                           "name fewer partitions");
        for (const log::ProducerEntry& entry : entries) {
          result.active_producers.push_back(
              {entry.id.value(), entry.epoch.value(),
               entry.Last() == nullptr ? -1 : entry.Last()->last_sequence,
               entry.timestamp_ms, entry.coordinator_epoch,
               entry.transaction_first_offset});
        }
        return absl::OkStatus();
      };
      absl::Status status = partition.status();
      if (status.ok() &&
          !(*partition)
               ->loop()
               ->Post([reply, &result, describe, led = *partition] {
                 const absl::Status read = describe(*led);
                 if (!read.ok()) result.error_code = reply->call->ErrorOf(read);
               }))
        status = MakeError(ErrorCode::kOverloaded, "the broker is overloaded",
                           "try again later");
      if (!status.ok()) result.error_code = call->ErrorOf(status);
    }
  }
}

// Only `kafka-transactions.sh abort` sends this to a broker for clients. A
// marker in one partition would tear the transaction, so its coordinator aborts
// all of it.
void ServeWriteTxnMarkers(const KafkaCallPtr& call,
                          const kafka::WriteTxnMarkersRequest& request) {
  const auto reply =
      std::make_shared<LateReply<kafka::WriteTxnMarkersResponse>>(call);
  const absl::Status allowed =
      Authorize(*call, v1::OPERATION_ALTER, access::Cluster());
  reply->response.markers.resize(request.markers.size());
  const image::ClusterImage image = call->context().table->image();
  for (size_t i = 0; i < request.markers.size(); ++i) {
    const auto& marker = request.markers[i];
    auto& result = reply->response.markers[i];
    result.producer_id = marker.producer_id;
    bool names_partition = false;
    for (const auto& named : marker.topics) {
      const image::TopicState* const topic =
          allowed.ok() ? image.FindTopic(named.name) : nullptr;
      result.topics.push_back({named.name});
      for (const int32_t index : named.partition_indexes) {
        const bool known = topic != nullptr && index >= 0 &&
                           index < std::ssize(topic->partitions);
        result.topics.back().partitions.push_back(
            {index, known || !allowed.ok()
                        ? call->ErrorOf(allowed)
                        : call->Count(kafka::Error::kUnknownTopicOrPartition)});
        names_partition |= known;
      }
    }
    if (!names_partition) continue;
    const auto refuse = [reply, &result](kafka::Error error) {
      for (auto& topic : result.topics) {
        for (auto& partition : topic.partitions) {
          if (partition.error_code == kafka::Error::kNone)
            partition.error_code = error;
        }
      }
    };
    if (marker.transaction_result || i >= kItemsPerCallMax ||
        !IsTransactionalProducer(ProducerId(marker.producer_id))) {
      refuse(call->Count(kafka::Error::kInvalidRequest));
      continue;
    }
    transaction::Call abort;
    abort.mutable_producer()->set_producer_id(marker.producer_id);
    abort.mutable_abort()->set_producer_id(marker.producer_id);
    abort.mutable_abort()->set_producer_epoch(marker.producer_epoch);
    call->context().coordinator->transactions()->Call(
        std::move(abort), kOperatorAbortPatience,
        [call, refuse](const auto& answer) {
          if (!answer.ok()) return refuse(call->ErrorOf(answer.status()));
          if (!answer->found())
            refuse(call->Count(kafka::Error::kInvalidTxnState));
        });
  }
}

}  // namespace barnabas::broker
