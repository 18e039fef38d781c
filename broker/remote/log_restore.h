// LogRestore: completes the logs of new leaders from the store.
//
// After a restore, it appends the pieces of the source point. It continues at
// the log end, so any replica can take over. It gives up a damaged piece and
// all later ones, and reports that loss. After a loss of the replicas, the log
// begins again at the remote end, and LossRecovery continues it. It runs on the
// loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_LOG_RESTORE_H_
#define BARNABAS_BROKER_REMOTE_LOG_RESTORE_H_

#include <map>
#include <memory>
#include <set>

#include "broker/remote/loss_recovery.h"
#include "broker/remote/remote_context.h"

namespace barnabas::broker {

class LogRestore {
 public:
  static constexpr size_t kLogsAtOnce = 16;
  // A piece is damaged if so many reads have failed in a row, and no read of
  // its bundle has succeeded for this time.
  static constexpr int kFailedReadsMin = 3;
  static constexpr absl::Duration kDamagePatience = absl::Seconds(10);

  // `on_free` is called when a log is complete.
  LogRestore(RemoteContext* context, std::function<void()> on_free)
      : context_(context), on_free_(std::move(on_free)) {}

  // Call it periodically with the partitions that are IsIncomplete.
  void Tick(const std::vector<std::shared_ptr<Partition>>& incomplete);

 private:
  void LoadSource(const std::string& name);
  void Continue(const std::shared_ptr<Partition>& partition);
  void OnDamagedPiece(const std::shared_ptr<Partition>& partition,
                      const std::shared_ptr<const archive::Cut>& cut,
                      Offset end, int32_t bundle, const absl::Status& damage);
  void GiveUpPieces(const std::shared_ptr<Partition>& partition,
                    const std::shared_ptr<const archive::Cut>& cut, Offset end,
                    const absl::Status& damage);
  void Run(const std::shared_ptr<Partition>& partition, LogSyncer::Work work);
  void End(const Partition& partition, const absl::Status& status);

  RemoteContext* const context_;
  const std::function<void()> on_free_;

  LossRecovery loss_{context_};
  bool loading_ = false;
  std::shared_ptr<const archive::Point> source_;
  std::map<TopicPartition, const archive::Cut*> cuts_;
  std::set<TopicPartition> running_;
  std::map<TopicPartition, int> failed_reads_;
  // By the index of the bundle.
  std::map<int32_t, absl::Duration> failing_since_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_LOG_RESTORE_H_
