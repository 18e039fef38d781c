#include "broker/remote/cut_server.h"

#include <glog/logging.h>

#include <algorithm>

#include "metadata/config/effective.h"
#include "proto/types/internal_topics.h"

namespace barnabas::broker {

using internal::v1::CutCall;

bool CutServer::Hold::WasCopiedAgain() const {
  const auto log = partition->Log();
  return log.ok() && (*log)->facts().tombstone_floor > tombstone_floor_max;
}

void CutServer::Hold::End() const {
  CHECK(partition->tier().compaction_limit() == compaction_limit)
      << "O6: the limit of compaction lasts as long as its hold";
  partition->tier().LimitCompaction();
}

bool CutServer::TryHold(const std::shared_ptr<Partition>& partition) {
  if (holds_.contains(partition->key())) return true;
  const auto log = partition->Log();
  if (!log.ok()) return false;
  const Offset limit = (*log)->StableEnd(partition->high_watermark()).end;
  partition->tier().LimitCompaction(limit);
  const Offset needed =
      std::min(partition->remote().end, NeededOf(partition->key()));
  holds_[partition->key()] = {
      .partition = partition,
      .needed = needed,
      .compaction_limit = limit,
      .tombstone_floor_max = std::max((*log)->facts().tombstone_floor,
                                      partition->high_watermark())};
  return true;
}

void CutServer::Release() {
  for (const auto& [key, hold] : std::exchange(holds_, {})) hold.End();
  began_with_.reset();
  attempt_ = 0;
}

void CutServer::Join(uint64_t attempt) {
  if (attempt != attempt_) {
    Release();
    began_with_ = context_->image();
  }
  attempt_ = attempt;
  until_ = context_->Now() + kHoldMax;
}

void CutServer::Tick() {
  if (context_->Now() > until_) Release();
}

Offset CutServer::NeededOf(const TopicPartition& key) const {
  const auto hold = holds_.find(key);
  if (hold != holds_.end()) return hold->second.needed;
  const image::PartitionState* const state =
      began_with_.has_value() ? began_with_->FindPartition(key) : nullptr;
  return Offset(state != nullptr && state->leader == context_->self
                    ? began_with_->RemoteOf(key).end()
                    : INT64_MAX);
}

RemoteAnswer CutServer::Report(const CutCall& call) {
  Join(call.attempt());
  const image::ClusterImage image = context_->image();
  std::vector<TopicPartition> keys;
  if (call.step() == CutCall::STEP_RECORDS) {
    keys = image.PartitionsOn(context_->self);
  } else if (const auto* topic = image.FindTopic(
                 call.step() == CutCall::STEP_OFFSETS ? kOffsetsTopic
                                                      : kTransactionsTopic)) {
    for (int32_t i = 0; i < std::ssize(topic->partitions); ++i)
      keys.push_back({topic->id, PartitionIndex(i)});
  }
  RemoteAnswer answer;
  for (const TopicPartition& key : keys) {
    if (image.FindPartition(key)->leader != context_->self) continue;
    const std::shared_ptr<Partition> partition = context_->table->Find(key);
    if (partition == nullptr ||
        (call.step() == CutCall::STEP_RECORDS &&
         FindInternalTopic(partition->topic()) != nullptr))
      continue;
    // The partition runs on another thread. Its end is read after the hold has
    // begun, so the cut has each marker that the limit or a running compaction
    // relies on.
    if (call.step() != CutCall::STEP_RESUME && !TryHold(partition)) continue;
    const auto now = partition->Serve(std::nullopt);
    if (!now.ok() || !now->end_known) continue;
    // With too few in-sync replicas, it may not know what earlier leaders have
    // committed, or may even lack that.
    const image::PartitionState& state = *image.FindPartition(key);
    const auto earlier = partition->EndOfEpoch(now->epoch.Plus(-1));
    if (std::ssize(state.isr) <
            config::MinInSync(partition->settings().min_insync_replicas,
                              state) ||
        (earlier.has_value() && now->high_watermark < earlier->second))
      continue;
    archive::Cut& cut = *answer.add_partitions();
    cut.set_topic_id(key.topic.ToString());
    cut.set_partition(key.partition.value());
    cut.set_start(now->log_start.value());
    cut.set_end(now->high_watermark.value());
    cut.set_leader_epoch(now->epoch.value());
    cut.mutable_chain()->set_bytes(now->size_bytes);
  }
  return answer;
}

void CutServer::Serve(const CutCall& call, const RemoteReply& reply) {
  if (call.step() == CutCall::STEP_UNSPECIFIED) {
    if (call.attempt() == attempt_) Release();
    if (upload_ != nullptr && upload_->attempt == call.attempt())
      upload_ = nullptr;
    RemoteAnswer answer;
    answer.set_lacks_store(context_->LacksStore());
    return reply(answer);
  }
  Join(call.attempt());
  if (call.step() == CutCall::STEP_PAUSE)
    return context_->pause(
        std::clamp(absl::Milliseconds(call.pause_ms()), kPauseMin, kPauseMax),
        context_->On([=, this] { reply(Report(call)); }));
  reply(Report(call));
  if (call.step() == CutCall::STEP_RESUME)
    context_->pause(absl::ZeroDuration(), [] {});
}

void CutServer::Upload::Answer() {
  if (waiting == nullptr) return;
  RemoteAnswer running;
  running.set_progress(1 + *progress);
  std::exchange(waiting, nullptr)(result.value_or(running));
}

void CutServer::AwaitUpload(const RemoteReply& reply, bool reports_progress) {
  upload_->Answer();
  upload_->waiting = reply;
  if (upload_->result.has_value()) return upload_->Answer();
  if (reports_progress)
    context_->loop->After(kProgressDelay,
                          [upload = upload_] { upload->Answer(); });
}

void CutServer::Serve(const internal::v1::BundleCall& call,
                      const RemoteReply& reply) {
  if (call.polls()) {
    if (upload_ == nullptr || upload_->attempt != call.attempt())
      return reply(NotYet("it no longer uploads the records of the cut"));
    if (!upload_->result.has_value() && context_->LacksStore())
      return reply(context_->access());
    return AwaitUpload(reply, /*reports_progress=*/true);
  }
  const auto is_held = [this, attempt = call.attempt()] {
    return attempt == attempt_;
  };
  if (!context_->access().ok()) return reply(context_->access());
  std::set<TopicPartition> needed;
  for (const archive::Cut& cut : call.partitions()) {
    const auto hold = holds_.find(archive::KeyOf(cut));
    if (!is_held() || hold == holds_.end() || hold->second.WasCopiedAgain() ||
        hold->second.partition != context_->table->Find(hold->first))
      return reply(NotYet("it no longer holds the records of the cut"));
    hold->second.needed = Offset(cut.remote().end());
    needed.insert(hold->first);
  }
  std::erase_if(holds_, [&](const auto& hold) {
    if (!needed.contains(hold.first)) hold.second.End();
    return !needed.contains(hold.first);
  });
  began_with_.reset();
  until_ = absl::InfiniteDuration();
  const auto release = [=, this](const std::vector<TopicPartition>& read) {
    if (!is_held()) return false;
    for (const TopicPartition& key : read) {
      // A late call can make this attempt the present one again, after another
      // keeper's attempt has ended its holds.
      const auto hold = holds_.extract(key);
      if (hold.empty()) return false;
      hold.mapped().End();
      if (hold.mapped().WasCopiedAgain()) return false;
    }
    return true;
  };
  upload_ = std::make_shared<Upload>();
  upload_->attempt = call.attempt();
  upload_->progress = WriteBundles(
      context_, call, release,
      [=, this, upload = upload_](absl::StatusOr<RemoteAnswer> answer) {
        if (is_held()) Release();
        upload->result = std::move(answer);
        upload->Answer();
      });
  AwaitUpload(reply, call.wants_progress());
}

}  // namespace barnabas::broker
