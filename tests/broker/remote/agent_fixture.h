// AgentFixture: two brokers of a CopyingCluster, each with a RemoteAgent.
//
// The topic is tiered, and each batch fills a chunk. The fixture commits the
// agents' proposals in place of the controllers. Tests set lasting faults for
// each broker, and observe the store, the metadata and the findings.
#ifndef BARNABAS_TESTS_BROKER_REMOTE_AGENT_FIXTURE_H_
#define BARNABAS_TESTS_BROKER_REMOTE_AGENT_FIXTURE_H_

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "broker/remote/remote_context.h"
#include "storage/env/corrected_clock.h"
#include "tests/broker/replication/copying_cluster.h"
#include "tests/storage/object/sim_store.h"

namespace barnabas::broker {

class AgentFixture : public testing::Test {
 protected:
  struct Faults {
    // These two apply to all calls to the store.
    bool away = false;
    bool hangs = false;
    // The next five apply to the objects whose names begin with `prefix`.
    std::string prefix;
    bool refuses_reads = false;
    bool refuses_deletions = false;
    bool damages_writes = false;
    bool loses_write_answers = false;
    // A write fails, and takes effect five seconds later.
    bool writes_late = false;
    // With the value N, every Nth write of a bundle fails.
    int refuses_each_nth_bundle = 0;
    // The controllers do not answer the broker's proposals of manifests.
    bool delays_commits = false;
    // It is called instead of pausing the transactions, so the call times out.
    std::function<void()> on_pause;
    // The broker ignores the newer fields of the calls that it receives.
    bool is_old = false;
    // It is called when the broker receives a call for a partition.
    std::function<void()> on_call;
    // It may change each answer of the broker.
    std::function<void(const RemoteCall&, absl::StatusOr<RemoteAnswer>&)>
        on_answer;
  };

  AgentFixture();
  ~AgentFixture() override;

  void RunSeconds(int seconds) { cluster_.RunFor(absl::Seconds(seconds)); }
  // Produces five records on the leader, and then lets time pass.
  void ProduceAndRun(int seconds);
  void Evict() {
    cluster_.SetTopic("local.retention.ms", "1000");
    RunSeconds(10);
  }
  void TurnTieringOff() {
    cluster_.SetTopic("remote.log.delete.on.disable", "true");
    cluster_.SetTopic("remote.storage.enable", "false");
    RunSeconds(30);
  }
  void SetReplicas(const std::vector<int32_t>& replicas,
                   const std::vector<int32_t>& adding = {});
  // Sets the share of the disk that the agent sees in use.
  void SetDiskUse(int32_t broker, int percent);
  // Count the objects with `prefix` that exist, or that were ever sent.
  int64_t Stored(const std::string& prefix) const;
  int64_t Sent(const std::string& prefix) const;
  int64_t RemoteEnd() const {
    return cluster_.image().RemoteOf(cluster_.key()).end();
  }
  std::string FindingsOf(int32_t broker);
  std::map<std::string, std::string>& objects() { return store_.objects; }

  CopyingCluster cluster_{
      1,
      2,
      {{"remote.storage.enable", "true"}, {"min.insync.replicas", "1"}},
      image::kRemoteLevel};
  // The prefix of the chunks and manifests. An upload has one of each.
  const std::string uploads_ = cluster_.key().topic.ToString();
  // The clock of both agents.
  env::CorrectedClock clock_{cluster_.scheduler()->clock()};
  std::map<int32_t, Faults> faults_;

 private:
  class Node;

  const std::shared_ptr<support::SimEventLoop> loop_ =
      std::make_shared<support::SimEventLoop>(cluster_.scheduler());
  support::SimWorkerPool workers_{cluster_.scheduler()};
  object::SimStore store_{loop_.get(), 1};
  std::vector<std::string> sent_;
  uint64_t tickets_ = 0;
  std::map<int32_t, std::unique_ptr<Node>> nodes_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_TESTS_BROKER_REMOTE_AGENT_FIXTURE_H_
