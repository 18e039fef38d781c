// BalanceWorld: the product's active controller and planner, with model
// brokers.
//
// A model broker has a disk, and replicas that are only a number of bytes. It
// registers, reports, copies, proposes in-sync replicas and hands leadership
// over as a real one does. Entries commit at once. Time passes in rounds of ten
// seconds. The simulation, the scripted tests and the benchmark all use it.
#ifndef BARNABAS_TESTS_SIM_BALANCE_WORLD_H_
#define BARNABAS_TESTS_SIM_BALANCE_WORLD_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "controller/active/active_controller.h"

namespace barnabas::sim {

class BalanceWorld {
 public:
  static constexpr absl::Duration kRound = absl::Seconds(10);

  struct Broker {
    std::string rack;
    int64_t disk_bytes = 0;
    // Faults. Other files use `foreign_bytes` of the disk.
    int64_t foreign_bytes = 0;
    bool reports = true;
    bool copies_new_replicas = true;
    std::function<void(internal::v1::LoadReport&)> lie = nullptr;

    bool running = false;
    uint64_t incarnation = 0;
    std::optional<active::SessionId> session = std::nullopt;
    int64_t epoch = -1;
    std::map<TopicPartition, int64_t> replicas = {};

    int64_t UsedBytes() const;
    int64_t FreeBytes() const { return disk_bytes - UsedBytes(); }
  };
  // A partition grows in each round until retention keeps its size constant.
  struct Content {
    int64_t bytes = 0;
    int64_t produced = 0;
    int64_t fetched = 0;
    int64_t growth = 0;
    int64_t bytes_max = 0;
  };
  struct Totals {
    int64_t events = 0;
    int64_t terms = 0;
    // Of replicas that automatic moves have added.
    int64_t copies = 0;
    int64_t copied_bytes = 0;
    // Automatic changes of replicas, also of their order.
    int64_t changes = 0;
  };
  struct Hooks {
    // Sees each committed change of a partition.
    std::function<void(const TopicPartition&,
                       const image::PartitionState& before,
                       const image::PartitionState& after)>
        on_change;
    // Runs `work`, which handles an event, or makes a plan if that is null.
    std::function<void(const active::Event*, const std::function<void()>& work)>
        run = [](const active::Event*, const std::function<void()>& work) {
          work();
        };
  };

  explicit BalanceWorld(uint64_t seed, int32_t level = 0);

  const image::ClusterImage& image() const { return controller_->committed(); }
  absl::Duration now() const { return now_; }
  std::map<int, Broker>& brokers() { return brokers_; }
  std::map<TopicPartition, Content>& contents() { return contents_; }
  const Totals& totals() const { return totals_; }
  Hooks& hooks() { return hooks_; }
  // The last plan. There is one after the first round.
  const balance::BalancePlan& plan() const { return *plan_; }

  // Starts a broker with the next id, from 100 on.
  int AddBroker(const std::string& rack, int64_t disk_bytes);
  void Start(int id);
  void Kill(int id);
  void FailOver();
  void StepWallClock(absl::Duration step) { wall_offset_ += step; }
  // Plans then arrive one round late.
  void set_slow_plans(bool slow) { slow_plans_ = slow; }

  absl::StatusOr<active::AdminResponse> Call(active::AdminRequest request);
  void Set(const std::string& key, const std::string& value);
  // `factor` 0 is the default. Does nothing if the controller refuses it.
  void CreateTopic(const std::string& name, int partitions, int factor,
                   const std::function<Content()>& content);
  void Drain(int id, bool draining);
  v1::BrokerResult Decommission(int id);
  // Without `replicas`, it cancels the move.
  void Move(const TopicPartition& key, const std::vector<int>& replicas);
  void Unpin(const TopicPartition& key);
  // Stops or continues all copies, as an operator does.
  void PauseCopies(bool paused);

  v1::CheckHealthResponse CheckHealth() const;
  balance::BalanceInput PlanInput() const {
    return controller_->auto_moves().InputFor(image(), now_);
  }
  bool RefusesProducers(const TopicPartition& key,
                        const image::PartitionState& state) const;

  void Run(absl::Duration time = kRound);
  // Whether no goal moves or waits.
  bool IsAtRest() const;
  // Runs until that holds for a minute. Returns false after `limit`.
  bool Settle(absl::Duration limit);

 private:
  // Also commits the entries, and handles what is due at once.
  void Step(active::Event event);
  void Handle(const active::Event& event, std::deque<active::Event>& next);
  void Observe(const image::ClusterImage& before,
               const internal::v1::MetadataEntry& entry);
  void DeliverPlan();
  void Register(int id);
  void Heartbeat(int id);
  internal::v1::LoadReport ReportOf(int id) const;
  void HandOver();
  void Copy(int id);
  // A full leader hands over, and a full follower leaves the in-sync replicas.
  void Grow(const TopicPartition& key, Content& content);
  void ProposeInSync(const TopicPartition& key,
                     const std::vector<BrokerId>& members);
  // Sends a proposal in the name of the partition's leader.
  void Propose(const TopicPartition& key,
               internal::v1::PartitionProposal proposal);

  const uint64_t seed_;

  std::unique_ptr<active::ActiveController> controller_;
  absl::Duration now_ = absl::Seconds(1);
  absl::Duration wall_offset_ = absl::Hours(400'000);
  int64_t next_id_ = 1;
  std::map<int, Broker> brokers_;
  std::map<TopicPartition, Content> contents_;

  // What the controller has sent last.
  absl::StatusOr<active::AdminResponse> response_;
  internal::v1::BrokerSessionResponse message_;
  planner::Yields yields_;
  active::AutoMoves::Input asked_;
  active::AutoMoves::Plan plan_;
  bool slow_plans_ = false;
  bool copies_paused_ = false;

  Totals totals_;
  Hooks hooks_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_BALANCE_WORLD_H_
