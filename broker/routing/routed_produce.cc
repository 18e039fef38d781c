#include "broker/routing/routed_produce.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "broker/partition/batch_coalescer.h"
#include "broker/partition/settings_source.h"
#include "broker/requests/listener_addresses.h"
#include "broker/requests/local_produce.h"
#include "broker/requests/topic_lookup.h"
#include "broker/routing/routed_call.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_header.h"

namespace barnabas::broker {
namespace {

// What one partition gets of a batch.
struct Delivery {
  int32_t batch = 0;
  // Absent if the batch is refused before a partition is known.
  std::optional<TopicPartition> partition;
  // Empty for the whole batch.
  std::vector<int32_t> records;
  v1::ProduceResult result;
};

// The deliveries of a request in the order of its batches, and their items.
class ProducePlan {
 public:
  ProducePlan(const RoutingContext& context, const access::Caller& caller,
              const v1::ProduceRequest& request)
      : context_(context), request_(request), image_(context.table->image()) {
    for (int32_t index = 0; index < request.batches_size(); ++index) {
      v1::ProduceResult* result = response.add_results();
      const auto topic = FindTopic(caller, v1::OPERATION_WRITE, image_,
                                   request.batches(index).topic());
      if (!topic.ok() || (*topic)->IsInternal()) {
        AddRefused(index);
        continue;
      }
      const absl::Status added = AddBatch(index, **topic);
      if (added.ok()) continue;
      result->set_topic((*topic)->name);
      result->set_partition(-1);
      *result->mutable_error() = ToProto(added);
      LimitRecordErrors(std::max(1, record_errors_left_),
                        result->mutable_error());
      record_errors_left_ -= result->error().records_size();
    }
  }

  std::vector<Delivery> deliveries;
  std::vector<RoutedCall::Item> items;
  // It has the errors of the batches without a delivery.
  v1::ProduceResponse response;

 private:
  absl::Status AddBatch(int32_t index, const image::TopicState& topic) {
    const v1::ProduceBatch& batch = request_.batches(index);
    const auto count = static_cast<int32_t>(topic.partitions.size());
    std::vector<BatchPart> parts;
    if (!batch.has_partition() && batch.has_structured()) {
      parts = context_.intake->Split(batch, topic);
    } else if (batch.has_partition() && batch.partition() >= 0 &&
               batch.partition() < count) {
      parts = {{batch.partition(), {}}};
    }
    if (parts.empty() || (parts.size() > 1 && batch.has_producer())) {
      AddRefused(index);
    } else if (parts.size() == 1) {
      Add(index, topic, {parts[0].partition, {}});
    } else {
      RETURN_IF_ERROR(CheckSplit(index, topic, parts));
      for (BatchPart& part : parts) Add(index, topic, std::move(part));
    }
    return absl::OkStatus();
  }

  absl::Status CheckSplit(int32_t index, const image::TopicState& topic,
                          const std::vector<BatchPart>& parts) const {
    const size_t later = request_.batches_size() - index - 1;
    if (deliveries.size() + parts.size() + later > kBatchesPerFrameMax) {
      return MakeError(
          ErrorCode::kLimitExceeded,
          absl::StrCat("the keys of the batch belong to ", parts.size(),
                       " partitions, and a request may have ",
                       kBatchesPerFrameMax, " batches after it is split"),
          "send fewer keys in one request");
    }
    // A replica has the settings already.
    const std::shared_ptr<Partition> replica =
        context_.table->Find({topic.id, PartitionIndex(parts[0].partition)});
    const PartitionSettings settings =
        replica != nullptr ? replica->settings()
                           : SettingsOf(image_, topic, context_.self);
    return CheckStructured(request_.batches(index).structured(), settings.log,
                           context_.clock->WallMs())
        .status();
  }

  void Add(int32_t index, const image::TopicState& topic, BatchPart part) {
    const v1::ProduceBatch& batch = request_.batches(index);
    Delivery& delivery = deliveries.emplace_back();
    delivery.batch = index;
    delivery.partition = {topic.id, PartitionIndex(part.partition)};
    delivery.records = std::move(part.records);
    delivery.result.set_topic(topic.name);
    delivery.result.set_partition(part.partition);
    RoutedCall::Item& item = items.emplace_back();
    if (IsRelayed(request_.routing(),
                  batch.has_encoded() || batch.has_leader_epoch())) {
      item.partition = delivery.partition;
    }
    item.kind = IsIdempotent(batch) ? RoutedCall::Kind::kIdempotentWrite
                                    : RoutedCall::Kind::kWrite;
  }

  // The intake of this broker has the error for the batch.
  void AddRefused(int32_t index) {
    deliveries.push_back({.batch = index});
    items.push_back({.kind = RoutedCall::Kind::kWrite});
  }

  static bool IsIdempotent(const v1::ProduceBatch& batch) {
    if (!batch.has_encoded()) return batch.has_producer();
    const auto header = record::BatchHeader::Parse(batch.encoded());
    return header.has_value() && header->HasProducer();
  }

