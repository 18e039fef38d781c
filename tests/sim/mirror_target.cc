#include "tests/sim/mirror_target.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "broker/partition/mirror_rules.h"
#include "controller/planner/mirror_planner.h"
#include "metadata/image/features.h"
#include "metadata/image/recovery.h"
#include "metadata/view/mirror_board.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::sim {
namespace {

constexpr char kMirrorName[] = "old";

}  // namespace

MirrorTarget::MirrorTarget(MirrorScheduler* scheduler, MirrorSource* source)
    : scheduler_(scheduler), source_(source), metadata_(image::kMirrorsLevel) {
  metadata_.Broker(100).Broker(101).Broker(102);
  v1::AlterMirrorRequest request;
  v1::Mirror& mirror = *request.mutable_create();
  mirror.set_source("kafka:9092");
  mirror.set_source_cluster_id("kafka");
  mirror.set_topics(".*");
  mirror.set_groups(".*");
  const absl::Status created = MirrorTarget::Alter(std::move(request)).status();
  CHECK(created.ok()) << created;
}

void MirrorTarget::Upgrade() {
  internal::v1::ClusterRecord record;
  record.mutable_feature_level()->set_name(image::kMetadataFeature);
  record.mutable_feature_level()->set_level(image::kReleasedLevel);
  metadata_.Append({record});
}

void MirrorTarget::OnRestore() {
  for (auto& [id, copy] : copies_)
    for (const CopyLog& log : copy.logs)
      for (const SourceRecord* record : log.records)
        if (record->lost_in_restore) copy.last_copies.insert(record->timestamp);
}

int64_t MirrorTarget::WallTimeMs() const {
  return 1'800'000'000'000 + absl::ToInt64Milliseconds(scheduler_->now());
}

absl::StatusOr<v1::DescribedMirror> MirrorTarget::Describe() {
  const image::ClusterImage& image = metadata_.image();
  return view::MirrorBoard().Describe(image, image.mirrors().at(kMirrorName),
                                      WallTimeMs());
}

absl::StatusOr<v1::AlterMirrorResponse> MirrorTarget::Alter(
    v1::AlterMirrorRequest request) {
  request.set_name(kMirrorName);
  const planner::PlanContext context{
      metadata_.image(), metadata_.image().version().Next(), WallTimeMs(),
      static_cast<uint64_t>(scheduler_->Draw(0, INT64_MAX))};
  ASSIGN_OR_RETURN(const auto plan, planner::PlanAlterMirror(context, request));
  if (!plan.records.empty()) metadata_.Append(plan.records);
  for (int i = 0; i < request.topics_size(); ++i) {
    const v1::MirrorTopicChange& change = request.topics(i);
    const v1::MirrorTopicResult& result = plan.response.results(i);
    scheduler_->Trace(v1::MirrorAction_Name(change.action()), " ",
                      change.topic(), " ", change.cause(),
                      result.error().message());
    if (request.validate_only()) continue;
    if (!result.has_error() && change.action() == v1::MIRROR_ACTION_RESUME &&
        change.source_epoch() >= image::kRecoveryEpochMargin) {
      scheduler_->Count("accepted losses");
      copies_.at(change.topic_id()).last_copies.clear();
    }
    if (!result.has_error() && !plan.records.empty())
      Publish(*metadata_.image().FindTopic(change.topic()));
  }
  return plan.response;
}

void MirrorTarget::Publish(const image::TopicState& topic) {
  TopicCopy& copy = copies_[topic.id.ToString()];
  copy.original = &source_->WithId(topic.mirror->source_topic_id());
  copy.logs.resize(topic.partitions.size());
  checker_.OnChange(*topic.mirror, &copy);
  for (CopyLog& log : copy.logs) {
    const auto apply = [&log, state = topic.mirror,
                        version = metadata_.image().version().value()] {
      if (version < log.known_version) return;
      log.known = *state;
      log.known_version = version;
    };
    metadata_delay_ == absl::ZeroDuration()
        ? apply()
        : scheduler_->After(scheduler_->UpTo(metadata_delay_), apply);
  }
}

