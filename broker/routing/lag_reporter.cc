#include "broker/routing/lag_reporter.h"

#include <glog/logging.h>

#include <algorithm>
#include <map>

#include "broker/routing/group_router.h"
#include "broker/routing/log_ranges.h"
#include "proto/types/error_proto.h"

namespace barnabas::broker {

void LagReporter::Start() {
  context_->groups->loop()->PostAlways([this] { BeginPass(); });
}

std::string LagReporter::Render() const {
  absl::MutexLock lock(&mutex_);
  return text_;
}

void LagReporter::BeginPass() {
  begun_ = context_->clock->Monotonic();
  results_ = std::make_unique<env::Registry>();
  failures_ =
      results_->AddGauge("barnabas_group_lag_failures",
                         "Lookups that failed when the lag was last measured.");
  const image::ClusterImage image = context_->table->image();
  if (const image::TopicState* topic = image.FindTopic(kOffsetsTopic)) {
    for (int32_t i = 0; i < std::ssize(topic->partitions); ++i) {
      if (topic->partitions[i].leader == context_->self)
        partitions_.emplace_back(i);
    }
  }
  Continue();
}

void LagReporter::Continue() {
  const absl::Duration now = context_->clock->Monotonic();
  const absl::Duration deadline = now + absl::Seconds(2);
  if (!groups_.empty()) {
    v1::DescribeGroupRequest request;
    request.set_group(groups_.back());
    request.set_include_lag(true);
    groups_.pop_back();
    DescribeGroupWithLag(context_, access::NodeCaller(context_->self.value()),
                         request, deadline, [this](const auto& group) {
                           if (group.ok()) Add(*group);
                           AddFailure(group.status());
                           Continue();
                         });
  } else if (!partitions_.empty()) {
    v1::ListGroupsRequest request;
    request.set_groups_max(env::Registry::kSeriesPerFamilyMax);
    context_->groups->Call<v1::ListGroupsResponse>(
        access::NodeCaller(context_->self.value()), partitions_.back(), request,
        deadline, [this](const auto& list) {
          if (list.ok()) {
            for (const auto& group : list->groups())
              groups_.push_back(group.group());
          }
          AddFailure(list.status());
          Continue();
        });
    partitions_.pop_back();
  } else {
    context_->groups->loop()->After(
        std::clamp(9 * (now - begun_), kPause, kPauseMax),
        [this] { BeginPass(); });
    absl::MutexLock lock(&mutex_);
    text_ = results_->Render();
  }
}

void LagReporter::Add(const v1::DescribeGroupResponse& group) {
  if (group.coordinator_id() != context_->self.value()) return;
  results_
      ->AddGauge("barnabas_group_members", "Members of a consumer group.",
                 {{"group", group.group()}})
      ->Add(group.members_size());
  struct Sum {
    double lag = 0;
    absl::Status error;
  };
  std::map<std::string, Sum> topics;
  for (const v1::PartitionLag& partition : group.partitions()) {
    Sum& sum = topics[partition.topic()];
    sum.lag += static_cast<double>(partition.lag());
    sum.error.Update(FromProto(partition.error()));
  }
  for (const auto& [topic, sum] : topics) {
    AddFailure(sum.error);
    if (!sum.error.ok()) continue;
    results_
        ->AddGauge(
            "barnabas_group_lag",
            "Offsets between the commits of a group and the ends of a topic.",
            {{"group", group.group()}, {"topic", topic}})
        ->Add(sum.lag);
  }
}

void LagReporter::AddFailure(const absl::Status& why) {
  if (why.ok() || CodeOf(why) == ErrorCode::kUnknownGroup) return;
  failures_->Add(1);
  VLOG(1) << "The lag of a group is missing in the metrics: " << why.message();
}

}  // namespace barnabas::broker
