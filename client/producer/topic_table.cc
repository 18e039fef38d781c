#include "client/producer/topic_table.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/text.h"

namespace barnabas::client {
namespace {

// Interval at which a waiting call requests the metadata again.
constexpr absl::Duration kAskGap = absl::Milliseconds(100);
// The most names that are kept, including misspelled ones.
constexpr size_t kTopicsMax = 100'000;

}  // namespace

class TopicTable::Topic {
 public:
  Topic(std::string name, const TopicTable::Options& options)
      : name_(std::move(name)),
        options_(options),
        partitioner_(options.seed ^ std::hash<std::string>()(name_),
                     options.queue.accumulator.batch_bytes, options.key_hash) {}

  const std::string& name() const { return name_; }

  int32_t partition_count() const {
    return partition_count_.load(std::memory_order_acquire);
  }
  bool IsKnown() const { return partition_count() > 0; }

  absl::Status status() const {
    absl::MutexLock lock(&mutex_);
    return status_;
  }

  absl::StatusOr<ProducerPartition*> Choose(
      const std::optional<int32_t>& given,
      const std::optional<std::string_view>& key, int64_t record_bytes) {
    const int32_t partitions = partition_count_.load(std::memory_order_acquire);
    if (partitions == 0) {
      return MakeError(
          ErrorCode::kLeaderNotAvailable,
          absl::StrCat("topic ", name_, " is being created again"));
    }
    if (given.has_value() && (*given < 0 || *given >= partitions)) {
      return MakeError(ErrorCode::kUnknownPartition,
                       absl::StrCat("topic ", name_, " has partitions 0 to ",
                                    partitions - 1, ", not ", *given));
    }
    const std::optional<int32_t> fixed =
        Partitioner::Fixed(given, key, partitions, options_.key_hash);
    if (fixed.has_value()) return PartitionAt(*fixed);
    absl::MutexLock lock(&mutex_);
    return PartitionAt(
        partitioner_.Choose(given, key, record_bytes, partitions, available_));
  }

  void Update(const KnownTopic& known, bool shut,
              std::vector<ProducerPartition*>* added) {
    absl::MutexLock lock(&mutex_);
    status_ = known.status;
    if (!status_.ok()) return;
    const auto partitions = static_cast<int32_t>(known.partitions.size());
    const bool limit_changed =
        std::exchange(batch_bytes_max_, known.batch_bytes_max) !=
        known.batch_bytes_max;
    available_.clear();
    for (int32_t i = 0; i < partitions; ++i) {
      const auto index = static_cast<size_t>(i);
      if (known.partitions[index].leader >= 0) available_.push_back(i);
      if (index < partitions_.size()) {
        if (limit_changed) {
          partitions_[index]->queue.LimitBatchBytes(known.batch_bytes_max);
        }
        continue;
      }
      partitions_.push_back(std::make_unique<ProducerPartition>(
          name_, i, options_.queue, options_.in_flight_max));
      partitions_.back()->queue.LimitBatchBytes(known.batch_bytes_max);
      if (shut) partitions_.back()->queue.Shut();
      PublishLast();
      added->push_back(partitions_.back().get());
    }
    partition_count_.store(partitions, std::memory_order_release);
  }

  // Closes all queues.
  void Shut() {
    absl::MutexLock lock(&mutex_);
    for (const std::unique_ptr<ProducerPartition>& partition : partitions_) {
      partition->queue.Shut();
    }
  }

  int64_t accepted() const {
    absl::MutexLock lock(&mutex_);
    int64_t sum = 0;
    for (const std::unique_ptr<ProducerPartition>& partition : partitions_) {
      sum += partition->queue.accepted();
    }
    return sum;
  }

 private:
  ProducerPartition* PartitionAt(int32_t index) const {
    return published_.load(std::memory_order_acquire)[index];
  }

  // Makes the latest partition visible to PartitionAt. Replaced arrays are
  // kept, because other threads may be reading them. Together they are not
  // larger than the latest one.
  void PublishLast() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const size_t count = partitions_.size();
    if (arrays_.empty() || count > capacity_) {
      capacity_ = std::max<size_t>(kCapacityMin, 2 * capacity_);
      auto array = std::make_unique<ProducerPartition*[]>(capacity_);
      for (size_t i = 0; i < count; ++i) array[i] = partitions_[i].get();
      arrays_.push_back(std::move(array));
    }
    arrays_.back()[count - 1] = partitions_.back().get();
    published_.store(arrays_.back().get(), std::memory_order_release);
  }

  static constexpr size_t kCapacityMin = 16;

  const std::string name_;
  const TopicTable::Options& options_;

  // Read by Choose without a lock: the number of partitions and the array of
  // partitions.
  std::atomic<int32_t> partition_count_ = 0;
  std::atomic<ProducerPartition**> published_ = nullptr;

