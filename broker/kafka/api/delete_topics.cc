// DeleteTopics, by name or from version 6 on by id.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "barnabas/v1/topic_admin.pb.h"
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/forwarded_items.h"
#include "broker/kafka/rights.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

class DeleteTopicsCall final
    : public ForwardedItems<v1::DeleteTopicsRequest, v1::DeleteTopicsResponse> {
 public:
  DeleteTopicsCall(const KafkaCallPtr& call, kafka::DeleteTopicsRequest request)
      : ForwardedItems(call, request.timeout_ms) {
    auto& topics = response_.responses;
    for (std::string& name : request.topic_names) {
      topics.push_back({.name = std::move(name)});
    }
    for (auto& [name, id] : request.topics) {
      topics.push_back({.name = std::move(name), .topic_id = id});
    }
    // A request may name one topic both by its name and by its id.
    const image::ClusterImage image = LocalImage();
    repeated_ = RemoveRepeatedItems(topics, [&](const auto& asked) {
      const image::TopicState* known =
          asked.name.has_value() ? nullptr : image.FindTopic(asked.topic_id);
      return known == nullptr || !MaySee(*call, access::Topic(known->name))
                 ? std::pair(asked.name, asked.topic_id)
                 : std::pair(std::optional(known->name), Uuid());
    });
  }

 private:
  size_t CountItems() const override { return response_.responses.size(); }

  absl::StatusOr<v1::DeleteTopicsRequest> Convert(size_t index) override {
    const auto& asked = response_.responses[index];
    if (repeated_[index]) return RepeatedItemError();
    if (asked.name.has_value() != asked.topic_id.IsNil()) {
      return MakeError(ErrorCode::kInvalidRequest,
                       "a topic has both a name and an id, or neither",
                       "give either its name or its id");
    }
    v1::DeleteTopicsRequest item;
    v1::TopicRef& topic = *item.add_topics()->mutable_topic();
    if (asked.name.has_value()) {
      RETURN_IF_ERROR(CheckTopicMayExist(*asked.name));
      topic.set_name(*asked.name);
    } else {
      topic.set_id(asked.topic_id.ToString());
    }
    return item;
  }

  void OnResult(size_t index, const absl::Status& status,
                const v1::TopicResult& result) override {
    auto& entry = response_.responses[index];
    errors_.Set(call_->ErrorOf(status, /*by_id=*/!entry.name.has_value()),
                status, entry);
    if (!status.ok()) return;
    entry.name = result.name();
    entry.topic_id = Uuid::Parse(result.id()).value_or(Uuid());
  }

  void Finish() override { call_->Reply(response_); }

  // Until its result arrives, an entry names the topic as the request does.
  kafka::DeleteTopicsResponse response_;
  std::vector<bool> repeated_;
};

}  // namespace

void ServeDeleteTopics(const KafkaCallPtr& call,
                       kafka::DeleteTopicsRequest request) {
  std::make_shared<DeleteTopicsCall>(call, std::move(request))->Start();
}

}  // namespace barnabas::broker
