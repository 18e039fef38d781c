// FrameWindow: turns the requests of a Consume stream into commits.
//
// It numbers the frames that need a `done` and remembers what each of them
// commits. One commit is under way at a time, and later offsets accumulate
// meanwhile. A confirmation carries an error if a request since the previous
// confirmation was not committed. Use it on one thread at a time.
#ifndef BARNABAS_BROKER_RELAY_FRAME_WINDOW_H_
#define BARNABAS_BROKER_RELAY_FRAME_WINDOW_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "barnabas/v1/consumer.pb.h"
#include "client/group/group_options.h"

namespace barnabas::broker {

class FrameWindow {
 public:
  struct Frame {
    // For records: the first offset that is not done, and the position after
    // the frame.
    int64_t begin = 0;
    std::optional<client::CommitOffset> end;
    // The revoked partitions may move when this frame is done.
    bool releases = false;
    std::vector<client::ConsumerPartition> revoked = {};
    // The offset after the last record. `end` may be higher.
    int64_t records_end = 0;
    // The client skips the rest of the records, so a `done` commits nothing.
    bool withdrawn = false;
    // The leader epoch of all its records, or -1. The log may have others at
    // their offsets when the client is done with a part of them.
    int32_t leader_epoch = -1;
  };
  struct Commit {
    // May be empty.
    std::vector<client::CommitOffset> offsets;
    // It is the last commit of the revoked partitions.
    bool releases = false;
  };

  // With `manual`, only OnCommit commits records.
  explicit FrameWindow(bool manual = false) : manual_(manual) {}

  // Returns the sequence of the frame.
  uint64_t Add(Frame frame);
  // PROTOCOL_ERROR for a frame or an offset that was not sent. A repeated
  // `done` commits nothing.
  absl::Status OnDone(const v1::ConsumeDone& done);
  // Withdraws the frames of the partitions that were revoked up to this frame,
  // and lets them move. PROTOCOL_ERROR if the frame is no revocation.
  absl::Status OnRelease(uint64_t sequence);
  // Commits offsets that the client has chosen. The confirmation also reports
  // `refusal`.
  void OnCommit(uint64_t number, std::vector<client::CommitOffset> offsets,
                const absl::Status& refusal);
  // Reading of a new partition begins at this committed offset.
  void OnAssigned(const client::CommitOffset& committed);
  // There are no records between the last frame of a partition and `position`.
  // It is committed when all records before it are.
  void OnGap(const client::CommitOffset& position);
  // The frames of the partition so far commit nothing more. Returns the first
  // offset in them that was not done.
  std::optional<int64_t> Withdraw(const client::ConsumerPartition& partition);
  // Reading continues at `position`. Withdraw the partition first.
  void OnSeek(const client::CommitOffset& position);
  // The member has lost its partitions. The frames so far commit nothing, even
  // if the partitions return.
  void OnLost(const absl::Status& why);

  // Returns the next commit if there is one and none is under way.
  std::optional<Commit> TryBeginCommit();
  // Returns the confirmations that have waited for the commit.
  std::vector<v1::ConsumeCommitted> OnCommitted(const absl::Status& status);

  // The number of frames without a `done`.
  size_t outstanding() const { return frames_.size(); }
  size_t waiting_confirmations() const { return next_.confirmations.size(); }
  bool IsCommitting() const { return running_.has_value(); }
  // Rises with each offset that is added to a commit.
  uint64_t offsets_added() const { return offsets_added_; }
  // The result of the last commit.
  const absl::Status& last_error() const { return last_error_; }

 private:
  struct Confirmation {
    uint64_t sequence = 0;
    uint64_t commit_number = 0;
    absl::Status refusal;
  };
  // The requests that share a commit.
  struct Round {
    bool empty = true;
    std::map<client::ConsumerPartition, client::CommitOffset> offsets;
    bool releases = false;
    std::vector<Confirmation> confirmations;
    bool ends_with_confirmation = false;
    absl::Status error;
  };

  // A partition whose offsets the client chooses.
  struct Chosen {
    // The offsets from `gap_begin` to `gap_end` have no records.
    int64_t gap_begin = INT64_MAX;
    client::CommitOffset gap_end;
    std::optional<client::CommitOffset> committed;
  };

  // Adds an offset of the oldest outstanding frame to the next commit.
  void AddOffset(const client::CommitOffset& offset);
  void AddToCommit(const client::CommitOffset& offset);
  // Moves the client's commit to the end of a gap that it has reached.
  void SkipGap(Chosen* chosen);
  // The client has answered the frame at `index` of frames_. If that is a
  // revocation, its partitions may move.
  void Release(size_t index);

  bool manual_;
  std::map<client::ConsumerPartition, Chosen> chosen_;
  std::deque<Frame> frames_;
  uint64_t last_done_ = 0;
  uint64_t offsets_added_ = 0;
  // The last frame before the partitions were lost, and the reason.
  uint64_t last_lost_ = 0;
  absl::Status loss_;
  Round next_;
  std::optional<Round> running_;
  absl::Status last_error_;
  // The first error that no confirmation has reported.
  absl::Status unreported_error_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_RELAY_FRAME_WINDOW_H_
