// MirrorProcess: the link of one runner or command, with its faults.
//
// Its tasks sleep before and after each call takes effect. A call may be lost,
// or lose its answer. A change of the target may also arrive after it has timed
// out. After Kill, all calls fail without an effect, so that the tasks return.
#ifndef BARNABAS_TESTS_SIM_MIRROR_PROCESS_H_
#define BARNABAS_TESTS_SIM_MIRROR_PROCESS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/mirror_scheduler.h"
#include "tests/sim/mirror_source.h"
#include "tests/sim/mirror_target.h"
#include "tools/mirror/link.h"

namespace barnabas::sim {

class MirrorProcess final : public mirror::Source,
                            public mirror::Target,
                            public mirror::Host {
 public:
  static constexpr absl::Duration kLatenessMax = absl::Seconds(8);

  enum class CallKind {
    kTopics,
    kBounds,
    kFetch,
    kGroups,
    kAcls,
    kDescribe,
    kAlter,
    kAppend,
    kTakeId,
    kCommit
  };
  static constexpr int64_t kCallKinds = 10;

  MirrorProcess(MirrorScheduler* scheduler, MirrorSource* source,
                MirrorTarget* target, std::string name, bool is_runner)
      : name_(std::move(name)),
        is_runner_(is_runner),
        scheduler_(scheduler),
        source_(source),
        target_(target) {}

  mirror::Link link() { return {this, this, this}; }
  bool alive() const { return alive_; }

  void Kill() { alive_ = false; }
  // Stops all its tasks. It replaces an earlier pause.
  void Pause(absl::Duration time) { paused_until_ = Now() + time; }
  // Stops the task that makes the next such call, before or after its effect.
  void Stall(CallKind kind, absl::Duration time) { stalls_[kind] = time; }
  // A quarter of its calls fails during this time.
  void Disturb(absl::Duration time) { disturbed_until_ = Now() + time; }
  void Heal();

  absl::Duration Now() override { return scheduler_->now(); }
  bool Wait(absl::Duration time) override;
  void Say(const std::string& line) override;
  void Warn(const std::string& subject, const absl::Status& why) override;

  absl::StatusOr<mirror::SourceTopics> Topics(
      const std::vector<std::string>& names, int32_t broker) override;
  std::vector<absl::StatusOr<mirror::SourceSettings>> TopicSettings(
      const std::vector<std::string>& names, int32_t broker) override;
  std::vector<absl::StatusOr<int64_t>> Bounds(
      const std::vector<mirror::SourcePosition>& positions,
      mirror::Bound bound) override;
  std::vector<absl::StatusOr<mirror::EpochEnd>> EndsOfEpochs(
      const std::vector<mirror::SourcePosition>& positions) override;
  absl::StatusOr<mirror::Fetched> Fetch(
      const std::vector<mirror::SourcePosition>& positions,
      const mirror::FetchLimits& limits) override;
  absl::StatusOr<mirror::SourceGroups> Groups(
      absl::FunctionRef<bool(const std::string&)> wants_group,
      absl::FunctionRef<bool(const std::string&)> wants_topic,
      bool stable) override;
  absl::StatusOr<std::vector<v1::Acl>> Acls() override;
  absl::StatusOr<std::vector<v1::Quota>> Quotas() override;
  absl::StatusOr<mirror::Settings> BrokerSettings() override;
  absl::Status CreateAcls(const std::vector<v1::Acl>& acls) override;
  absl::Status DeleteAcls(const std::vector<v1::Acl>& acls) override;

  absl::StatusOr<v1::DescribedMirror> Describe() override;
  absl::StatusOr<v1::AlterMirrorResponse> Alter(
      v1::AlterMirrorRequest request) override;
  PendingAppend StartAppend(std::vector<v1::MirrorBatches> entries) override;
  absl::StatusOr<std::vector<int64_t>> RetainedStarts(
      const v1::DescribedMirrorTopic& topic) override;
  absl::StatusOr<v1::TransactionRef> TakeTransactionalId() override;
  MirrorTarget::Refusals CommitOffsets(
      const mirror::GroupOffsets& offsets,
      v1::TransactionRef* transaction) override;
  absl::StatusOr<std::set<std::string>> GroupsWithMembers() override;

 private:
  bool Fails();
  // Waits for a request or an answer. Returns whether it arrives.
  bool Travel(CallKind kind);
  template <typename Effect>
  auto Call(CallKind kind, const Effect& effect) -> decltype(effect());
  // For a call with `count` results.
  template <typename Effect>
  auto CallEach(CallKind kind, size_t count, const Effect& effect)
      -> decltype(effect());
  // The effect may outlive the call, so it must own its arguments.
  template <typename Effect>
  auto Change(CallKind kind, const Effect& effect) -> decltype(effect());

  const std::string name_;
  const bool is_runner_;

  MirrorScheduler* const scheduler_;
  MirrorSource* const source_;
  MirrorTarget* const target_;

  bool alive_ = true;
  absl::Duration paused_until_;
  absl::Duration disturbed_until_;
  std::map<CallKind, absl::Duration> stalls_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_MIRROR_PROCESS_H_
