// RemoteAgent: all that a broker does with the object store.
//
// It checks that the cluster owns the store, finds the tiered replicas, and
// gives time and calls to the other classes of this folder. The unfenced broker
// with the lowest id claims an unused store. The keeper (store_users.h) also
// takes points and sweeps.
//
// The public methods are thread-safe. The loop, the workers and the store must
// stop before it is destroyed.
#ifndef BARNABAS_BROKER_REMOTE_REMOTE_AGENT_H_
#define BARNABAS_BROKER_REMOTE_REMOTE_AGENT_H_

#include <map>
#include <memory>
#include <string>

#include "broker/remote/cut_server.h"
#include "broker/remote/log_restore.h"
#include "broker/remote/point_keeper.h"
#include "broker/remote/point_proof.h"
#include "broker/remote/remote_admin.h"
#include "broker/remote/store_users.h"
#include "broker/remote/sweep.h"
#include "broker/remote/tiered_replica.h"
#include "broker/remote/topic_backups.h"
#include "broker/remote/work_schedule.h"

namespace barnabas::broker {

class RemoteAgent {
 public:
  static constexpr absl::Duration kTick = absl::Milliseconds(100);
  // The store counts as unusable while a check takes longer.
  static constexpr absl::Duration kCheckTimeout = absl::Seconds(30);

  explicit RemoteAgent(RemoteDeps deps);

  // The server of SUBJECT_REMOTE.
  void Serve(const std::string& body, const SubjectDone& done);
  void AddFindings(internal::v1::BrokerFaults* faults) {
    context_.AddFindings(faults);
  }
  RemoteAdmin* admin() { return &admin_; }

 private:
  void Tick();
  // Has TickReplicas called soon.
  void Wake();
  void TickReplicas();
  void ReadMetadata();
  // Returns null unless this broker has a replica with chunks.
  TieredReplica* Find(const TopicPartition& key);
  void Answer(const RemoteCall& call, const RemoteReply& reply);

  // Returns true on the one broker that may claim or give up a store.
  bool IsClaimant() const;
  void CheckStore();
  // Writes the claim again if the store is evidently that of this cluster.
  // Otherwise the check ends with `refusal`.
  void RenewClaim(const absl::Status& refusal);
  // Makes an unused store that of this cluster.
  void ClaimStore();
  // Lets a cluster without tiered topics replace a store that it cannot use.
  void TryGiveUpStore();
  void OnChecked(const absl::Status& status);
  void SetAccess(const absl::Status& status);

  RemoteContext context_;
  TieredReplica::Slots slots_{.on_free = [this] { Wake(); }};
  LogRestore restore_{&context_, [this] { Wake(); }};
  CutServer cuts_{&context_};
  StoreUsers users_{&context_};
  PointKeeper points_{&context_, &users_};
  PointProof proof_{
      &context_, [this](const auto& missing) { points_.OnMissing(missing); }};
  Sweep sweep_{&context_, &users_, &proof_};
  TopicBackups backups_{&context_};
  RemoteAdmin admin_{&context_, &backups_};

  env::Gauge* const upload_lag_;
  env::Gauge* const point_age_;
  env::Gauge* const missing_;
  env::Gauge* const verified_at_;
  env::Gauge* const verified_share_;
  env::Gauge* const usable_;
  env::Gauge* const cached_;

  // These are derived from `image_`.
  image::ClusterImage image_;
  bool has_tiered_topics_ = false;
  std::map<TopicId, config::Tiering> topics_;
  std::set<TopicPartition> hosted_;

  std::map<TopicPartition, std::shared_ptr<TieredReplica>> replicas_;
  // The replicas after this one get the next free upload first.
  TopicPartition last_uploader_;
  bool woken_ = false;
  WorkSchedule check_{context_.loop->clock()};
  // The recovery of the metadata whose history has the newest point.
  LogIndex compared_{-1};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_REMOTE_AGENT_H_
