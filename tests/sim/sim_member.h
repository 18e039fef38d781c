// SimMember: a process with a member of a consumer group, over several runs.
//
// The client's Membership makes all decisions of the protocol. This class is
// its transport, and an application that polls and commits. It reads no
// records; each commit has an offset of its own, by which the checker
// recognizes it.
#ifndef BARNABAS_TESTS_SIM_SIM_MEMBER_H_
#define BARNABAS_TESTS_SIM_SIM_MEMBER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "client/group/membership.h"
#include "tests/sim/group_checker.h"
#include "tests/sim/sim_links.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::sim {

class SimMember {
 public:
  // All must outlive the member.
  struct Deps {
    support::SimScheduler* scheduler = nullptr;
    SimLinks* links = nullptr;
    const ReplicationChecker::Brokers* brokers = nullptr;
    const std::vector<std::unique_ptr<SimMember>>* members = nullptr;
    GroupChecker* checker = nullptr;
    // Gets a description of each frame. May be null.
    std::function<void(const std::string&)> note;
  };
  // By topic id and partition.
  using Partitions =
      std::map<std::pair<std::string, int32_t>, v1::AssignedPartition>;

  // `node` is the id of the process on the links.
  SimMember(const Deps& deps, int32_t node,
            client::GroupConsumerOptions options);

  int32_t node() const { return node_; }
  const std::string& group() const { return options_.group; }
  bool up() const { return membership_.has_value(); }
  // Starts the process if it is down.
  void Subscribe(const v1::Subscription& subscription);
  // Stops or continues the whole process, as SIGSTOP does.
  void SetPaused(bool paused) { loop_.SetPaused(paused); }
  // The application does not poll for this time, but heartbeats continue.
  void Stall(absl::Duration time) { stalled_until_ = Now() + time; }
  // From now on, commits only partitions that it gets or gives up.
  void Finish() { finishing_ = true; }

  // The following methods need a running process.
  // With `silently`, the coordinator does not see the end of the stream.
  void Crash(bool silently);
  // Commits, leaves and ends.
  void Leave(bool permanent);
  // Both ends see the stream break, each after its own delay.
  void BreakStream();
  // Commits the partition that it gave up last, with the epoch of that time.
  void CommitLate();
  const std::string& id() const { return membership_->member_id(); }
  const v1::Subscription& subscription() const { return subscription_; }
  const Partitions& owned() const { return owned_; }
  // Whether it is joined, may read, and waits for no commit.
  bool IsSettled() const;

 private:
  class Stream;

  absl::Duration Now() const { return loop_.clock().Monotonic(); }
  int64_t Draw(uint64_t end) {
    return static_cast<int64_t>(deps_.scheduler->Draw() % end);
  }
  void Turn();
  void Poll();
  void OnChange(const client::AssignmentChange& change);
  void Commit(const Partitions& partitions);
  void CheckSoleOwner();
  // Carries out the effects of the membership.
  void Advance();
  void CloseStream();

  const Deps deps_;
  const int32_t node_;
  const client::GroupConsumerOptions options_;
  const int64_t poll_gap_ms_max_;

  // The transport.
  support::SimEventLoop loop_;
  std::optional<client::Membership> membership_;
  std::shared_ptr<Stream> stream_;
  uint64_t streams_ = 0;
  env::TimerId timer_ = 0;

  // The application.
  v1::Subscription subscription_;
  Partitions owned_;
  // The part of `owned_` that it gives up in its next poll.
  Partitions revoked_;
  std::optional<v1::MemberCommit> late_;
  int64_t open_commits_ = 0;
  absl::Duration stalled_until_;
  bool leaving_ = false;
  bool finishing_ = false;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_SIM_MEMBER_H_
