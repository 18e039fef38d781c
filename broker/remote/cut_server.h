// CutServer: the part that each broker has in a point.
//
// It reports the positions of the partitions that the broker leads, and then
// *holds* them until the bundles are written. A held log evicts no record of
// the cut. Its compaction stops at the last stable offset of the cut, because a
// restore may abort the transactions that are open there. A hold continues if
// the broker becomes a follower. The server runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_CUT_SERVER_H_
#define BARNABAS_BROKER_REMOTE_CUT_SERVER_H_

#include <map>
#include <memory>
#include <optional>

#include "broker/remote/bundle_writer.h"
#include "broker/remote/remote_context.h"

namespace barnabas::broker {

class CutServer {
 public:
  // The keeper chooses the limit of the transactions' pause in this range.
  static constexpr absl::Duration kPauseMin = absl::Milliseconds(250);
  static constexpr absl::Duration kPauseMax = absl::Seconds(8);
  // A running upload reports its progress after this time.
  static constexpr absl::Duration kProgressDelay = absl::Seconds(2);
  // A hold ends after this time without a call, unless bundles are being
  // written.
  static constexpr absl::Duration kHoldMax = absl::Seconds(20);

  explicit CutServer(RemoteContext* context) : context_(context) {}

  void Serve(const internal::v1::CutCall& call, const RemoteReply& reply);
  void Serve(const internal::v1::BundleCall& call, const RemoteReply& reply);
  void Tick();
  // The offset from which the partition must keep its records on the disk.
  Offset NeededOf(const TopicPartition& key) const;

 private:
  struct Hold {
    // Returns true if the log was replaced by a copy of a new leader's log,
    // whose compaction the hold has not limited.
    bool WasCopiedAgain() const;
    void End() const;

    std::shared_ptr<Partition> partition;
    Offset needed;
    Offset compaction_limit;
    // The log's own compaction cannot raise its tombstone floor above this.
    Offset tombstone_floor_max;
  };

  // The upload of one attempt's bundles.
  struct Upload {
    // Gives the waiting call the result, or else the progress.
    void Answer();

    uint64_t attempt = 0;
    BundleProgress progress;
    // It stays until the attempt ends, because its answer may get lost.
    std::optional<absl::StatusOr<RemoteAnswer>> result;
    RemoteReply waiting;
  };

  void AwaitUpload(const RemoteReply& reply, bool reports_progress);
  RemoteAnswer Report(const internal::v1::CutCall& call);
  // Returns true if the partition is held now, and false without an open log.
  bool TryHold(const std::shared_ptr<Partition>& partition);
  // Makes this attempt the present one, or prolongs it.
  void Join(uint64_t attempt);
  void Release();

  RemoteContext* const context_;

  uint64_t attempt_ = 0;
  absl::Duration until_;
  // The point names only the chunks from before the cut, so a leader keeps the
  // later records from the first call on. It is absent during the upload.
  std::optional<image::ClusterImage> began_with_;
  std::map<TopicPartition, Hold> holds_;
  std::shared_ptr<Upload> upload_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_CUT_SERVER_H_
