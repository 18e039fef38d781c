#include "broker/kafka/fetch_state.h"

#include <algorithm>
#include <limits>
#include <tuple>

#include "broker/kafka/partitions.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"

namespace barnabas::broker {
namespace {

// The values of `session_epoch` in full requests.
constexpr int32_t kWithoutSession = -1;
constexpr int32_t kNewSession = 0;
constexpr int32_t kEpochMax = std::numeric_limits<int32_t>::max();
// With the entries of maps and lists.
constexpr int64_t kFetchedPartitionBytes = sizeof(FetchedPartition) + 96;
constexpr int64_t kFetchedTopicBytes = sizeof(FetchedTopic) + 128;

int64_t HeldBytesOf(const FetchedTopic& topic) {
  return kFetchedTopicBytes + 2 * std::ssize(topic.name);
}

uint64_t WaiterIdOf(const FetchedPartition& fetched) {
  return reinterpret_cast<uintptr_t>(&fetched);
}

}  // namespace

kafka::Error FetchState::CheckSession(const kafka::FetchRequest& request,
                                      bool by_id) {
  incremental_ = request.session_epoch != kWithoutSession &&
                 request.session_epoch != kNewSession;
  if (!incremental_) {
    const bool wanted =
        request.session_epoch == kNewSession &&
        std::any_of(
            request.topics.begin(), request.topics.end(),
            [](const auto& topic) { return !topic.partitions.empty(); });
    session_id_ =
        wanted ? static_cast<int32_t>(env::RandomSeed() % kEpochMax) + 1 : 0;
    next_epoch_ = 1;
    session_by_id_ = by_id;
    return kafka::Error::kNone;
  }
  if (session_id_ == 0 || request.session_id != session_id_)
    return kafka::Error::kFetchSessionIdNotFound;
  if (request.session_epoch != next_epoch_)
    return kafka::Error::kInvalidFetchSessionEpoch;
  if (by_id != session_by_id_) return kafka::Error::kFetchSessionTopicIdError;
  next_epoch_ = next_epoch_ % kEpochMax + 1;
  return kafka::Error::kNone;
}

kafka::Error FetchState::Begin(const kafka::FetchRequest& request, bool by_id) {
  if (const kafka::Error error = CheckSession(request, by_id);
      error != kafka::Error::kNone)
    return error;
  requested_.clear();
  if (!incremental_) ++requests_;
  // The rack decides which replica serves.
  const Isolation isolation = request.isolation_level != 0
                                  ? Isolation::kCommitted
                                  : Isolation::kUncommitted;
  if (std::exchange(isolation_, isolation) != isolation ||
      rack_ != request.rack_id) {
    rack_ = request.rack_id;
    image_version_ = LogIndex(-1);
  }
  Add(request);
  bool removes = !incremental_ && requested_.size() < partition_count_;
  if (incremental_) {
    for (const auto& forgotten : request.forgotten_topics_data) {
      const auto topic =
          topics_.find(TopicKey(forgotten.topic, forgotten.topic_id));
      if (topic == topics_.end()) continue;
      for (const int32_t index : forgotten.partitions) {
        const auto found = topic->second.partitions.find(index);
        if (found == topic->second.partitions.end()) continue;
        found->second->request = 0;
        removes = true;
      }
    }
  }
  if (removes) Sweep(requests_);
  if (incremental_ && held_bytes_ > kSessionBytesMax) {
    Sweep(++requests_);
    session_id_ = 0;
    return kafka::Error::kFetchSessionIdNotFound;
  }
  if (partition_count_ == 0) session_id_ = 0;
  for (FetchedPartition* const fetched : changed_)
    fetched->size_at_offset.reset();
  return kafka::Error::kNone;
}

void FetchState::Add(const kafka::FetchRequest& request) {
  for (const kafka::FetchRequest::Topic& asked_topic : request.topics) {
    if (asked_topic.partitions.empty()) continue;
    const auto [place, new_topic] =
        topics_.try_emplace(TopicKey(asked_topic.topic, asked_topic.topic_id));
    FetchedTopic& topic = place->second;
    if (new_topic) {
      std::tie(topic.name, topic.id) = place->first;
      held_bytes_ += HeldBytesOf(topic);
    }
    for (const kafka::FetchRequest::Partition& asked : asked_topic.partitions) {
      std::shared_ptr<FetchedPartition>& fetched =
          topic.partitions[asked.partition];
      const bool is_new = fetched == nullptr;
      if (is_new) {
        fetched = std::make_shared<FetchedPartition>();
        fetched->topic = &topic;
        fetched->index = asked.partition;
        ++partition_count_;
        held_bytes_ += kFetchedPartitionBytes;
      }
      if (std::exchange(fetched->request, requests_) != requests_ &&
          !incremental_)
        requested_.push_back(fetched.get());
      if (is_new || (!incremental_ && !fetched->postponed))
        fetched->turn = NextTurn();
      const std::optional<LeaderEpoch> epoch =
          LeaderEpochOfRequest(asked.current_leader_epoch);
      if (is_new || fetched->offset != Offset(asked.fetch_offset) ||
          fetched->epoch != epoch)
        MarkChanged(*fetched);
      fetched->offset = Offset(asked.fetch_offset);
      fetched->bytes_max = asked.partition_max_bytes;
      fetched->epoch = epoch;
    }
  }
}

void FetchState::Sweep(uint64_t request) {
  std::erase_if(changed_, [request](const FetchedPartition* each) {
    return each->request != request;
  });
  for (auto topic = topics_.begin(); topic != topics_.end();) {
    auto& partitions = topic->second.partitions;
    for (auto each = partitions.begin(); each != partitions.end();) {
      if (each->second->request == request) {
        ++each;
        continue;
      }
      Unwatch(*each->second);
      partitions.erase(each++);
      --partition_count_;
      held_bytes_ -= kFetchedPartitionBytes;
    }
    if (partitions.empty()) {
      held_bytes_ -= HeldBytesOf(topic->second);
      topics_.erase(topic++);
    } else {
      ++topic;
    }
  }
}

void FetchState::MarkChanged(FetchedPartition& fetched) {
  if (!std::exchange(fetched.changed, true)) changed_.push_back(&fetched);
}

const std::vector<FetchedPartition*>& FetchState::Changed(
    const image::ClusterImage& image) {
  std::vector<Woken> woken;
  {
    absl::MutexLock lock(&inbox_->mutex);
    woken.swap(inbox_->woken);
  }
  for (const auto& [weak, registration] : woken) {
    const std::shared_ptr<FetchedPartition> fetched = weak.lock();
    if (fetched == nullptr || fetched->registration != registration) continue;
    fetched->registration = 0;
    MarkChanged(*fetched);
  }
  if (std::exchange(image_version_, image.version()) != image.version()) {
    for (auto& [key, topic] : topics_) {
      for (auto& [index, fetched] : topic.partitions) {
        Unwatch(*fetched);
        fetched->partition = nullptr;
        MarkChanged(*fetched);
      }
    }
  }
  return changed_;
}

void FetchState::Watch(FetchedPartition& fetched) {
  // A reader of evicted records waits for their download.
  const bool evicted =
      fetched.offset < fetched.positions.local_start && fetched.status.ok();
  if (evicted) Unwatch(fetched);
  if (fetched.registration != 0 || closed_) return;
  fetched.registration = ++registrations_;
  Woken woken(fetched.topic->partitions.at(fetched.index),
              fetched.registration);
  const auto on_change = [inbox = inbox_, loop = loop_,
                          woken = std::move(woken)](bool may_read_here) {
    env::Task wake;
    {
      absl::MutexLock lock(&inbox->mutex);
      inbox->woken.push_back(woken);
      wake = std::exchange(inbox->wake, nullptr);
    }
    if (wake == nullptr) return;
    if (!may_read_here || !loop->RunNow(wake))
      loop->PostAlways(std::move(wake));
  };
  // With too many readers, this one looks again soon.
  if (!fetched.partition->readers()
           ->Await(
               WaiterIdOf(fetched),
               evicted ? fetched.offset : fetched.positions.EndFor(isolation_),
               on_change, isolation_)
           .ok())
    on_change(false);
}

void FetchState::Unwatch(FetchedPartition& fetched) {
  if (std::exchange(fetched.registration, 0) != 0)
    fetched.partition->readers()->Cancel(WaiterIdOf(fetched));
}

void FetchState::Rest() {
  std::erase_if(changed_, [](FetchedPartition* each) {
    each->changed = each->registration == 0 || !each->status.ok() ||
                    each->preferred_replica != kNoBroker ||
                    each->offset < each->positions.high_watermark ||
                    each->reported != std::array{each->positions.high_watermark,
                                                 each->positions.stable_end,
                                                 each->positions.log_start};
    return !each->changed;
  });
}

bool FetchState::Await(absl::AnyInvocable<void()> wake) {
  absl::MutexLock lock(&inbox_->mutex);
  if (!inbox_->woken.empty()) return false;
  inbox_->wake = std::move(wake);
  return true;
}

void FetchState::StopAwaiting() {
  // It is destroyed after the lock is released.
  env::Task wake;
  absl::MutexLock lock(&inbox_->mutex);
  wake = std::exchange(inbox_->wake, nullptr);
}

absl::Status FetchState::CheckNotReplaced() const {
  for (const auto& [key, topic] : topics_) {
    for (const auto& [index, fetched] : topic.partitions) {
      if (fetched->partition != nullptr)
        RETURN_IF_ERROR(fetched->partition->CheckNotReplaced());
    }
  }
  return absl::OkStatus();
}

void FetchState::Close() {
  closed_ = true;
  StopAwaiting();
  for (auto& [key, topic] : topics_) {
    for (auto& [index, fetched] : topic.partitions) Unwatch(*fetched);
  }
}

}  // namespace barnabas::broker
