// LossRecovery: gives a leader that was elected with a loss the records that
// the newest point has beyond its log.
//
// It decides on the work for the log, and LogRestore runs that. A shorter log
// that the pieces do not continue is set aside. If the store is away for
// 30 seconds, or a piece is damaged, the leader serves without the rest, and a
// loss is reported. It runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_LOSS_RECOVERY_H_
#define BARNABAS_BROKER_REMOTE_LOSS_RECOVERY_H_

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "broker/remote/remote_context.h"

namespace barnabas::broker {

// Appends the batches of a piece of `cut` that the log lacks.
absl::Status AppendRestored(const archive::Cut& cut, std::string_view bytes,
                            log::PartitionLog* log);

class LossRecovery {
 public:
  static constexpr absl::Duration kPatience = absl::Seconds(30);
  static constexpr int kFailedReadsMin = 3;

  // An error means that the caller should ask again later.
  using Next = std::function<void(absl::StatusOr<LogSyncer::Work>)>;

  explicit LossRecovery(RemoteContext* context) : context_(context) {}

  // Finds the next work for a partition that AwaitsBackup, and whose log has
  // reached the remote end. Call it again after that work.
  void Continue(const std::shared_ptr<Partition>& partition, const Next& next);
  // Call it when no partition waits any more.
  void Reset();

 private:
  struct Progress {
    LeaderEpoch epoch = kNoLeaderEpoch;
    std::shared_ptr<const archive::Point> point = nullptr;
    // Its remote end is the present one.
    std::shared_ptr<const archive::Cut> cut = nullptr;
    // A log that ends here has the records of the pieces.
    std::optional<Offset> matched_end = std::nullopt;
    int failed_reads = 0;
  };
  struct Call {
    std::shared_ptr<Partition> partition;
    RemoteRange remote;
    log::PartitionLog::Facts facts;
    Next next;
  };

  void LoadPoint(const Call& call);
  void Choose(const Call& call);
  void Compare(const Call& call, int piece);
  // With `replaces`, the log first goes back to the beginning of the pieces.
  void Append(const Call& call, int piece, bool replaces);
  // Calls `read` with a callback, and `then` with the result unless that is an
  // error or comes too late.
  template <typename Value>
  void Await(const Call& call,
             const std::function<void(const archive::Result<Value>&)>& read,
             const std::function<void(Value)>& then);
  void OnFailed(const Call& call, const absl::Status& why);
  // Lets the partition serve. An error is reported as the cause of a loss.
  void Finish(const Call& call, const absl::Status& why = {});
  // Returns a function for any thread that has the effect of Finish.
  std::function<void(const absl::Status&)> Finisher(const Call& call) const;
  absl::Duration TimeLeft() const;

  RemoteContext* const context_;

  std::string point_name_;
  std::shared_ptr<const archive::Point> point_;
  std::map<TopicPartition, const archive::Cut*> cuts_;
  std::map<TopicPartition, Progress> progress_;
  // No read has succeeded since then.
  absl::Duration waiting_since_ = absl::InfiniteDuration();
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_LOSS_RECOVERY_H_
