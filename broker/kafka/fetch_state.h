// FetchState: the partitions that one connection fetches.
//
// For each partition it keeps the client's position, a cursor into the log, and
// a registration with the partition's waiters. A fetch therefore looks only at
// the partitions that have changed. The state is also the fetch session of
// KIP-227. A full request replaces the partitions, and an incremental one
// changes them. A session belongs to its connection.
//
// All methods and callbacks run on the loop of the connection.
#ifndef BARNABAS_BROKER_KAFKA_FETCH_STATE_H_
#define BARNABAS_BROKER_KAFKA_FETCH_STATE_H_

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "broker/kafka/context.h"
#include "broker/partition/partition.h"
#include "metadata/image/cluster_image.h"
#include "proto/kafka/record_messages.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

struct FetchedTopic;

struct FetchedPartition {
  FetchedTopic* topic = nullptr;
  int32_t index = 0;

  // What the client has asked for.
  Offset offset;
  int32_t bytes_max = 0;
  std::optional<LeaderEpoch> epoch;

  // What was found when the partition was last examined.
  std::shared_ptr<Partition> partition;
  absl::Status status;
  Partition::Positions positions;
  BrokerId preferred_replica = kNoBroker;
  ReadFrom source = ReadFrom::kLeader;
  log::ReadCursor cursor;
  std::weak_ptr<Partition> cursor_owner;
  // The log size at which this fetch would have no bytes here, once it is
  // known.
  std::optional<int64_t> size_at_offset;

  // The high watermark and the log start in the last response.
  std::array<Offset, 3> reported = {kNoOffset, kNoOffset, kNoOffset};
  // Partitions are read in this order: that of a full request, and then those
  // last that have given records. A postponed one keeps its turn, because the
  // client does not know the limit that has kept it from being read.
  uint64_t turn = 0;
  bool postponed = false;

  // For FetchState: the last full request that had the partition; whether it is
  // in the list of changed ones; the number of its registration, or 0.
  uint64_t request = 0;
  bool changed = false;
  uint64_t registration = 0;
};

struct FetchedTopic {
  // Requests have either the name or the id.
  std::string name;
  TopicId id;
  absl::flat_hash_map<int32_t, std::shared_ptr<FetchedPartition>> partitions;
};

class FetchState : public std::enable_shared_from_this<FetchState> {
 public:
  // A session that would need more memory ends.
  static constexpr int64_t kSessionBytesMax = 128 * kMiB;

  FetchState(env::EventLoop* loop, bool sends_files)
      : loop_(loop), sends_files_(sends_files) {}

  // Applies a request. After an error of the session, nothing is fetched.
  kafka::Error Begin(const kafka::FetchRequest& request, bool by_id);
  // 0 without a session.
  int32_t session_id() const { return session_id_; }
  bool incremental() const { return incremental_; }
  // The partitions of a full request, in its order.
  const std::vector<FetchedPartition*>& requested() const { return requested_; }

  // Returns the partitions that must be examined: new ones, those with records,
  // errors or another position, and all after a change of the metadata.
  const std::vector<FetchedPartition*>& Changed(
      const image::ClusterImage& image);
  // The same, without looking for further changes.
  const std::vector<FetchedPartition*>& changed() const { return changed_; }
  // Makes a partition count as changed when its high watermark moves.
  void Watch(FetchedPartition& fetched);
  // Call it before `partition` is replaced.
  static void Unwatch(FetchedPartition& fetched);
  // Removes the partitions from the changed ones that are watched, have no
  // records to read, and whose positions the client knows.
  void Rest();
  // Calls `wake` once, when a watched partition changes. Returns false instead
  // if one has changed already.
  bool Await(absl::AnyInvocable<void()> wake);
  void StopAwaiting();
  uint64_t NextTurn() { return ++turns_; }
  // Returns the first error of Partition::CheckNotReplaced.
  absl::Status CheckNotReplaced() const;
  // Call it for each response, which is `stale` if it is empty and that check
  // fails. Returns how many of the last responses were stale.
  int CountStale(bool stale) { return stale_ = stale ? stale_ + 1 : 0; }

  // Ends all registrations. The partitions stay valid.
  void Close();
  bool closed() const { return closed_; }
  bool sends_files() const { return sends_files_; }
  int64_t held_bytes() const { return held_bytes_; }

 private:
  using TopicKey = std::pair<std::string, TopicId>;
  using Woken = std::pair<std::weak_ptr<FetchedPartition>, uint64_t>;
  // What the threads of partitions access. They never own the state itself.
  struct Inbox {
    absl::Mutex mutex;
    std::vector<Woken> woken ABSL_GUARDED_BY(mutex);
    absl::AnyInvocable<void()> wake ABSL_GUARDED_BY(mutex);
  };

  kafka::Error CheckSession(const kafka::FetchRequest& request, bool by_id);
  void Add(const kafka::FetchRequest& request);
  // Removes the partitions that are not in the request with this number.
  void Sweep(uint64_t request);
  void MarkChanged(FetchedPartition& fetched);

  env::EventLoop* const loop_;
  const bool sends_files_;
  const std::shared_ptr<Inbox> inbox_ = std::make_shared<Inbox>();

  int32_t session_id_ = 0;
  int32_t next_epoch_ = 0;
  bool session_by_id_ = false;
  bool incremental_ = false;
  std::string rack_;
  Isolation isolation_ = Isolation::kUncommitted;

  std::map<TopicKey, FetchedTopic> topics_;
  size_t partition_count_ = 0;
  int64_t held_bytes_ = 0;
  std::vector<FetchedPartition*> requested_;
  std::vector<FetchedPartition*> changed_;
  LogIndex image_version_{-1};
  bool closed_ = false;
  int stale_ = 0;

  // Counters of full requests, registrations and turns.
  uint64_t requests_ = 0;
  uint64_t registrations_ = 0;
  uint64_t turns_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_FETCH_STATE_H_
