// The phase of a mixed run in which one fault lasts, for up to some minutes.
//
// No other fault occurs meanwhile, so it is known which work can continue. The
// phase has its own topics, queues and transactional id, and checks:
//
//   L1  Uncommitted objects, the disks and the memory stay bounded.
//   L2  A follower whose link carries bytes makes progress.
//   L3  A queue delivers a readable record unless its own limits forbid that.
//   L4  Writes, transactions, uploads and points continue if they do not need
//       the failed part.
//   H1  Health reports the work that does not continue.
//
// The checkers of all other invariants keep running.
#ifndef BARNABAS_TESTS_SIM_LASTING_PHASE_H_
#define BARNABAS_TESTS_SIM_LASTING_PHASE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/v1/config_admin.pb.h"
#include "tests/sim/cluster_mix.h"
#include "tests/sim/health_checker.h"
#include "tests/sim/probe_client.h"
#include "tests/sim/sim_transactional_producer.h"
#include "tests/sim/tiered_workload.h"

namespace barnabas::sim {

class LastingPhase {
 public:
  // All must outlive the phase, except for the brokers, which must end first.
  struct Deps {
    ClusterMix mix;
    ReplicationFaults::Deps cluster;
    support::SimScheduler* scheduler = nullptr;
    env::EventLoop* loop = nullptr;
    ControllerChecker* violations = nullptr;
    HealthChecker* health = nullptr;
    // Null without tiering.
    TieredWorkload* tiered = nullptr;
    NamedCounts* counts = nullptr;
    SimWait wait;
    // It has three replicas and needs two, so it survives each fault.
    SimPartition steady;
    // It needs both of its two replicas.
    SimPartition strict;
    // It is like `steady`, and the queues read it. Only set with queues.
    SimPartition tasks;
    int64_t unfinished_max = 0;
  };

  explicit LastingPhase(Deps deps);

  // The settings of the queues. Submit them before Run.
  static v1::AlterConfigRequest Settings();
  // Begins the fault in a cluster that has recovered, and ends it again.
  void Run();

 private:
  struct Usage {
    // The disk of each broker.
    std::vector<int64_t> disk_bytes;
    int64_t heap_bytes = 0;
    int64_t metadata_version = 0;
  };
  using Attempt = absl::FunctionRef<absl::Status()>;

  int64_t Draw(int64_t end) const {
    return static_cast<int64_t>(deps_.scheduler->Draw() % end);
  }
  absl::Duration Now() const { return deps_.cluster.links->Now(); }
  const image::ClusterImage& image() const {
    return deps_.cluster.checker->image();
  }
  bool IsBroken() const { return !deps_.violations->broken().empty(); }
  void Break(const std::string& what);
  // Like Deps::wait, but it calls Look every second.
  bool Wait(const std::function<bool()>& done, absl::Duration limit);
  void Look();
  void Pass(absl::Duration time);
  // Repeats `attempt` until it succeeds or the time for progress is over.
  absl::Status Repeat(Attempt attempt);
  // Like Repeat, but a failure is the violation `what`.
  void Demand(const std::string& what, Attempt attempt);

  void BeginFault();
  void EndFault();
  bool ReachesStore(BrokerId broker) const;
  // Whether the fault may stop the writes of a partition.
  bool MayStall(const TopicPartition& key) const;

  // Tries each kind of work once.
  void CheckWork();
  void CheckWrite(const SimPartition& partition);
  void CheckSlowFollower();
  void CheckTransaction();
  void CheckUpload(const SimPartition& partition);
  // Tells the health checker whether the upload waits or advances.
  void WatchUpload(const TopicPartition& key);
  void CheckPoint();

  // Delivers a first record, and waits for its eviction.
  void PrepareQueues();
  // Makes that record ready again, with a release or with Requeue.
  void ReviveFirstRecord();
  void CheckQueue();
  // Fails while a readable record of `owed_` has not been delivered.
  absl::Status ReceiveOwed();
  bool IsEvicted(Offset offset) const;
  bool IsReadable(Offset offset) const;

  void CheckUncommittedObjects();
  Usage MeasureUsage() const;
  void CheckGrowth(const Usage& before, int64_t rounds);

  const Deps deps_;
  const ProbeClient::Queue probed_;
  // An ordered queue whose backlog waits behind one held record.
  const ProbeClient::Queue blocked_;
  const bool uses_sessions_;
  ProbeClient client_;

  // It is kNone before and after the fault.
  LastingFault fault_ = LastingFault::kNone;
  // The broker with the fault, and the other end of a cut link.
  BrokerNode* victim_ = nullptr;
  BrokerNode* peer_ = nullptr;
  absl::Duration look_at_;
  std::set<std::string> objects_before_;
  std::map<TopicPartition, Offset> remote_ends_;

  // The first record, if it is still leased.
  ProbeClient::Tokens held_;
  // The records that `probed_` must still deliver.
  std::set<Offset> owed_;

  const std::vector<SimPartition> transactional_;
  TransactionChecker transactions_;
  SimTransactionalProducer::Shared shared_;
  SimTransactionalProducer::Id id_{"probe-writer"};
  // Requests may arrive after their producer has ended.
  std::vector<std::shared_ptr<SimTransactionalProducer>> producers_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_LASTING_PHASE_H_