absl::Status MirrorTarget::Store(const v1::MirrorBatches& entry, bool fails,
                                 bool by_runner) {
  TopicCopy& copy = copies_.at(entry.topic_id());
  CopyLog& log = copy.logs.at(entry.partition());
  if (log.known_version < 0)
    return MakeError(ErrorCode::kNotLeader, "the leader lacks the partition");
  auto checked = broker::CheckMirrorBatches(entry);
  if (!checked.ok()) {
    scheduler_->Violate("M1: an append is invalid: ",
                        checked.status().message());
    return checked.status();
  }
  const absl::Status admitted =
      broker::CheckMirrorAppend(&log.known, entry, Offset(log.end));
  if (!admitted.ok()) scheduler_->Count("refused appends");
  RETURN_IF_ERROR(admitted);
  std::vector<record::BatchView>& batches = checked->batches;
  if (fails && !batches.empty()) {
    batches.resize(scheduler_->Draw(0, std::ssize(batches) + 1));
    scheduler_->Count("partial appends");
  }
  for (const record::BatchView& batch : batches) {
    checker_.OnBatch(batch, entry.failover(), entry.partition(), &copy);
    log.end += int64_t{batch.header.last_offset_delta} + 1;
    log.source_epoch = batch.header.base_sequence;
    ++scheduler_->outcome().commits;
  }
  if (fails) return MakeError(ErrorCode::kNotLeader, "the leader has changed");
  if (entry.log_start() <= log.start) return absl::OkStatus();
  log.start = entry.log_start();
  for (; !log.records.empty() && log.records.front()->offset < log.start;
       log.records.pop_front()) {
    const SourceRecord& record = *log.records.front();
    const bool expired = record.produced_at + retention_ <= scheduler_->now();
    checker_.OnDeletion(copies_, copy, record,
                        /*needs_checkpoint=*/by_runner && !expired &&
                            record.offset < entry.expected_end());
  }
  scheduler_->Count("trims");
  checker_.OnTrim(copy, entry.partition());
  return absl::OkStatus();
}

v1::MirrorEnd MirrorTarget::Append(const v1::MirrorBatches& entry, bool fails,
                                   bool by_runner) {
  const absl::Status stored = Store(entry, fails, by_runner);
  const TopicCopy& copy = copies_.at(entry.topic_id());
  const CopyLog& log = copy.logs[entry.partition()];
  if (entry.has_expected_end())
    scheduler_->Trace("an append at ", entry.expected_end(), " leaves ",
                      copy.original->name, "[", entry.partition(),
                      "] with offsets ", log.start, " to ", log.end,
                      " and epoch ", log.source_epoch, " ", stored.message());
  v1::MirrorEnd end;
  if (!stored.ok()) {
    *end.mutable_error() = ToProto(stored);
    return end;
  }
  end.set_log_start(log.start);
  end.set_end(log.end);
  if (entry.with_epoch())
    end.set_source_epoch(log.start < log.end ? log.source_epoch : -1);
  end.set_state(log.known.state());
  end.set_state_version(log.known.state_version());
  return end;
}

mirror::Target::PendingAppend MirrorTarget::StartAppend(
    std::vector<v1::MirrorBatches> entries) {
  std::vector<v1::MirrorEnd> ends;
  ends.reserve(entries.size());
  for (const v1::MirrorBatches& entry : entries)
    ends.push_back(Append(entry, /*fails=*/false, /*by_runner=*/false));
  return [ends] { return ends; };
}

absl::StatusOr<std::vector<int64_t>> MirrorTarget::RetainedStarts(
    const v1::DescribedMirrorTopic& topic) {
  scheduler_->Count("stalled checkpoints");
  std::vector<int64_t> starts;
  for (const CopyLog& log : copies_.at(topic.id()).logs) {
    const auto kept =
        std::ranges::find_if(log.records, [&](const SourceRecord* record) {
          return record->produced_at + retention_ > scheduler_->now();
        });
    starts.push_back(kept == log.records.end() ? log.end : (*kept)->offset);
  }
  return starts;
}

absl::StatusOr<v1::TransactionRef> MirrorTarget::TakeTransactionalId() {
  v1::TransactionRef transaction;
  transaction.set_producer_epoch(++producer_epoch_);
  return transaction;
}

MirrorTarget::Refusals MirrorTarget::Commit(
    const mirror::GroupOffsets& offsets, const v1::TransactionRef& transaction,
    bool by_runner) {
  if (transaction.producer_epoch() != producer_epoch_) {
    scheduler_->Count("fenced commits");
    return MakeError(ErrorCode::kProducerFenced, "the id has another owner");
  }
  for (const auto& [group, list] : offsets) {
    for (const v1::GroupOffset& offset : list) {
      scheduler_->Trace("group ", group, " gets offset ", offset.offset(),
                        " of ", offset.topic(), "[", offset.partition(), "]");
      scheduler_->Count("copied offsets");
      checker_.OnOffset(copies_, offset, by_runner);
      CopyLog& log = copies_.at(offset.topic_id()).logs[offset.partition()];
      log.group_offsets[group] = offset.offset();
    }
  }
  return Refusals::value_type();
}

MirrorTarget::Refusals MirrorTarget::CommitOffsets(
    const mirror::GroupOffsets& offsets, v1::TransactionRef* transaction) {
  return Commit(offsets, *transaction, /*by_runner=*/false);
}

absl::StatusOr<std::set<std::string>> MirrorTarget::GroupsWithMembers() {
  return std::set<std::string>();
}

}  // namespace barnabas::sim