  mutable absl::Mutex mutex_;
  Partitioner partitioner_ ABSL_GUARDED_BY(mutex_);
  std::vector<int32_t> available_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::unique_ptr<ProducerPartition>> partitions_
      ABSL_GUARDED_BY(mutex_);
  // All arrays so far. The last one is in use.
  std::vector<std::unique_ptr<ProducerPartition*[]>> arrays_
      ABSL_GUARDED_BY(mutex_);
  size_t capacity_ ABSL_GUARDED_BY(mutex_) = 0;
  // The value that the queues have.
  int64_t batch_bytes_max_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

TopicTable::TopicTable(const Options& options) : options_(options) {}

TopicTable::~TopicTable() = default;

TopicTable::Topic* TopicTable::Find(std::string_view name) const {
  // Most producers use one topic at a time.
  Topic* const last = last_.load(std::memory_order_acquire);
  if (last != nullptr && last->name() == name && last->IsKnown()) return last;
  absl::ReaderMutexLock lock(&mutex_);
  const auto found = topics_.find(AsAbsl(name));
  if (found == topics_.end() || !found->second->IsKnown()) return nullptr;
  last_.store(found->second.get(), std::memory_order_release);
  return found->second.get();
}

absl::Status TopicTable::Judge(const Topic& topic,
                               absl::Duration waited) const {
  if (shut_) {
    return MakeError(ErrorCode::kInvalidRequest, "the producer is closed");
  }
  if (!refusal_.ok()) return refusal_;
  const absl::Status status = topic.status();
  if (CodeOf(status) == ErrorCode::kUnknownTopic && waited < kUnknownGrace) {
    return absl::OkStatus();
  }
  return status;
}

absl::StatusOr<TopicTable::Topic*> TopicTable::Get(std::string_view name,
                                                   absl::Duration timeout) {
  Topic* known = Find(name);
  if (known != nullptr) return known;
  const std::string key(name);
  const env::Clock& clock = *options_.queue.clock;
  const absl::Duration begin = clock.Monotonic();
  absl::MutexLock lock(&mutex_);
  if (topics_.size() >= kTopicsMax && !topics_.contains(key)) {
    return MakeError(
        ErrorCode::kLimitExceeded,
        absl::StrCat("a producer sends to at most ", kTopicsMax, " topics"));
  }
  std::unique_ptr<Topic>& topic = topics_[key];
  if (topic == nullptr) topic = std::make_unique<Topic>(key, options_);
  // The map may move its elements while the lock is released below.
  known = topic.get();
  // Request the metadata after the topic was added, because the response may
  // arrive immediately and is reported only once.
  mutex_.Unlock();
  options_.ask(key);
  mutex_.Lock();
  while (!known->IsKnown()) {
    const absl::Duration waited = clock.Monotonic() - begin;
    const absl::Status status = Judge(*known, waited);
    if (!status.ok()) return status;
    if (waited >= timeout) {
      return MakeError(
          ErrorCode::kLeaderNotAvailable,
          absl::StrCat("no broker described topic ", key, " within ",
                       absl::FormatDuration(timeout)),
          "see whether brokers can be reached: barnabas broker list");
    }
    if (changed_.WaitWithTimeout(&mutex_, std::min(kAskGap, timeout))) {
      mutex_.Unlock();
      options_.ask(key);
      mutex_.Lock();
    }
  }
  return known;
}

int32_t TopicTable::PartitionCount(const Topic& topic) {
  return topic.partition_count();
}

absl::StatusOr<ProducerPartition*> TopicTable::Choose(
    Topic* topic, const std::optional<int32_t>& given,
    const std::optional<std::string_view>& key, int64_t record_bytes) {
  return topic->Choose(given, key, record_bytes);
}

void TopicTable::Update(const ClusterTable& cluster,
                        std::vector<ProducerPartition*>* added) {
  absl::MutexLock lock(&mutex_);
  for (const auto& [name, topic] : topics_) {
    const KnownTopic* known = cluster.Find(name);
    if (known != nullptr) topic->Update(*known, shut_, added);
  }
  changed_.SignalAll();
}

void TopicTable::SetRefusal(const absl::Status& refusal) {
  absl::MutexLock lock(&mutex_);
  refusal_ = refusal;
  changed_.SignalAll();
}

void TopicTable::Shut() {
  absl::MutexLock lock(&mutex_);
  shut_ = true;
  for (const auto& [name, topic] : topics_) topic->Shut();
  changed_.SignalAll();
}

int64_t TopicTable::accepted() const {
  absl::ReaderMutexLock lock(&mutex_);
  int64_t sum = 0;
  for (const auto& [name, topic] : topics_) sum += topic->accepted();
  return sum;
}

}  // namespace barnabas::client
