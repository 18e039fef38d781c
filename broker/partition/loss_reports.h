// LossReports: the losses of records that this broker has found.
//
// Each loss is logged, and sent with heartbeats until the active controller has
// stored it. `cluster health` then reports it until an operator confirms it.
// Below level 11 of the feature "metadata", it is a warning that ends after a
// day or with this process. Thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_LOSS_REPORTS_H_
#define BARNABAS_BROKER_PARTITION_LOSS_REPORTS_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"

namespace barnabas::broker {

class LossReports {
 public:
  // Beyond this number, one more report refers to the log.
  static constexpr size_t kPendingMax = 50;
  static constexpr size_t kTextBytesMax = 1000;
  static constexpr absl::Duration kWarningTime = absl::Hours(24);

  struct Loss {
    // Such as "topic orders". This broker if empty.
    std::string subject = {};
    std::string message = {};
    std::string hint = {};

    bool operator==(const Loss&) const = default;
  };

  // The leader of a partition or the coordinator of the queue finds this loss.
  static Loss OfDeletedJobs(const std::string& queue, const std::string& topic);

  // Call it once for each event. A confirmed loss is otherwise reported again.
  void Add(Loss loss);
  // Whether the controllers have yet to store it.
  bool IsPending(const Loss& loss);

  // `stores` is whether the controllers store losses. `now` is monotonic.
  void Fill(bool stores, absl::Duration now,
            internal::v1::BrokerHeartbeat& heartbeat);
  void OnReply(const internal::v1::BrokerHeartbeatReply& reply);
  // Whether a loss was added since the last Fill.
  bool HasNews();

 private:
  struct Pending {
    Loss loss;
    int64_t number = 0;
    std::optional<absl::Duration> first_warned = std::nullopt;
  };

  // No other lock is taken while this one is held.
  absl::Mutex mutex_;
  std::vector<Pending> pending_ ABSL_GUARDED_BY(mutex_);
  int64_t added_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t sent_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_LOSS_REPORTS_H_
