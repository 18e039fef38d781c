// AckTracker: tracks the frames and acknowledgements of a produce stream.
//
// It stores the frames that still have batches without a result, collects these
// results, merges them into range acknowledgements, and returns credit. A range
// contains only batches that are adjacent in the log, and covers all batches of
// the partition in its frames. The bytes of a frame are returned once, after
// its last batch. The stream protects it with a mutex.
//
// Open returns PROTOCOL_ERROR for a wrong frame sequence, and CREDIT_EXCEEDED
// if the client sends more than its credit. Both errors end the stream.
#ifndef BARNABAS_BROKER_SERVICE_ACK_TRACKER_H_
#define BARNABAS_BROKER_SERVICE_ACK_TRACKER_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/producer.pb.h"
#include "broker/partition/produced_batch.h"
#include "proto/types/topic_partition.h"

namespace barnabas::broker {

class AckTracker {
 public:
  explicit AckTracker(int64_t credit_bytes) : credit_bytes_(credit_bytes) {}

  // A frame with `batches` batches arrived. `memory` is kept until all of them
  // have a result.
  absl::Status Open(uint64_t sequence, int64_t bytes, int32_t batches,
                    std::shared_ptr<const void> memory = nullptr);
  // Sets the partition of a batch in the latest frame. Call it before the
  // result, also for refused batches.
  void SetDestination(uint64_t sequence, int32_t batch,
                      const TopicPartition& key);

  TopicPartition DestinationOf(uint64_t sequence, int32_t batch) const;

  // A receipt without durability (acks none) only returns credit.
  void Store(uint64_t sequence, int32_t batch, const ProduceReceipt& receipt);
  void Fail(uint64_t sequence, v1::ProduceFailure failure);

  // Returns the next message to send: failures first, then acknowledgements,
  // then credit.
  bool TakeMessage(v1::ProduceStreamResponse* message);

  // Frames with batches that have no result.
  size_t frames() const { return open_frames_; }
  // Failures and acknowledged ranges that were not sent yet.
  size_t answers() const { return failures_.size() + ranges_.size(); }

 private:
  struct Batch {
    TopicPartition key;
    // The previous frame with a batch for the same partition.
    uint64_t previous = 0;
  };
  struct Frame {
    int64_t bytes = 0;
    int32_t left = 0;
    absl::InlinedVector<Batch, 1> batches;
    std::shared_ptr<const void> memory;
  };

  const Frame& At(uint64_t sequence) const;
  Frame& At(uint64_t sequence);
  // One batch of the frame has a result.
  void CloseOne(uint64_t sequence);

  const int64_t credit_bytes_;

  // Frames with the sequences first_, first_ + 1 and so on.
  std::deque<Frame> frames_;
  uint64_t first_ = 1;
  size_t open_frames_ = 0;
  int64_t outstanding_bytes_ = 0;
  absl::flat_hash_map<TopicPartition, uint64_t> last_frame_;

  int64_t returned_bytes_ = 0;
  std::deque<v1::ProduceFailure> failures_;
  // Ranges that can still be extended: partition and index in ranges_.
  std::vector<v1::PartitionAck> ranges_;
  absl::flat_hash_map<TopicPartition, size_t> growing_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_ACK_TRACKER_H_
