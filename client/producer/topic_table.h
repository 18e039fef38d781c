// TopicTable: the topics that a producer uses, with their partitions.
//
// Send finds here the number of partitions of a topic, which of them have
// leaders, and their queues. The loop updates it from the cluster's metadata.
// It is thread-safe, and partitions are never destroyed before the table.
//
// Errors: UNKNOWN_TOPIC if brokers have reported it for kUnknownGrace, because
// a new topic is not known everywhere at once; LEADER_NOT_AVAILABLE if no
// broker described the topic in time; UNKNOWN_PARTITION.
#ifndef BARNABAS_CLIENT_PRODUCER_TOPIC_TABLE_H_
#define BARNABAS_CLIENT_PRODUCER_TOPIC_TABLE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/cluster_table.h"
#include "client/producer/partition_queue.h"
#include "client/producer/partitioner.h"
#include "client/producer/send_window.h"

namespace barnabas::client {

class ProduceLink;

// A partition of a producer. It contains the queue that Send fills on any
// thread, and the state of the sender, which is accessed on its loop. It exists
// as long as the producer.
struct ProducerPartition {
  ProducerPartition(std::string topic_name, int32_t partition,
                    const PartitionQueue::Options& options,
                    size_t in_flight_max)
      : topic(std::move(topic_name)),
        index(partition),
        queue(options),
        window(in_flight_max) {}

  const std::string topic;
  const int32_t index;
  PartitionQueue queue;

  SendWindow window;
  std::string topic_id;
  // The link with batches in flight or waiting, or null.
  ProduceLink* link = nullptr;
  // In the list of partitions that `link` serves next.
  bool ready = false;
  // In the list of partitions whose records accumulate until `link` is idle.
  bool gathering = false;
  // Time of the next check by a timer.
  absl::Duration look_at = absl::InfiniteDuration();
  // Waits for a leader or a producer id.
  bool waiting = false;
  // Nothing is sent before this time.
  absl::Duration not_before = -absl::InfiniteDuration();
  // Consecutive errors.
  int failures = 0;
  // The last error; OK after a batch was stored.
  absl::Status refused;
  // How often batches were halved since the last success, to find a record that
  // the broker refused without naming it.
  int searches = 0;
  // Since when brokers report that the topic does not exist.
  std::optional<absl::Duration> unknown_since;
};

class TopicTable {
 public:
  static constexpr absl::Duration kUnknownGrace = absl::Seconds(2);

  struct Options {
    PartitionQueue::Options queue;
    size_t in_flight_max = 5;
    uint64_t seed = 0;
    KeyHash key_hash = KeyHash::kMurmur2;
    // Requests the metadata of a topic. Must not block. Called without locks.
    std::function<void(const std::string&)> ask;
  };

  class Topic;

  explicit TopicTable(const Options& options);
  ~TopicTable();

  // Returns a known topic, or null.
  Topic* Find(std::string_view name) const;
  // Waits up to `timeout` until the topic is known.
  absl::StatusOr<Topic*> Get(std::string_view name, absl::Duration timeout);

  // Returns 0 while the topic is being created again.
  static int32_t PartitionCount(const Topic& topic);
  // Selects the partition of a record.
  absl::StatusOr<ProducerPartition*> Choose(
      Topic* topic, const std::optional<int32_t>& given,
      const std::optional<std::string_view>& key, int64_t record_bytes);

  // Updates the requested topics. Call on the loop. New partitions are added to
  // `added`.
  void Update(const ClusterTable& cluster,
              std::vector<ProducerPartition*>* added);
  // Unless `refusal` is OK, calls that need metadata fail with it.
  void SetRefusal(const absl::Status& refusal);
  // Makes waiting calls fail and closes the queues.
  void Shut();

  // Number of records accepted by all queues.
  int64_t accepted() const;

 private:
  // Returns why `topic` cannot be used after waiting for `waited`, or OK to
  // continue waiting.
  absl::Status Judge(const Topic& topic, absl::Duration waited) const
      ABSL_SHARED_LOCKS_REQUIRED(mutex_);

  const Options options_;

  // The topic found last, because most calls use the same one.
  mutable std::atomic<Topic*> last_ = nullptr;

  mutable absl::Mutex mutex_;
  absl::CondVar changed_;
  absl::flat_hash_map<std::string, std::unique_ptr<Topic>> topics_
      ABSL_GUARDED_BY(mutex_);
  bool shut_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status refusal_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_TOPIC_TABLE_H_
