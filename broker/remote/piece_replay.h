// Replays the pieces of a point, to tell what a restore of the cluster would
// commit.
//
// Each class takes the pieces of a partition in their order. Pieces of several
// partitions may alternate. They are pure, and fail with CORRUPT_RECORD for a
// malformed batch or record.
#ifndef BARNABAS_BROKER_REMOTE_PIECE_REPLAY_H_
#define BARNABAS_BROKER_REMOTE_PIECE_REPLAY_H_

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "barnabas/internal/v1/transaction_state.pb.h"
#include "barnabas/v1/remote.pb.h"
#include "proto/types/topic_partition.h"
#include "proto/types/transactions.h"
#include "storage/log/aborted_index.h"
#include "storage/log/producer_window.h"

namespace barnabas::broker {

// The unfinished transactions of __transaction_state.
class SavedDecisions {
 public:
  absl::Status Add(std::string_view piece);

  bool Commits(int64_t producer, int32_t number) const;
  // Returns true if the first transaction that `producer` has begun in this
  // partition after the marker `last` is committed.
  bool CommitsAfter(const TopicPartition& key, ProducerId producer,
                    TransactionNumber last) const;

 private:
  std::map<std::string, internal::v1::TransactionValue> transactions_;
};

// The offsets of one topic in __consumer_offsets.
class SavedOffsets {
 public:
  SavedOffsets(std::string topic, TopicId id)
      : topic_(std::move(topic)), id_(id) {}

  absl::Status Add(std::string_view piece);
  // It includes the offsets of transactions that are decided but not finished.
  std::vector<v1::BackupGroup> Groups(const SavedDecisions& decisions) const;

 private:
  absl::Status Apply(std::string_view key,
                     const std::optional<std::string_view>& value);

  const std::string topic_;
  const TopicId id_;

  // By group and partition, and by group and producer.
  std::map<std::pair<std::string, int32_t>, v1::BackupOffset> committed_;
  std::map<std::pair<std::string, std::string>,
           internal::v1::StagedOffsetsValue>
      staged_;
};

// The batches that a reader of committed records does not get.
struct UncommittedBatches {
  // Appends the other batches that end above `response->next_offset()`, and
  // advances that. With `damage`, it stops at an open batch, and returns that
  // error with the offsets whose outcome is unknown.
  absl::Status AppendOthers(std::string_view batches,
                            v1::ReadBackupResponse* response) const;

  log::AbortedBatches aborted = log::AbortedBatches();
  log::AbortedBatches open = log::AbortedBatches();
  // It hides markers or decisions that may commit the open batches.
  absl::Status damage = absl::OkStatus();
};

// The transactions in the pieces of one partition.
class SavedTransactions {
 public:
  // `producers` are those of the manifest.
  explicit SavedTransactions(const std::vector<log::ProducerEntry>& producers);

  absl::Status Add(std::string_view piece);
  UncommittedBatches Finish(const TopicPartition& key,
                            const SavedDecisions& decisions) const;

 private:
  std::map<ProducerId, TransactionNumber> last_markers_;
  // The first offsets of the transactions without a marker.
  std::map<ProducerId, Offset> open_;
  log::AbortedList aborted_;
};

// A malformed piece counts as one without transactions.
bool HasTransactions(std::string_view piece);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_PIECE_REPLAY_H_
