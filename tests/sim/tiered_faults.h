// TieredFaults: wrong uploads, and compaction at the moment of a cut.
//
// A wrong leader uploads changed or uncommitted records, or has a wrong start,
// clock or metadata version. The objects are built here from the leader's log.
// A real follower and the real controllers must refuse them (O4).
#ifndef BARNABAS_TESTS_SIM_TIERED_FAULTS_H_
#define BARNABAS_TESTS_SIM_TIERED_FAULTS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "storage/remote/extension.h"
#include "tests/sim/decisions.h"
#include "tests/sim/tiered_checker.h"

namespace barnabas::sim {

class TieredFaults {
 public:
  // All arguments must outlive this object.
  TieredFaults(TieredChecker* checker, object::SimStore* store,
               Decisions* decisions)
      : checker_(*checker), store_(*store), decisions_(*decisions) {}

  // Call it after every task.
  void OnTask();
  void Step(bool has_wrong_leader);
  void Heal() { compacts_at_cuts_ = false; }

  // Returns true if a wrong leader has written the object.
  bool IsForged(const std::string& name) const {
    return forged_.contains(name);
  }

 private:
  enum class Wrong {
    kRecords,
    kTail,
    kStart,
    kClock,
    kOldVersion,
    kFutureVersion
  };

  // Closes the segment when a cut begins to hold the replica, and compacts
  // whenever more records become stable during the hold.
  void CompactIfHeld(BrokerNode& broker, const TopicPartition& key);
  void UploadWrongly(BrokerNode& leader, BrokerId witness,
                     const TopicPartition& key, Wrong wrong);
  // Builds the next objects from a copy of the log with changed timestamps.
  absl::StatusOr<remote::Extension> ExtendWithChangedRecords(
      const remote::Manifest& manifest,
      const remote::ExtensionPlan& plan) const;

  // Collaborators (not owned).
  TieredChecker& checker_;
  object::SimStore& store_;
  Decisions& decisions_;

  // State.
  bool compacts_at_cuts_ = false;
  // The replicas that a cut held after the previous task, and their last stable
  // offsets.
  std::map<std::pair<BrokerId, TopicPartition>, Offset> held_;
  std::set<std::string> forged_;
  // The references of the manifests that must never be committed.
  std::set<std::string> forbidden_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_TIERED_FAULTS_H_
