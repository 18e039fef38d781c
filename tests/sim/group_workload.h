// GroupWorkload: the consumer groups of a simulated cluster, with their faults.
//
// Members of all three protocols start, leave, crash, pause and change their
// subscriptions. In some runs they share one group. Callers without membership
// read, commit and delete offsets. Topics are created, extended and deleted.
// Coordinators move, stall and are cut off, and their tables fail, get lost,
// lose their newest writes or are replaced by old copies. The seed selects the
// kinds of faults and their frequency.
#ifndef BARNABAS_TESTS_SIM_GROUP_WORKLOAD_H_
#define BARNABAS_TESTS_SIM_GROUP_WORKLOAD_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster_mix.h"
#include "tests/sim/group_checker.h"
#include "tests/sim/replication_faults.h"
#include "tests/sim/sim_kafka_member.h"
#include "tests/sim/sim_member.h"
#include "tests/storage/offsets/memory_offset_store.h"

namespace barnabas::sim {

class GroupWorkload {
 public:
  // All must outlive this object. __consumer_offsets must exist.
  struct Deps {
    ReplicationFaults::Deps cluster;
    support::SimScheduler* scheduler = nullptr;
    ControllerChecker* violations = nullptr;
    // The cluster's offsets.retention.ms.
    int64_t retention_ms = 0;
    ClusterMix mix;
    // Gets a description of each frame and call. May be null.
    std::function<void(const std::string&)> note;
  };

  explicit GroupWorkload(const Deps& deps);

  // Causes the calls and faults of one step.
  void Step();
  // Ends all faults. Members that are down remain so.
  void Heal();
  // Call it repeatedly after Heal. Returns what is still missing, or an empty
  // text when all groups are stable, all tables are complete, and the offsets
  // of all groups were read (G2, G5, G8, G12).
  std::string Settle();

  GroupChecker& checker() { return checker_; }

 private:
  // Probability of each kind of fault in a step.
  struct Rates {
    double leave = 0;
    double crash = 0;
    double pause = 0;
    double stall = 0;
    double subscribe = 0;
    double disconnect = 0;
    double remove = 0;
    double topics = 0;
    double move = 0;
    double isolate = 0;
    double slow = 0;
    double table = 0;
    double compact = 0;
  };

  int64_t Draw(uint64_t end) {
    return static_cast<int64_t>(deps_.scheduler->Draw() % end);
  }
  void AddKafkaMembers(bool mixes);
  template <typename Member>
  void OnMember(Member& member);
  void OnCoordinator(BrokerNode& broker);
  void OnTable(BrokerNode& broker);
  void OnTopic(int64_t number);
  void OnCaller();
  void Isolate(const BrokerNode& broker);
  void Submit(active::AdminRequest request);
  // According to the metadata of a random broker. May return null.
  BrokerNode* FindCoordinator(const std::string& name);
  void Call(const std::string& name, group::Request request);
  bool IsStable(const std::string& name);

  const Deps deps_;
  Decisions& decisions_;

  GroupChecker checker_;
  Rates rates_;
  std::vector<std::unique_ptr<SimMember>> members_;
  std::vector<std::unique_ptr<SimKafkaMember>> kafka_members_;
  std::map<BrokerId, offsets::MemoryOffsetStore> backups_;
  // The groups whose offsets were read since all became stable.
  std::set<std::string> read_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_GROUP_WORKLOAD_H_
