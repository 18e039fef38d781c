#include "broker/transaction/marked_ends.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "metadata/image/features.h"
#include "proto/types/offsets_topic.h"

namespace barnabas::transaction {
namespace {

std::pair<int32_t, int64_t> OrderOf(const internal::v1::MarkedEnd& end) {
  return {end.leader_epoch(), end.offset()};
}

}  // namespace

void MarkedEnds::Load() {
  const std::string prefix = MarkedEndKeyPrefix();
  table_->Scan(prefix, "", [&](std::string_view key, std::string_view bytes) {
    const auto participant = table_->Checked(
        Parse<internal::v1::Participant>(key.substr(prefix.size())));
    const auto end = table_->Checked(Parse<internal::v1::MarkedEnd>(bytes));
    if (!participant.has_value() || !end.has_value()) return false;
    entries_[Participant::From(*participant).partition] = {.end = *end,
                                                           .due = true};
    return true;
  });
}

void MarkedEnds::Store() {
  for (const TopicPartition& partition : std::exchange(changed_, {})) {
    table::Record record{
        MarkedEndKeyPrefix() +
            Participant{partition}.ToMessage().SerializeAsString(),
        std::nullopt};
    if (entries_.contains(partition))
      record.value = Of(partition).SerializeAsString();
    table_->Add(std::move(record));
  }
}

internal::v1::MarkedEnd MarkedEnds::Of(const TopicPartition& partition) const {
  const auto found = entries_.find(partition);
  return found == entries_.end() ? internal::v1::MarkedEnd()
                                 : found->second.end;
}

void MarkedEnds::OnMarked(const image::ClusterImage& image, const Call& call,
                          const Answer& answer) {
  if (image::LevelOf(image, image::kMetadataFeature) < image::kSafeguardsLevel)
    return;
  const Participant participant = Participant::From(call.mark().participant());
  if (!participant.group.empty()) {
    // A probe finds the end of the partition that stores the group.
    if (const image::TopicState* topic = image.FindTopic(kOffsetsTopic)) {
      const auto count = static_cast<int32_t>(topic->partitions.size());
      entries_[{topic->id, OffsetsPartitionOf(participant.group, count)}].due =
          true;
      settled_.reset();
    }
    return;
  }
  const auto [found, added] = entries_.try_emplace(participant.partition);
  Entry& entry = found->second;
  const bool same_epoch =
      answer.marked_end().leader_epoch() == entry.end.leader_epoch();
  if (IsProbe(call)) entry.probing = false;
  if (added || IsProbe(call) || !same_epoch) settled_.reset();
  // An end stays until the next leader has checked it.
  if (OrderOf(answer.marked_end()) > OrderOf(entry.end) &&
      (same_epoch || OrderOf(call.mark().marked_end()) == OrderOf(entry.end))) {
    entry.end = answer.marked_end();
    changed_.insert(participant.partition);
  }
}

std::vector<Call> MarkedEnds::TakeProbes(const image::ClusterImage& image) {
  std::vector<Call> probes;
  if (std::exchange(settled_, image.version()) == image.version())
    return probes;
  for (auto each = entries_.begin(); each != entries_.end();) {
    auto& [partition, entry] = *each;
    const image::PartitionState* const state = image.FindPartition(partition);
    if (state == nullptr) {
      changed_.insert(partition);
      each = entries_.erase(each);
      continue;
    }
    if (!entry.probing && state->HasLeader() &&
        (entry.due || state->leader_epoch.value() > entry.end.leader_epoch())) {
      entry.due = false;
      entry.probing = true;
      Call& probe = probes.emplace_back();
      probe.mutable_producer()->set_producer_id(
          TransactionalProducerId(0, coordinator_).value());
      internal::v1::MarkCall* const mark = probe.mutable_mark();
      mark->set_number(kNoTransaction.value());
      *mark->mutable_participant() = Participant{partition}.ToMessage();
      *mark->mutable_marked_end() = entry.end;
    }
    ++each;
  }
  return probes;
}

}  // namespace barnabas::transaction
