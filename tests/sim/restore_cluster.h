// RestoreCluster: empty simulated nodes that are restored from a point.
//
// It takes the steps of `cluster restore` with the product's functions: it
// verifies the point, claims the store, plans the image and installs it on the
// controllers. The real brokers then complete their logs. The seed chooses the
// number of nodes, a read-only restore, faults of the store, and the crash of a
// broker. The cluster has its own simulated time and its own store.
#ifndef BARNABAS_TESTS_SIM_RESTORE_CLUSTER_H_
#define BARNABAS_TESTS_SIM_RESTORE_CLUSTER_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "broker/archive/archive.h"
#include "broker/archive/restore_plan.h"
#include "tests/sim/broker_node.h"
#include "tests/storage/object/sim_store.h"

namespace barnabas::sim {

class RestoreCluster {
 public:
  struct Backup {
    std::map<std::string, std::string> objects;
    // The name of the point to restore.
    std::string point;
    // The time at which the former cluster has ended.
    absl::Time time;
  };

  RestoreCluster(const Backup& backup, uint64_t seed);
  ~RestoreCluster();

  // Starts the controllers with the metadata of the point.
  void Install();
  // Starts the brokers, and runs until all replicas are complete and all
  // transactions have ended.
  void StartBrokers();
  // Repeats the request until the controllers accept it.
  void Alter(const v1::AlterMirrorRequest& request);
  // Ends a broker and starts it again, while the store has faults.
  void CrashBroker();
  void SetStoreFaults(int percent) { store_.fault_percent = percent; }
  int32_t Draw(int32_t end) {
    return static_cast<int32_t>(scheduler_.Draw() % end);
  }
  void RunFor(absl::Duration time);
  // Runs until `missing` returns an empty text. Its text becomes the violation
  // if that takes too long.
  void Await(absl::FunctionRef<std::string()> missing);

  void Break(const std::string& what) { violations_.Break(what); }
  // The first violation, or an empty string.
  const std::string& broken() const { return violations_.broken(); }
  // The choices of the seed, for the report of a violation.
  const std::string& story() const { return story_; }
  const std::vector<std::unique_ptr<BrokerNode>>& brokers() const {
    return brokers_;
  }
  const image::ClusterImage& image() const { return image_; }
  // The result names no point after a read-only restore.
  Backup NewestBackup();

 private:
  // Calls a method of the archive, and runs until it has a result.
  template <typename Result, typename Method, typename Argument>
  Result Call(Method method, const Argument& argument);
  void MakeControllers(const Uuid& cluster);
  void MakeBrokers(const Uuid& cluster);
  absl::Status InstallImage();
  // Raises offsets.retention.ms, which is a few seconds in runs with groups.
  void KeepOffsets();
  // These return what the restore has not done yet, or an empty string.
  std::string FindUnfinished();
  std::string FindUnfinished(BrokerNode& broker, const TopicPartition& key);

  support::SimScheduler scheduler_;
  const std::shared_ptr<support::SimEventLoop> loop_ =
      std::make_shared<support::SimEventLoop>(&scheduler_);
  object::SimStore store_{loop_.get(), scheduler_.Draw()};
  archive::Archive archive_{&store_, loop_};
  ControllerChecker violations_;
  SimNetwork quorum_{&scheduler_};
  SimLinks links_{&scheduler_};
  SimFollowStreams streams_{&links_, &violations_};

  archive::RestoreInputs inputs_;
  // The newest committed metadata.
  image::ClusterImage image_;
  std::string story_;
  std::vector<std::unique_ptr<ControllerNode>> controllers_;
  std::vector<std::unique_ptr<BrokerNode>> brokers_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_RESTORE_CLUSTER_H_
