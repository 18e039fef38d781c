// The part of TransactionCore that lists, describes and aborts transactions.
#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "broker/transaction/transaction_core.h"

namespace barnabas::transaction {

int32_t PageSizeOf(const v1::ListTransactionsRequest& request) {
  return request.transactions_max() <= 0
             ? 1000
             : std::min(request.transactions_max(), 10000);
}

v1::TransactionSummary TransactionCore::SummaryOf(
    const Producer& producer) const {
  const internal::v1::TransactionalIdValue& value = producer.value;
  v1::TransactionSummary summary;
  summary.set_transactional_id(producer.id);
  summary.set_producer_id(value.producer().producer_id());
  summary.set_producer_epoch(value.producer().epoch());
  summary.set_timeout_ms(value.timeout_ms());
  summary.set_coordinator_id(self_.value());
  if (value.has_last_sequence())
    summary.set_last_sequence(value.last_sequence());
  if (!producer.transactions.empty()) {
    const Transaction& newest = producer.transactions.back();
    summary.set_start_time_ms(newest.value.start_ms());
    summary.set_state(newest.IsOpen()     ? v1::TRANSACTION_STATE_OPEN
                      : newest.IsCommit() ? v1::TRANSACTION_STATE_COMMITTING
                                          : v1::TRANSACTION_STATE_ABORTING);
  } else if (!IsSame(value.last().next(), value.producer()) ||
             value.last().empty()) {
    summary.set_state(v1::TRANSACTION_STATE_EMPTY);
  } else {
    summary.set_state(value.last().commit() ? v1::TRANSACTION_STATE_COMMITTED
                                            : v1::TRANSACTION_STATE_ABORTED);
  }
  return summary;
}

Answer TransactionCore::List(const v1::ListTransactionsRequest& request) {
  Answer answer;
  v1::ListTransactionsResponse* const list = answer.mutable_list();
  // Returns false when the page is full.
  const auto add = [&](const Producer& producer) {
    list->set_more(list->transactions_size() == PageSizeOf(request));
    if (!list->more()) *list->add_transactions() = SummaryOf(producer);
    return !list->more();
  };
  if (request.unfinished_only()) {
    for (auto each = producers_.upper_bound(request.after());
         each != producers_.end(); ++each) {
      if (!each->second.transactions.empty() && !add(each->second)) break;
    }
    return answer;
  }
  table_.Scan(IdKey(""), IdKey(request.after()) + '\0',
              [&](std::string_view key, std::string_view) {
                return add(Use(std::string(IdInKey(key))));
              });
  return answer;
}

Answer TransactionCore::Describe(const Producer& producer) const {
  Answer answer;
  v1::DescribeTransactionResponse* const description =
      answer.mutable_description();
  *description->mutable_transaction() = SummaryOf(producer);
  std::map<std::string, std::set<int32_t>> topics;
  std::set<std::string> groups;
  for (const Transaction& transaction : producer.transactions) {
    for (const auto& [participant, progress] : transaction.participants) {
      if (!participant.group.empty()) {
        groups.insert(participant.group);
      } else if (const image::TopicState* topic =
                     metadata_.image.FindTopic(participant.partition.topic)) {
        topics[topic->name].insert(participant.partition.partition.value());
      }
    }
  }
  for (const auto& [name, partitions] : topics) {
    v1::PartitionList* const list = description->add_partitions();
    list->set_topic(name);
    list->mutable_partitions()->Add(partitions.begin(), partitions.end());
  }
  for (const std::string& group : groups) description->add_groups(group);
  return answer;
}

TransactionCore::Reply TransactionCore::Abort(Producer& producer,
                                              const Call& call) {
  const Transaction* const open = producer.Open();
  const v1::AbortTransactionRequest& request = call.abort();
  Answer answer;
  answer.set_found(
      open != nullptr &&
      (!request.has_producer_id() ||
       request.producer_id() == open->value.producer().producer_id()) &&
      (!request.has_producer_epoch() ||
       request.producer_epoch() == open->value.producer().epoch()));
  if (answer.found())
    Decide(producer, /*commit=*/false, Successor::kNextEpoch,
           "an operator has asked for that");
  return {
      .answer = answer, .before = producer.NextFreeNumber(), .optional = true};
}

}  // namespace barnabas::transaction
