// CreatePartitions: raises the number of partitions of topics.
#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "barnabas/v1/topic_admin.pb.h"
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/forwarded_items.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

class CreatePartitionsCall final
    : public ForwardedItems<v1::AddPartitionsRequest,
                            v1::AddPartitionsResponse> {
 public:
  CreatePartitionsCall(const KafkaCallPtr& call,
                       kafka::CreatePartitionsRequest request)
      : ForwardedItems(call, request.timeout_ms),
        request_(std::move(request)),
        repeated_(RemoveRepeatedItems(
            request_.topics, [](const auto& topic) { return topic.name; })) {
    response_.results.resize(request_.topics.size());
  }

 private:
  size_t CountItems() const override { return request_.topics.size(); }

  absl::StatusOr<v1::AddPartitionsRequest> Convert(size_t index) override {
    const auto& asked = request_.topics[index];
    if (repeated_[index]) return RepeatedItemError();
    RETURN_IF_ERROR(CheckTopicMayExist(asked.name));
    v1::AddPartitionsRequest item;
    item.set_validate_only(request_.validate_only);
    v1::AddPartitions& topic = *item.add_topics();
    topic.set_name(asked.name);
    topic.set_total(asked.count);
    if (!asked.assignments.has_value()) return item;
    if (asked.assignments->empty()) {
      return MakeError(ErrorCode::kInvalidReplicaAssignment,
                       "the assignment has no lists of replicas",
                       "give one list for each new partition, or null");
    }
    for (const auto& [brokers] : *asked.assignments) {
      topic.add_assignments()->mutable_brokers()->Add(brokers.begin(),
                                                      brokers.end());
    }
    return item;
  }

  int64_t RecordsMax(const v1::AddPartitionsRequest& item) const override {
    return std::max(item.topics(0).total(), 0);
  }

  void OnResult(size_t index, const absl::Status& status,
                const v1::TopicResult&) override {
    auto& entry = response_.results[index];
    entry.name = request_.topics[index].name;
    errors_.Set(CodeOf(status) == ErrorCode::kNothingToChange
                    ? call_->Count(kafka::Error::kInvalidPartitions)
                    : call_->ErrorOf(status),
                status, entry);
  }

  void Finish() override { call_->Reply(response_); }

  kafka::CreatePartitionsRequest request_;
  const std::vector<bool> repeated_;

  kafka::CreatePartitionsResponse response_;
};

}  // namespace

void ServeCreatePartitions(const KafkaCallPtr& call,
                           kafka::CreatePartitionsRequest request) {
  std::make_shared<CreatePartitionsCall>(call, std::move(request))->Start();
}

}  // namespace barnabas::broker
