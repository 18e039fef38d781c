// QueueStore: the queues in one partition of __consumer_offsets, and their
// progress.
//
// The leader of a partition encodes its progress. This class only makes sure
// that the writes of one leader are stored in their order, and that a load ends
// the writes of all earlier leaders (Q2). It keeps nothing in memory between
// two rounds of GroupCore.
#ifndef BARNABAS_BROKER_GROUP_QUEUE_STORE_H_
#define BARNABAS_BROKER_GROUP_QUEUE_STORE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "barnabas/internal/v1/queue_state.pb.h"
#include "broker/group/group_table.h"
#include "broker/group/queue_members.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::group {

using QueueCall = internal::v1::QueueCoordinatorCall;
using QueueAnswer = internal::v1::QueueCoordinatorAnswer;

// Lists the topics of a queue in its summary.
void AddTopicNames(const internal::v1::QueueValue& value,
                   v1::QueueSummary* summary);

class QueueStore {
 public:
  using Value = internal::v1::QueueValue;

  explicit QueueStore(GroupTable* table) : table_(table) {}

  // Whether the call would read records that the present round changes.
  bool NeedsNextRound(const QueueCall& call) const;
  void EndRound();

  const std::optional<Value>& Find(const std::string& name);
  // Visits the queues of the earlier rounds.
  void ForEach(absl::FunctionRef<void(const std::string&, const Value&)> visit);

  // Adds the missing topics, and creates a missing queue with `new_id`. Only
  // members read the topics that Kafka's clients add to a queue of CreateQueue
  // (Q12). Error: GROUP_FULL.
  absl::Status AddTopics(const std::string& name, const TopicNames& topics,
                         bool from_kafka, uint64_t new_id,
                         const image::ClusterImage& image);
  // These four need an existing queue.
  void RemoveTopics(const std::string& name, const TopicNames& topics,
                    const image::ClusterImage& image);
  void Delete(const std::string& name);
  // Errors: UNKNOWN_TOPIC; FENCED_LEADER_EPOCH; COORDINATOR_NOT_AVAILABLE while
  // `image` lacks the topic.
  absl::StatusOr<QueueAnswer> Load(const std::string& name,
                                   const internal::v1::LoadProgressCall& load,
                                   uint64_t new_epoch,
                                   const image::ClusterImage& image);
  // Error: FENCED_LEADER_EPOCH.
  absl::Status Store(const std::string& name,
                     const internal::v1::StoreProgressCall& store);

  // Sweep deletes the progress in deleted topics. Call it first in a round.
  // It returns each queue and topic whose progress had work left.
  void OnTopicsChanged() { sweeps_ = true; }
  std::set<std::pair<std::string, std::string>> Sweep(
      const image::ClusterImage& image, const Instant& now);

 private:
  using Progress = internal::v1::ProgressValue;

  template <typename Message>
  std::optional<Message> Parsed(const std::optional<std::string_view>& bytes);
  std::optional<Progress>& ProgressOf(const std::string& key);
  void Put(const std::string& name, Value value);
  // Deletes the progress in one topic, or in all if `topic_id` is empty.
  void DeleteProgress(const std::string& name, const std::string& topic_id);

  GroupTable* const table_;

  // What the present round has read or written. Progress is kept by its key.
  std::map<std::string, std::optional<Value>> queues_;
  std::map<std::string, std::optional<Progress>> progress_;
  // The keys of the progress whose rows it has changed.
  std::set<std::string> changed_rows_;

  bool sweeps_ = true;
  absl::Duration swept_at_ = -absl::InfiniteDuration();
};

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_QUEUE_STORE_H_
