// SimKafkaMember: a process with a Kafka client in a group, over several runs.
//
// It sends one request at a time, and repeats it after an error or a timeout.
// Like SimMember it reads no records, and each commit has an offset of its own.
// The derived classes follow the two protocols of Kafka's groups.
#ifndef BARNABAS_TESTS_SIM_SIM_KAFKA_MEMBER_H_
#define BARNABAS_TESTS_SIM_SIM_KAFKA_MEMBER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/group/kafka_request.h"
#include "tests/sim/group_checker.h"
#include "tests/sim/sim_links.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::sim {

class SimKafkaMember {
 public:
  // All must outlive the member.
  struct Deps {
    support::SimScheduler* scheduler = nullptr;
    SimLinks* links = nullptr;
    // The latest committed metadata.
    const image::ClusterImage* image = nullptr;
    GroupChecker* checker = nullptr;
    // The coordinator of a group according to some broker, or null.
    std::function<BrokerNode*(const std::string&)> find_coordinator;
    // Gets a description of each answer. May be null.
    std::function<void(const std::string&)> note;
  };
  struct Options {
    // The id of the process on the links.
    int32_t node = 0;
    std::string group;
    std::string instance_id;
    std::string assignor;
    int32_t rebalance_timeout_ms = 0;
  };

  SimKafkaMember(const Deps& deps, Options options);
  virtual ~SimKafkaMember() = default;

  // These methods have the meaning of those of SimMember.
  int32_t node() const { return options_.node; }
  const std::string& group() const { return options_.group; }
  bool up() const { return up_; }
  void Subscribe(const v1::Subscription& subscription);
  void SetPaused(bool paused) { loop_.SetPaused(paused); }
  void Stall(absl::Duration time) { stalled_until_ = Now() + time; }
  void Finish() { finishing_ = true; }
  void Crash(bool silently);
  void Leave(bool permanent) { leaving_ = leaving_.value_or(permanent); }
  // The open request fails, although it may have arrived.
  void BreakStream();
  // Commits the partition that it gave up last, as the member of that time.
  void CommitLate() { commits_late_ = late_.has_value(); }
  const std::string& id() const { return id_; }
  const v1::Subscription& subscription() const { return subscription_; }
  const std::set<TopicPartition>& owned() const { return owned_; }
  virtual bool IsSettled() const = 0;

 protected:
  using Result = absl::StatusOr<group::KafkaResponse>;

  // Sends the next request, if any. No other one is open.
  virtual void Act() = 0;
  // The member has lost its id, or the process has ended.
  virtual void Reset() = 0;
  // Sends the request with which the member leaves, if it needs one.
  virtual bool TrySendLeave(bool permanent) = 0;
  // Called at each turn.
  virtual void CheckOwned() = 0;

  absl::Duration Now() const { return loop_.clock().Monotonic(); }
  int64_t Draw(uint64_t end) const {
    return static_cast<int64_t>(deps_.scheduler->Draw() % end);
  }
  bool stalled() const { return Now() < stalled_until_; }
  group::KafkaSender sender() const {
    return {id_, options_.instance_id, epoch_};
  }
  // Calls `done` once, unless the process ends.
  void Call(group::KafkaRequest::Body body, kafka::Version version,
            absl::Duration timeout, std::function<void(const Result&)> done);
  // Commits `partitions`, and then calls `done` whatever the result.
  void Commit(const group::KafkaSender& sender,
              const std::set<TopicPartition>& partitions, bool late,
              const std::function<void()>& done);
  // Sometimes commits or reads offsets before it calls `next`.
  void Work(const std::function<void()>& next);
  // Replaces the owned partitions.
  void Own(std::set<TopicPartition> partitions);
  void GiveUp(const std::string& why);

  static constexpr absl::Duration kRequestTimeout = absl::Milliseconds(1500);

  const Deps deps_;
  const Options options_;

  std::string id_;
  // The generation or the member epoch.
  int32_t epoch_ = 0;

 private:
  void Turn();
  void EndCall(uint64_t number, const Result& result);

  support::SimEventLoop loop_;
  BrokerNode* coordinator_ = nullptr;
  // The number of the last call, and its callback while it is open.
  uint64_t calls_ = 0;
  std::function<void(const Result&)> done_;
  env::TimerId timeout_ = 0;

  bool up_ = false;
  v1::Subscription subscription_;
  std::set<TopicPartition> owned_;
  // It survives a crash, like a process that was believed to have ended.
  std::optional<std::pair<group::KafkaSender, TopicPartition>> late_;
  bool commits_late_ = false;
  absl::Duration stalled_until_;
  // Whether it leaves permanently.
  std::optional<bool> leaving_;
  bool finishing_ = false;
};

// A member that sends JoinGroup and SyncGroup. As the leader it assigns the
// partitions in turn. An eager member gives up all partitions before it joins.
// A cooperative one keeps them, and a partition moves in two rebalances.
class SimClassicMember final : public SimKafkaMember {
 public:
  // `topics` are those that a pattern matches.
  SimClassicMember(const Deps& deps, Options options,
                   std::vector<std::string> topics);

  bool IsSettled() const override;

 private:
  enum class Phase { kJoining, kSyncing, kStable };

  void Act() override;
  void Reset() override;
  bool TrySendLeave(bool permanent) override;
  void CheckOwned() override;

  void SendJoin();
  void SendSync();
  void SendHeartbeat();
  // Returns whether the answer is a success.
  bool Handle(kafka::Error error);
  void Assign(const std::vector<kafka::JoinGroupResponse::Member>& members);
  std::vector<std::string> Topics() const;
  // A text that changes with `topics` and their partitions.
  std::string BasisOf(const std::vector<std::string>& topics) const;

  const std::vector<std::string> all_topics_;
  const bool cooperative_;
  const kafka::Version join_version_;
  const int32_t session_timeout_ms_;

  Phase phase_ = Phase::kJoining;
  // Raised to get a rebalance, because it is part of the subscription.
  int64_t wishes_ = 0;
  // What the leader knew of the topics when it made the assignment.
  std::string basis_;
  // What it knew itself when it joined, for assignments of the coordinator.
  std::string joined_basis_;
  // The generation of its last assignment.
  int32_t synced_ = 0;
  std::vector<kafka::SyncGroupRequest::Assignment> assignments_;
};

// A member that sends ConsumerGroupHeartbeat.
class SimHeartbeatMember final : public SimKafkaMember {
 public:
  using SimKafkaMember::SimKafkaMember;

  bool IsSettled() const override;

 private:
  void Act() override;
  void Reset() override;
  bool TrySendLeave(bool permanent) override;
  void CheckOwned() override;

  void SendHeartbeat();
  void OnAnswer(const Result& result);

  int64_t joins_ = 0;
  std::set<TopicPartition> assigned_;
  // What the coordinator knows, as text; absent after an error.
  std::optional<std::string> sent_subscription_;
  bool owned_changed_ = false;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_SIM_KAFKA_MEMBER_H_
