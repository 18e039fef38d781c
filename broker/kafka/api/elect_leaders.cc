// ElectLeaders, preferred or unclean.
//
// A live leader hands its partition over after the controller has answered.
// Kafka's clients expect the new leader when they get the response, so the
// response waits until the image of this broker has it.
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/forwarded_items.h"
#include "broker/kafka/partitions.h"
#include "broker/kafka/rights.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// The numbers are those of the protocol.
constexpr int8_t kPreferredElection = 0;
constexpr int8_t kUncleanElection = 1;

// Returns all topics, with the partitions that need an election.
std::vector<kafka::ElectLeadersRequest::Topic> NeededElections(
    const image::ClusterImage& image, bool unclean) {
  std::vector<kafka::ElectLeadersRequest::Topic> topics;
  image.ForEachTopic([&](const image::TopicState& topic) {
    topics.push_back({.topic = topic.name});
    for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
      const image::PartitionState& partition = topic.partitions[i];
      if (unclean ? !partition.HasLeader()
                  : partition.leader != partition.replicas[0]) {
        topics.back().partitions.push_back(i);
      }
    }
  });
  return topics;
}

class ElectLeadersCall final
    : public ForwardedItems<v1::ElectLeadersRequest, v1::ElectLeadersResponse> {
 public:
  ElectLeadersCall(const KafkaCallPtr& call, kafka::ElectLeadersRequest request)
      : ForwardedItems(call, request.timeout_ms),
        type_(request.election_type),
        of_all_(!request.topic_partitions.has_value()),
        allowed_(Authorize(*call, v1::OPERATION_ALTER, access::Cluster())) {
    if (of_all_) request.topic_partitions.emplace();
    response_.error_code = call->ErrorOf(allowed_);
    if (of_all_ && allowed_.ok()) {
      request.topic_partitions =
          NeededElections(LocalImage(), type_ == kUncleanElection);
    }
    auto& topics = response_.replica_election_results;
    for (auto& [name, partitions] : *request.topic_partitions) {
      topics.push_back({.topic = std::move(name)});
      for (const int32_t partition : partitions) {
        topics.back().partition_result.push_back({.partition_id = partition});
      }
    }
    for (auto& topic : topics) {
      for (auto& entry : topic.partition_result) {
        items_.push_back({&topic.topic, &entry});
      }
    }
  }

 private:
  struct Item {
    // Both are parts of the response.
    const std::string* topic = nullptr;
    kafka::ElectLeadersResponse::Partition* entry = nullptr;
    // The leader that must hand the partition over.
    BrokerId previous = kNoBroker;
  };

  static constexpr absl::Duration kLookInterval = absl::Milliseconds(20);

  bool HasKnownType() const {
    return type_ == kPreferredElection || type_ == kUncleanElection;
  }

  size_t CountItems() const override { return items_.size(); }

  absl::StatusOr<v1::ElectLeadersRequest> Convert(size_t index) override {
    RETURN_IF_ERROR(allowed_);
    if (!HasKnownType()) {
      return MakeError(ErrorCode::kInvalidRequest,
                       absl::StrCat("the election type ", type_, " is unknown"),
                       "use preferred (0) or unclean (1)");
    }
    // The controller would fail the whole call for an unknown partition, and
    // would give only one result for a repeated one.
    const image::ClusterImage image = LocalImage();
    const int32_t partition = items_[index].entry->partition_id;
    RETURN_IF_ERROR(CheckTopicMayExist(*items_[index].topic));
    v1::TopicRef reference;
    reference.set_name(*items_[index].topic);
    ASSIGN_OR_RETURN(const image::TopicState* topic,
                     view::ResolveTopic(image, reference));
    const TopicPartition key{topic->id, PartitionIndex(partition)};
    if (partition < 0 || partition >= std::ssize(topic->partitions)) {
      return MakeError(
          ErrorCode::kUnknownPartition,
          absl::StrCat("topic ", topic->name, " has no partition ", partition),
          absl::StrCat("barnabas topic describe ", topic->name, " -p"));
    }
    if (!seen_.insert(key).second) return RepeatedItemError();
    v1::ElectLeadersRequest item;
    item.set_unclean(type_ == kUncleanElection);
    v1::TopicPartitions& named = *item.add_topics();
    named.mutable_topic()->set_name(topic->name);
    named.add_partitions(partition);
    return item;
  }

  void OnResult(size_t index, const absl::Status& status,
                const v1::ElectionResult& result) override {
    Item& item = items_[index];
    if (type_ == kUncleanElection &&
        CodeOf(status) == ErrorCode::kPreferredLeaderNotAvailable) {
      return errors_.Set(
          call_->Count(kafka::Error::kEligibleLeadersNotAvailable), status,
          *item.entry);
    }
    if (!status.ok() || !result.has_previous() || result.unclean()) {
      return errors_.Set(status, *item.entry);
    }
    if (result.previous() == result.leader()) {
      return errors_.Set(
          MakeError(ErrorCode::kNothingToChange,
                    absl::StrCat("broker ", result.leader(),
                                 " already leads the partition")),
          *item.entry);
    }
    errors_.Set(status, *item.entry);
    item.previous = BrokerId(result.previous());
    handing_over_.push_back(item);
  }

  void Finish() override {
    const image::ClusterImage image = LocalImage();
    std::erase_if(handing_over_, [&](const Item& item) {
      const image::TopicState* topic =
          image.FindTopic(std::string_view(*item.topic));
      const int32_t index = item.entry->partition_id;
      return topic == nullptr || index >= std::ssize(topic->partitions) ||
             topic->partitions[index].leader != item.previous;
    });
    if (handing_over_.empty() || TimeLeft() < kLookInterval) return Reply();
    call_->loop().After(kLookInterval,
                        [this, self = shared_from_this()] { Finish(); });
  }

  void Reply() {
    for (const Item& item : handing_over_) {
      errors_.Set(MakeError(ErrorCode::kRequestTimedOut,
                            absl::StrCat("broker ", item.previous.value(),
                                         " has not handed the partition over "
                                         "yet"),
                            "barnabas topic describe"),
                  *item.entry);
    }
    if (!HasKnownType()) response_.error_code = kafka::Error::kInvalidRequest;
    for (auto& topic : response_.replica_election_results) {
      std::erase_if(topic.partition_result, [&](const auto& entry) {
        return of_all_ && entry.error_code == kafka::Error::kElectionNotNeeded;
      });
    }
    call_->Reply(response_);
  }

  const int8_t type_;
  // The request names no partitions, so the response lists only elections.
  const bool of_all_;
  const absl::Status allowed_;

  kafka::ElectLeadersResponse response_;
  std::vector<Item> items_;
  std::set<TopicPartition> seen_;
  std::vector<Item> handing_over_;
};

}  // namespace

void ServeElectLeaders(const KafkaCallPtr& call,
                       kafka::ElectLeadersRequest request) {
  std::make_shared<ElectLeadersCall>(call, std::move(request))->Start();
}

}  // namespace barnabas::broker
