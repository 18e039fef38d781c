// DeleteRecords: moves the log start of partitions that this broker leads. The
// offset -1 means the high watermark. The response waits until the new start is
// safe from a change of the leader, or until the timeout of the request.
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/admin_items.h"
#include "broker/kafka/partitions.h"
#include "broker/requests/partition_trim.h"
#include "broker/requests/topic_lookup.h"
#include "metadata/config/effective.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// Runs on the loop of the connection.
class DeleteRecordsCall
    : public std::enable_shared_from_this<DeleteRecordsCall> {
 public:
  explicit DeleteRecordsCall(KafkaCallPtr call) : call_(std::move(call)) {}

  void Start(const kafka::DeleteRecordsRequest& request) {
    // As in Kafka, the last offset counts if a partition is repeated.
    std::map<std::string, std::map<int32_t, int64_t>> offsets;
    for (const auto& [name, partitions] : request.topics) {
      auto& of_topic = offsets[name];
      for (const auto& [index, offset] : partitions) of_topic[index] = offset;
    }
    const image::ClusterImage image = call_->context().table->image();
    // Trims keep pointers to the entries.
    response_.topics.reserve(offsets.size());
    for (const auto& [name, of_topic] : offsets) {
      if (!of_topic.empty()) StartTopic(image, name, of_topic);
    }
    if (open_ == 0) return Finish();
    timer_ =
        call_->loop().After(AdminTimeoutOf(request.timeout_ms),
                            [self = shared_from_this()] { self->Finish(); });
  }

 private:
  using Entry = kafka::DeleteRecordsResponse::Partition;

  void StartTopic(const image::ClusterImage& image, const std::string& name,
                  const std::map<int32_t, int64_t>& offsets) {
    const absl::StatusOr<const image::TopicState*> topic =
        FindKafkaTopic(*call_, v1::OPERATION_DELETE, image, name);
    response_.topics.push_back({.name = name});
    std::vector<Entry>& entries = response_.topics.back().partitions;
    entries.reserve(offsets.size());
    const bool deletes =
        topic.ok() &&
        config::EffectiveTopicConfigOf(image, (*topic)->id).cleanup.deletes;
    for (const auto& [index, offset] : offsets) {
      entries.push_back({.partition_index = index,
                         .low_watermark = -1,
                         .error_code = kafka::Error::kRequestTimedOut});
      const absl::Status started =
          topic.ok()
              ? StartTrim(image, **topic, deletes, offset, entries.back())
              : topic.status();
      if (!started.ok()) entries.back().error_code = call_->ErrorOf(started);
    }
  }

  absl::Status StartTrim(const image::ClusterImage& image,
                         const image::TopicState& topic, bool deletes,
                         int64_t offset, Entry& entry) {
    ASSIGN_OR_RETURN(const std::shared_ptr<Partition> partition,
                     FindPartition(*call_->context().table, image, topic,
                                   entry.partition_index));
    if (topic.IsInternal()) {
      return Logged(MakeError(
          ErrorCode::kInvalidTopicName,
          absl::StrCat("topic ", topic.name, " belongs to the system"),
          "barnabas group delete GROUP"));
    }
    RETURN_IF_ERROR(partition->Serve(std::nullopt).status());
    if (!deletes) {
      // Kafka's programs expect POLICY_VIOLATION, which this code becomes.
      return Logged(
          MakeError(ErrorCode::kLimitExceeded,
                    absl::StrCat("the cleanup.policy of topic ", topic.name,
                                 " does not contain delete"),
                    "change the policy, or use barnabas topic trim"));
    }
    if (offset < -1) {
      return MakeError(ErrorCode::kOffsetOutOfRange, "the offset is negative",
                       "use -1 for the high watermark");
    }
    const auto trim = std::make_shared<
        std::pair<v1::TrimTopicRequest, v1::TrimmedPartition>>();
    trim->first.set_request_id(call_->client_id());
    if (offset == -1) {
      trim->first.mutable_to()->set_end(true);
    } else {
      trim->first.mutable_to()->set_offset(offset);
    }
    ++open_;
    TrimPartition(
        partition, trim->first, &trim->second,
        [self = shared_from_this(), trim, &entry](const absl::Status& status) {
          self->call_->loop().PostAlways([self, trim, &entry, status] {
            self->OnTrimmed(status, trim->second, entry);
          });
        });
    return absl::OkStatus();
  }

  absl::Status Logged(absl::Status status) const {
    call_->Log(status);
    return status;
  }

  void OnTrimmed(const absl::Status& status,
                 const v1::TrimmedPartition& trimmed, Entry& entry) {
    if (finished_) return;
    entry.error_code = call_->ErrorOf(status);
    if (status.ok()) entry.low_watermark = trimmed.log_start();
    if (--open_ > 0) return;
    call_->loop().Cancel(timer_);
    Finish();
  }

  void Finish() {
    finished_ = true;
    call_->Reply(response_);
  }

  const KafkaCallPtr call_;

  kafka::DeleteRecordsResponse response_;
  // The number of trims without a result.
  int64_t open_ = 0;
  env::TimerId timer_ = 0;
  bool finished_ = false;
};

}  // namespace

void ServeDeleteRecords(const KafkaCallPtr& call,
                        const kafka::DeleteRecordsRequest& request) {
  std::make_shared<DeleteRecordsCall>(call)->Start(request);
}

}  // namespace barnabas::broker