  const RoutingContext& context_;
  const v1::ProduceRequest& request_;
  const image::ClusterImage image_;
  int32_t record_errors_left_ = kRecordErrorsMax;
};

class RoutedProduce final
    : public TypedRoutedCall<v1::ProduceRequest, v1::ProduceResponse> {
 public:
  RoutedProduce(const RoutingContext* context, const access::Caller& caller,
                const v1::ProduceRequest* request, ProducePlan plan,
                absl::Duration deadline,
                std::function<void(v1::ProduceResponse)> done)
      : TypedRoutedCall(
            context, caller, plan.items, deadline,
            [context, caller](v1::ProduceRequest part, auto answer) {
              ProduceLocally(*context, caller, std::move(part),
                             std::move(answer));
              return CancelCall();
            }),
        request_(*request),
        deliveries_(std::move(plan.deliveries)),
        response_(std::move(plan.response)),
        done_(std::move(done)) {}

 private:
  v1::ProduceRequest RequestFor(const Indexes& items,
                                absl::Duration time_left) override {
    v1::ProduceRequest request;
    request.set_acks(request_.acks());
    request.set_transactional_id(request_.transactional_id());
    request.set_timeout_ms(absl::ToInt64Milliseconds(time_left));
    for (const size_t index : items) {
      const Delivery& delivery = deliveries_[index];
      const v1::ProduceBatch& whole = request_.batches(delivery.batch);
      v1::ProduceBatch* batch = request.add_batches();
      if (delivery.records.empty()) *batch = whole;
      if (!delivery.partition.has_value()) continue;
      // The name may belong to another topic by the time the batch arrives.
      batch->clear_topic();
      batch->mutable_topic()->set_id(delivery.partition->topic.ToString());
      batch->set_partition(delivery.partition->partition.value());
      if (whole.has_leader_epoch())
        batch->set_leader_epoch(whole.leader_epoch());
      for (const int32_t record : delivery.records) {
        *batch->mutable_structured()->add_records() =
            whole.structured().records(record);
      }
    }
    return request;
  }

  Outcome TakeResponse(const Indexes& items, v1::ProduceResponse& response,
                       bool relayed) override {
    Outcome outcome;
    if (response.results_size() != std::ssize(items)) return outcome;
    outcome.results.resize(items.size());
    // A batch that was sent again would be stored after the later ones.
    std::set<TopicPartition> stored_later;
    for (size_t i = items.size(); i-- > 0;) {
      Delivery& delivery = deliveries_[items[i]];
      v1::ProduceResult& result =
          *response.mutable_results(static_cast<int>(i));
      outcome.results[i] = FromProto(result.error());
      if (delivery.partition.has_value()) {
        result.set_topic(delivery.result.topic());
        const bool maybe_stored =
            !result.has_error() ||
            result.error().code() == v1::ERROR_CODE_REQUEST_TIMED_OUT;
        if (stored_later.contains(*delivery.partition) &&
            !request_.batches(delivery.batch).has_producer()) {
          outcome.last_attempt.push_back(items[i]);
        }
        if (maybe_stored && i > 0) stored_later.insert(*delivery.partition);
      }
      delivery.result = std::move(result);
      delivery.result.set_relayed(relayed);
    }
    std::reverse(outcome.last_attempt.begin(), outcome.last_attempt.end());
    return outcome;
  }

  void Finish(std::vector<absl::Status> results) override {
    for (size_t index = 0; index < deliveries_.size(); ++index) {
      Delivery& delivery = deliveries_[index];
      if (!results[index].ok()) {
        *delivery.result.mutable_error() =
            ToProto(ForCaller(context(), results[index]));
      }
      v1::ProduceResult* whole = response_.mutable_results(delivery.batch);
      if (delivery.records.empty()) {
        *whole = std::move(delivery.result);
      } else {
        AddPart(&delivery, whole);
      }
    }
    std::exchange(done_, nullptr)(std::move(response_));
  }

  static void AddPart(Delivery* delivery, v1::ProduceResult* whole) {
    v1::ProduceResult& result = delivery->result;
    if (result.has_error()) {
      for (auto& refused : *result.mutable_error()->mutable_records()) {
        if (refused.index() >= 0 &&
            refused.index() < std::ssize(delivery->records)) {
          refused.set_index(delivery->records[refused.index()]);
        }
      }
    }
    if (whole->parts().empty() || (result.has_error() && !whole->has_error())) {
      auto parts = std::move(*whole->mutable_parts());
      *whole = result;
      *whole->mutable_parts() = std::move(parts);
    }
    v1::ProducePart* part = whole->add_parts();
    part->mutable_record_indexes()->Add(delivery->records.begin(),
                                        delivery->records.end());
    *part->mutable_result() = std::move(result);
  }

  const v1::ProduceRequest& request_;
  std::vector<Delivery> deliveries_;
  v1::ProduceResponse response_;
  // Released by Finish, because an abandoned attempt may outlast the broker.
  std::function<void(v1::ProduceResponse)> done_;
};

}  // namespace

void RouteProduce(const RoutingContext* context, const access::Caller& caller,
                  const v1::ProduceRequest* request, absl::Duration deadline,
                  std::function<void(v1::ProduceResponse)> done) {
  std::make_shared<RoutedProduce>(context, caller, request,
                                  ProducePlan(*context, caller, *request),
                                  deadline, std::move(done))
      ->Start();
}

}  // namespace barnabas::broker
