// RelayedTail: reads partitions of a Tail at their leaders, by polling them.
//
// The partitions of one leader share a poll. The next one begins when the
// messages of the last one were taken, so memory is limited to one response for
// each leader. A partition that stays unavailable for kPatience gets an error,
// and is not read further. Use it on one loop.
#ifndef BARNABAS_BROKER_ROUTING_RELAYED_TAIL_H_
#define BARNABAS_BROKER_ROUTING_RELAYED_TAIL_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/routing/routed_poll.h"
#include "broker/routing/routing_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

class RelayedTail : public std::enable_shared_from_this<RelayedTail> {
 public:
  static constexpr absl::Duration kPatience = absl::Seconds(30);
  static constexpr absl::Duration kRetryGap = absl::Milliseconds(250);

  struct Deps {
    const RoutingContext* context = nullptr;
    access::Caller caller;
    env::EventLoop* loop = nullptr;
    LocalPoll local;
    std::string topic;
    TopicId topic_id;
    v1::Lane lane = v1::LANE_STRUCTURED;
    // Called on the loop when Next may return a message.
    std::function<void()> on_news;
    v1::Isolation isolation = v1::ISOLATION_UNSPECIFIED;
  };

  explicit RelayedTail(Deps deps) : deps_(std::move(deps)) {}

  // Reading begins with the next call of Next.
  void Add(int32_t partition, int64_t next, std::optional<int64_t> until);
  // Adds the error of a partition that is not read further.
  void AddError(int32_t partition, int64_t next, const absl::Status& error);
  // Returns records, or the end or the error of a partition.
  std::optional<v1::TailResponse> Next();
  // Whether all partitions have ended, and their messages were taken.
  bool IsDone() const { return cursors_.empty() && messages_.empty(); }
  // Returns the error of PartitionReader::CheckMayGrow, because this broker may
  // have become the leader of a partition since the call began.
  absl::Status CheckMayGrow() const;
  // The size of the messages that wait for Next.
  int64_t waiting_bytes() const { return waiting_bytes_; }
  // Cancels the polls. Nothing is called back afterwards.
  void Stop();

 private:
  struct Cursor {
    int64_t next = 0;
    std::optional<int64_t> until;
    // The number of the poll that reads the partition, or 0.
    uint64_t poll = 0;
    // After an error: the time of the next poll, and of the last one.
    absl::Duration retry_at = -absl::InfiniteDuration();
    absl::Duration retry_until = absl::InfiniteDuration();
  };
  struct RunningPoll {
    uint64_t number = 0;
    std::vector<int32_t> partitions;
    CancelCall cancel;
  };

  void StartPolls();
  void StartPoll(BrokerId leader, std::vector<int32_t> partitions);
  void OnPolled(BrokerId leader, uint64_t number,
                absl::StatusOr<v1::PollResponse> response);
  void OnRecords(v1::FetchedPartition part);
  void OnError(int32_t partition, const absl::Status& error);
  // Ends the partition if it has reached its stop position.
  void CheckEnd(int32_t partition);
  absl::Duration Now() const { return deps_.context->clock->Monotonic(); }

  const Deps deps_;

  std::map<int32_t, Cursor> cursors_;
  // By the leader at their beginning.
  std::map<BrokerId, RunningPoll> polls_;
  std::deque<v1::TailResponse> messages_;
  int64_t waiting_bytes_ = 0;
  uint64_t last_poll_ = 0;
  // Whether a partition may need a poll.
  bool idle_ = false;
  env::TimerId timer_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_RELAYED_TAIL_H_
