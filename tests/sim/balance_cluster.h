// BalanceCluster: a random run of a BalanceWorld that checks B1 to B9.
//
// Faults and commands come first. The cluster must then regain its replicas,
// although destroyed brokers stay down. It must then come to rest, and stay so
// during a rolling restart. At the end, an operator follows the advice of
// health, and pauses the copies to a new broker.
#ifndef BARNABAS_TESTS_SIM_BALANCE_CLUSTER_H_
#define BARNABAS_TESTS_SIM_BALANCE_CLUSTER_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/balance_world.h"
#include "tests/sim/decisions.h"

namespace barnabas::sim {

struct BalanceOutcome : SimReport {
  int64_t commits = 0;
  int64_t terms = 0;
  uint64_t fingerprint = 0;
  // Begun copies by goal, and taken back ones.
  std::map<int, int64_t> copies;
  int64_t cancelled = 0;
  // The hints that the operator has followed.
  int64_t hints = 0;

  void Add(const BalanceOutcome& other);
  std::string Text() const;
  bool IsBusy() const {
    return copies.size() == v1::BalanceGoal_MAX && cancelled > 0 && hints > 0;
  }
};

class BalanceCluster {
 public:
  explicit BalanceCluster(const SimOptions& options)
      : decisions_(options), world_(options.seed) {}

  // Faults last for a round for each 100 of `events`.
  BalanceOutcome Run(int64_t events);

 private:
  int Draw(int low, int high) {
    return static_cast<int>(decisions_.Draw(low, high));
  }
  void AddBroker();
  void AddTopic();
  void Disturb();
  void Command(int id);
  void Move(const TopicPartition& key, const std::vector<int>& replicas);
  void BeginLying(int id);
  void EndFaults();
  // Returns a partition that lacks a replica which it could have.
  std::string FindUnrepaired();
  void ComeToRest();
  void CheckPinnedRacks();
  void RestartAll();
  void FollowAdvice();
  void PauseCopies();
  bool HasOutage() const;
  // The bytes on the disk of a broker when its replicas are complete.
  int64_t NeededBytes(BrokerId id);

  void CheckChange(const TopicPartition& key,
                   const image::PartitionState& before,
                   const image::PartitionState& after);
  void CheckRoom(const TopicPartition& key, const image::PartitionState& before,
                 BrokerId target);
  std::string NameOf(const TopicPartition& key) const;
  void Fail(const std::string& violation);

  Decisions decisions_;
  BalanceWorld world_;
  BalanceOutcome outcome_;

  int racks_ = 1;
  std::set<int> destroyed_;
  // At most one broker lies.
  int liar_ = 0;
  // The replicas that the user has named, by partition.
  std::map<TopicPartition, std::vector<BrokerId>> named_;
  // When other files or new topics have last taken space, or a broker has
  // stopped leaving.
  absl::Duration space_taken_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_BALANCE_CLUSTER_H_
