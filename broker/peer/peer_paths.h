// PeerPaths: sends calls to other brokers, directly or on a detour.
//
// A fault of the network can separate two brokers that both stay unfenced. If a
// broker answers neither calls nor probes, its calls go through a third broker
// until a probe succeeds. If that fails too, `cluster health` reports the
// stall.
//
// PeerRouter calls it on its loop. Only AddFindings is thread-safe.
#ifndef BARNABAS_BROKER_PEER_PEER_PATHS_H_
#define BARNABAS_BROKER_PEER_PEER_PATHS_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "broker/partition/partition_table.h"
#include "broker/partition/transaction_calls.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

// The error for a body that cannot be parsed.
absl::Status MalformedPeerMessage();

// The connections to other brokers. Its methods and callbacks run on the loop.
class PeerNetwork {
 public:
  virtual ~PeerNetwork() = default;

  // `done` runs at most once, and never within this method.
  // BROKER_NOT_AVAILABLE if the connection breaks. `call.number()` is unique.
  virtual void Send(BrokerId broker, const std::string& endpoint,
                    transaction::Call call, TransactionDone done) = 0;
  // Nobody waits for this call any more.
  virtual void Forget(BrokerId broker, uint64_t number) = 0;
};

class PeerPaths {
 public:
  // A broker gets a probe after this silence, and again at this interval.
  static constexpr absl::Duration kProbeAfter = absl::Milliseconds(2500);
  static constexpr absl::Duration kDetourAfter = absl::Seconds(5);
  static constexpr absl::Duration kFindingAfter = absl::Seconds(20);
  // These bound the calls that this broker passes on for others.
  static constexpr int kPassedCallsMax = 100'000;
  static constexpr absl::Duration kPassedTimeout = absl::Minutes(5);

  struct Deps {
    BrokerId self;
    env::EventLoop* loop;
    const PartitionTable* partitions;
    // May be null if there are no other brokers.
    PeerNetwork* network;
  };

  explicit PeerPaths(const Deps& deps) : deps_(deps) {}

  // These work as in PeerNetwork, but `done` may get an error within Send.
  void Send(const image::ClusterImage& image, BrokerId broker,
            transaction::Call call, const TransactionDone& done);
  void Forget(BrokerId broker, uint64_t number);
  // The server of SUBJECT_DETOUR.
  void Serve(const std::string& body, const TransactionDone& done);
  // Probes the silent brokers. Returns true while there are any.
  bool Tick(const image::ClusterImage& image);
  void AddFindings(internal::v1::BrokerFaults* faults);

 private:
  // A broker that has not answered directly since it was called.
  struct Silence {
    absl::Duration since;
    // The time of the first call after its last answer on a detour.
    absl::Duration stalled_since = since;
    absl::Duration probed_at = since;
    uint64_t probe = 0;
    // The last detour that has failed went through this broker.
    BrokerId failed = kNoBroker;
    bool logged = false;
  };

  absl::Duration Now() const { return deps_.loop->clock().Monotonic(); }
  bool NeedsDetour(BrokerId broker) const;
  // Returns the first usable broker after `failed`, or kNoBroker.
  BrokerId ChooseDetour(const image::ClusterImage& image,
                        BrokerId failed) const;
  void SendDirectly(const image::ClusterImage& image, BrokerId broker,
                    transaction::Call call, const TransactionDone& done);
  // Returns the broker to which the call was sent.
  BrokerId EndDetour(BrokerId broker, uint64_t number, bool answered);
  void EndSilence(BrokerId broker);

  const Deps deps_;

  std::map<BrokerId, Silence> silent_;
  // The third broker of each call on a detour, by the number of the call.
  std::map<uint64_t, BrokerId> detours_;
  int passed_calls_ = 0;
  // It counts down, so that probes have other numbers than all calls.
  uint64_t probe_number_ = UINT64_MAX;

  absl::Mutex mutex_;
  std::vector<BrokerId> stalled_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PEER_PEER_PATHS_H_
