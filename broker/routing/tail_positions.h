// TailPositions: finds the offsets at which the partitions of a Tail begin and
// end.
//
// A partition without a leader does not delay the others. It is looked up again
// for RelayedTail::kPatience, unless no partition has a leader at the first
// attempt. Use it on one loop.
#ifndef BARNABAS_BROKER_ROUTING_TAIL_POSITIONS_H_
#define BARNABAS_BROKER_ROUTING_TAIL_POSITIONS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/routing/routed_poll.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class TailPositions : public std::enable_shared_from_this<TailPositions> {
 public:
  struct Range {
    int64_t begin = 0;
    std::optional<int64_t> until;
  };
  // Both by partition.
  using Found = std::map<int32_t, absl::StatusOr<Range>>;
  using Begins = std::map<int32_t, v1::Position>;

  struct Deps {
    env::EventLoop* loop = nullptr;
    // Carries out a poll, on this broker or at the leaders.
    LocalPoll poll;
    // Whether `poll` follows leaders, so that another attempt may succeed.
    bool retries = false;
    TopicId topic_id;
    v1::Position until;
    // Called after each attempt with the partitions that are decided.
    std::function<void(const Found&)> on_found;
    v1::Isolation isolation = v1::ISOLATION_UNSPECIFIED;
  };

  TailPositions(Deps deps, Begins begins)
      : deps_(std::move(deps)), pending_(std::move(begins)) {}

  void Start();
  bool IsDone() const { return pending_.empty(); }
  // Nothing is called back afterwards.
  void Stop();

 private:
  // Adds the begins or the ends of the pending partitions to `found`.
  void Ask(bool ends, Found found);
  void OnAnswer(bool ends, Found found,
                const absl::StatusOr<v1::PollResponse>& response);
  void Report(Found found);

  const Deps deps_;

  Begins pending_;
  // Set at the first retry.
  std::optional<absl::Duration> retry_until_;
  CancelCall cancel_;
  env::TimerId timer_ = 0;
  bool stopped_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_TAIL_POSITIONS_H_
