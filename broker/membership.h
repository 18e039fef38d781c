// Membership: the membership of this broker in its cluster.
//
// It registers and sends heartbeats through the ControllerLink, follows the
// metadata, makes the partition table apply it, and updates the health status.
// BrokerProcess owns it and calls Start, HandOver and Stop; everything else
// runs on the membership loop.
//
// The broker asks to be unfenced only after its partitions have applied every
// change up to its own registration. Errors that a retry cannot resolve are
// reported to `on_refused` once. One of them is metadata of another first start
// of the cluster (metadata/image/data_origin.h), which no partition receives.
//
// It saves each image that the partitions receive, and sends the position of
// the newest one to the controllers. If these lack it, the broker keeps its
// state, reports that, and tries again until `quorum recover` has run.
#ifndef BARNABAS_BROKER_MEMBERSHIP_H_
#define BARNABAS_BROKER_MEMBERSHIP_H_

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "barnabas/v1/config.pb.h"
#include "broker/broker_core.h"
#include "broker/broker_threads.h"
#include "broker/cluster/admin_forwarder.h"
#include "broker/cluster/applied_metadata.h"
#include "broker/cluster/controller_choice.h"
#include "broker/cluster/controller_link.h"
#include "broker/cluster/metadata_follower.h"
#include "broker/cluster/outdated_controllers.h"
#include "broker/cluster/producer_id_block.h"
#include "broker/cluster/startup_image_gate.h"
#include "client/rpc/channel_pool.h"
#include "client/serving/health.h"
#include "storage/env/restore_check.h"
#include "storage/log/log_directory.h"

namespace barnabas::broker {

// Returns "host:port" of the controllers in the node file.
std::vector<std::string> ControllerEndpoints(
    const v1::BrokerNodeConfig& config);

class Membership final : public ControllerLinkEvents {
 public:
  struct Deps {
    BrokerThreads* threads = nullptr;
    // For calls to controllers. Both are used on the membership loop.
    rpc::ChannelPool* channels = nullptr;
    ControllerChoice* controllers = nullptr;
    BrokerCore* core = nullptr;
    log::LogDirectory* directory = nullptr;
    env::RestoreCheck* restore = nullptr;
    rpc::HealthRegistry* health = nullptr;
    // Services that are available when the broker serves requests.
    std::vector<std::string> services;
    std::function<void(const absl::Status&)> on_refused;
    uint64_t seed = 0;
    // Returns what is wrong with the certificates, or an empty text. May be
    // null.
    std::function<std::string()> certificate_fault = nullptr;
    // Called whenever the broker becomes ready, before it says so. May be null.
    std::function<void()> on_ready = nullptr;
  };

  Membership(const v1::BrokerNodeConfig& config, const Uuid& incarnation,
             Deps deps);

  ProducerIdBlock* producer_ids() { return ids_.get(); }
  AdminForwarder* forwarder() { return forwarder_.get(); }
  const OutdatedControllers* outdated() const { return &outdated_; }

  // `endpoints` are published in the metadata.
  void Start(std::vector<image::BrokerEndpoint> endpoints);
  // Hands the leadership of all partitions to other replicas, where there are
  // any, and returns when the controller permits the stop or after `patience`.
  // Returns immediately if brokers do not copy records to each other: the
  // partitions would become unavailable too early.
  void HandOver(absl::Duration patience);
  // Asks the controller for permission to stop, for up to `patience`, then
  // leaves the cluster. The objects returned by the accessors above must not be
  // used after this.
  void Stop(absl::Duration patience);

  // The epoch of the last registration.
  std::optional<BrokerEpoch> epoch() const;

  HeartbeatContent NextHeartbeat() override;
  void OnRegistered(BrokerEpoch epoch) override;
  void OnReply(const HeartbeatReply& reply) override;
  void OnDisconnected(const absl::Status& status) override;
  void OnSessionFailed(const absl::Status& status) override;
  void OnRefused(const absl::Status& status) override;

 private:
  static constexpr char kFencedError[] = "fenced by the controller";

  // State of a controlled stop.
  struct StopRequest {
    bool wanted = false;
    std::function<void()> allowed;
    // The next heartbeat is scheduled.
    bool asking = false;
  };

  void Follow();
  // Makes the partitions apply the latest released image.
  void ApplyNewestImage();
  // Reports the logs that a recovery without this broker has given up.
  void ReportForgottenLogs(const image::ClusterImage& image) const;
  // A restore ends when all replicas of this broker are in sync.
  void TrySettleRestore(const image::ClusterImage& image) const;
  // Makes `image` the newest one that this broker knows, unless it is older.
  void Remember(const image::ClusterImage& image);
  // Fails if the partitions must not apply `image` after the saved one.
  absl::Status CheckContinues(const image::ClusterImage& image) const;
  // Stores the first start id unless the data directory has it.
  absl::Status StoreFirstStartId(const image::ClusterImage& image);
  // `admitted`: the broker is not fenced in this version of the image.
  void Applied(LogIndex version, bool admitted);
  void UpdateReadiness();
  // Requests the stop and waits for the permission.
  bool AwaitPermission(absl::Duration patience);
  bool WantsFence() const;
  // Runs periodically, also while no controller answers.
  void WatchExchange();

  const v1::BrokerNodeConfig config_;
  const Uuid incarnation_;
  const Deps deps_;

  OutdatedControllers outdated_;
  std::unique_ptr<MetadataFollower> follower_;
  std::unique_ptr<AppliedMetadata> applied_;
  std::unique_ptr<ProducerIdBlock> ids_;
  std::unique_ptr<AdminForwarder> forwarder_;
  std::unique_ptr<ControllerLink> link_;
  // The cluster has refused this broker, so a stop needs no permission.
  std::atomic<bool> refused_ = false;

  // Accessed on the membership loop only.
  internal::v1::DataOrigin origin_;
  bool first_start_stored_ = false;
  // The partitions have received an image in this run.
  bool applying_ = false;
  size_t voters_ = 0;
  StartupImageGate catch_up_;
  LogIndex applied_version_{-1};
  StopRequest departure_;
  std::optional<BrokerEpoch> last_epoch_;
  // Whether the broker serves requests. Both the controller and the applied
  // image must permit it.
  struct ReadinessInputs {
    bool by_reply = false;
    bool by_image = false;
    // Why the broker does not serve; empty if it does.
    std::string error = kFencedError;
  };
  ReadinessInputs admission_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_MEMBERSHIP_H_
