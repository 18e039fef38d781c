#include "broker/membership.h"

#include <glog/logging.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "metadata/config/address.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/data_origin.h"
#include "metadata/image/features.h"
#include "metadata/image/history.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"
#include "proto/types/ids.h"
#include "proto/types/version.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/metadata_file.h"

namespace barnabas::broker {
namespace {

// Less than the 5 s that producers wait, so that they learn the cause.
constexpr absl::Duration kProducerIdTimeout = absl::Seconds(4);
// Interval of heartbeats while the broker waits for the permission to stop.
constexpr absl::Duration kDepartureInterval = absl::Milliseconds(20);

bool IsAssigned(const image::ClusterImage& image, const TopicPartition& key,
                BrokerId broker) {
  const image::PartitionState* const state = image.FindPartition(key);
  return state != nullptr &&
         std::count(state->replicas.begin(), state->replicas.end(), broker) > 0;
}

}  // namespace

std::vector<std::string> ControllerEndpoints(
    const v1::BrokerNodeConfig& config) {
  std::vector<std::string> endpoints;
  for (const std::string& entry : config.cluster().controllers()) {
    const auto address = config::ParseControllerAddress(entry);
    if (address.has_value()) {
      endpoints.push_back(address->address.ToString());
    }
  }
  return endpoints;
}

Membership::Membership(const v1::BrokerNodeConfig& config,
                       const Uuid& incarnation, Deps deps)
    : config_(config), incarnation_(incarnation), deps_(std::move(deps)) {
  const log::LogDirectory& directory = *deps_.directory;
  first_start_stored_ = !directory.first_start_id().IsNil();
  if (first_start_stored_) {
    origin_.set_first_start_id(directory.first_start_id().ToString());
  }
  origin_.set_directory_id(directory.identity().directory_id.ToString());
  origin_.set_has_partitions(!directory.Present().empty());
  Remember(deps_.core->saved().image());
  const std::shared_ptr<env::EventLoop> loop = deps_.threads->membership();
  follower_ = MetadataFollower::Make(
      {.cluster_id = deps_.directory->identity().cluster_id,
       .node = NodeId(config_.node().id()),
       .seed = deps_.seed,
       .on_refused = [this](const absl::Status& why) { OnRefused(why); }},
      {.loop = loop,
       .channels = deps_.channels,
       .controllers = deps_.controllers,
       .origin = &origin_});
  applied_ = std::make_unique<AppliedMetadata>(
      follower_.get(), &deps_.core->table(), loop.get());
  ids_ = ProducerIdBlock::Make({.broker = BrokerId(config_.node().id()),
                                .timeout = kProducerIdTimeout,
                                .seed = deps_.seed + 1,
                                .epoch = [this] { return epoch(); }},
                               {.loop = loop,
                                .channels = deps_.channels,
                                .controllers = deps_.controllers,
                                .origin = &origin_});
  forwarder_ = std::make_unique<AdminForwarder>(
      AdminForwarder::Deps{.loop = loop,
                           .channels = deps_.channels,
                           .controllers = deps_.controllers,
                           .follower = applied_.get(),
                           .outdated = &outdated_});
}

void Membership::Start(std::vector<image::BrokerEndpoint> endpoints) {
  link_ = ControllerLink::Make(
      {.cluster_id = deps_.directory->identity().cluster_id,
       .broker = BrokerId(config_.node().id()),
       .incarnation = incarnation_,
       .directory = deps_.directory->identity().directory_id,
       .rack = config_.node().rack(),
       .endpoints = std::move(endpoints),
       .version = kVersion,
       .previous_epoch = deps_.directory->clean_stop_epoch(),
       .seed = deps_.seed + 2},
      {.loop = deps_.threads->membership(),
       .channels = deps_.channels,
       .controllers = deps_.controllers,
       .events = this,
       .origin = &origin_});
  deps_.threads->RunOnMembership([this] {
    Follow();
    follower_->Start();
    link_->Start();
    WatchExchange();
  });
}

void Membership::Follow() {
  follower_->Subscribe([this](const image::ImageChanges& changes,
                              const image::ClusterImage& image) {
    // A controller of an earlier version does not check this.
    const absl::Status same = image::CheckFirstStartId(image, origin_);
    if (!same.ok()) return OnRefused(same);
    if (!image.first_start_id().IsNil()) {
      origin_.set_first_start_id(image.first_start_id().ToString());
    }
    Remember(image);
    deps_.core->metadata().Followed(image, changes);
    catch_up_.OnImage(image);
    ApplyNewestImage();
  });
}

void Membership::Remember(const image::ClusterImage& image) {
  const int64_t known =
      origin_.has_position() ? origin_.position().version() : 0;
  if (image.version().value() < known) return;
  *origin_.mutable_position() = image::PositionOf(image);
  std::vector<std::string> voters;
  for (const image::VoterState& voter : image.voters()) {
    voters.push_back(JoinHostPort(voter.host, voter.port));
  }
  voters_ = voters.size();
  deps_.controllers->SetVoters(voters);
}

absl::Status Membership::CheckContinues(
    const image::ClusterImage& image) const {
  const image::ClusterImage saved = deps_.core->saved().image();
  const bool recovered = image::RecoveredAt(image) > image::RecoveredAt(saved);
  if (saved.version() < LogIndex(0) || (applying_ && !recovered)) {
    return absl::OkStatus();
  }
  const internal::v1::MetadataHistory history = image::HistoryOf(image);
  if (image::Includes(history, image::PositionOf(saved))) {
    return absl::OkStatus();
  }
  if (!recovered) {
    // Controllers of this version refuse the broker before it gets here.
    return MakeError(
        ErrorCode::kVersionMismatch,
        "the controllers lack metadata that this broker has saved; no "
        "partition was changed",
        "start the controllers with this version, then this broker, and run "
        "barnabas quorum recover");
  }
  // Both histories have used the same leader epochs, so replicas cannot find
  // out where their logs differ.
  if (image::ForkedBeforeRecovery(image::HistoryOf(saved), history)) {
    return MakeError(
        ErrorCode::kVersionMismatch,
        "the quorum was recovered from another history of the metadata than "
        "this broker has followed, so its logs may have other records than "
        "their replicas; no partition was changed",
        absl::StrCat(
            "move its data directory away, and start it with an empty one; if "
            "it has the only copy of records, delete the file ",
            log::kMetadataFileName,
            " instead, and check with barnabas partition verify --all"));
  }
  // A starting broker moves unknown logs aside (C6), but a running one would
  // delete them.
  if (!applying_) return absl::OkStatus();
  const BrokerId self(config_.node().id());
  for (const TopicPartition& key : saved.PartitionsOn(self)) {
    if (IsAssigned(image, key, self)) continue;
    return MakeError(
        ErrorCode::kVersionMismatch,
        absl::StrCat("the quorum was recovered from metadata in which this "
                     "broker lacks partition ",
                     key.partition.value(), " of ",
                     saved.FindTopic(key.topic)->name,
                     "; no partition was changed"),
        "start this broker again; it moves such logs to set-aside");
  }
  return absl::OkStatus();
}

absl::Status Membership::StoreFirstStartId(const image::ClusterImage& image) {
  if (first_start_stored_ || image.first_start_id().IsNil()) {
    return absl::OkStatus();
  }
  const absl::Status stored =
      deps_.directory->StoreFirstStartId(image.first_start_id());
  first_start_stored_ = stored.ok();
  if (stored.ok() || !log::IsTemporary(stored)) return stored;
  // A broker with a full disk must start, so that records can be deleted.
  LOG(WARNING) << "The first start id cannot be stored until the next change "
                  "of the metadata: "
               << stored.message();
  return absl::OkStatus();
}

void Membership::ReportForgottenLogs(const image::ClusterImage& image) const {
  const image::ClusterImage saved = deps_.core->saved().image();
  if (image::RecoveredAt(image) <= image::RecoveredAt(saved) ||
      image::Includes(image::HistoryOf(image), image::PositionOf(saved)))
    return;
  const BrokerId self(config_.node().id());
  std::set<std::string> topics;
  for (const TopicPartition& key : saved.PartitionsOn(self)) {
    if (!IsAssigned(image, key, self))
      topics.insert(saved.FindTopic(key.topic)->name);
  }
  for (const std::string& topic : topics) {
    deps_.core->table().losses().Add(
        {.subject = "topic " + topic,
         .message =
             absl::StrCat("broker ", self.value(),
                          " has logs of it that the recovered metadata lacks"),
         .hint = "produce the records again from the folder set-aside of that "
                 "broker"});
  }
}

void Membership::TrySettleRestore(const image::ClusterImage& image) const {
  if (!deps_.restore->restored()) return;
  const BrokerId self(config_.node().id());
  for (const TopicPartition& key : image.PartitionsOn(self)) {
    const image::PartitionState& state = *image.FindPartition(key);
    if (!state.HasLeader() ||
        std::count(state.isr.begin(), state.isr.end(), self) == 0)
      return;
  }
  // If the workers are busy, the next image tries again.
  static_cast<void>(deps_.threads->workers()->Run(
      [restore = deps_.restore] { restore->Settle(); }));
}

void Membership::ApplyNewestImage() {
  const std::optional<image::ClusterImage> image = catch_up_.Take();
  if (!image.has_value() || refused_) return;
  absl::Status usable = CheckContinues(*image);
  if (usable.ok()) usable = StoreFirstStartId(*image);
  if (!usable.ok()) return OnRefused(usable);
  applying_ = true;
  ReportForgottenLogs(*image);
  TrySettleRestore(*image);
  if (!origin_.has_partitions()) {
    origin_.set_has_partitions(
        !image->PartitionsOn(BrokerId(config_.node().id())).empty());
  }
  const LogIndex version = image->version();
  const image::BrokerState* const self =
      image->FindBroker(BrokerId(config_.node().id()));
  const bool admitted = self != nullptr && !self->fenced;
  deps_.core->Apply(*image, [this, version, admitted] {
    deps_.threads->membership()->PostAlways(
        [this, version, admitted] { Applied(version, admitted); });
  });
}

void Membership::Applied(LogIndex version, bool admitted) {
  if (version >= applied_version_) admission_.by_image = admitted;
  UpdateReadiness();
  const bool wanted_fence = WantsFence();
  applied_version_ = std::max(applied_version_, version);
  if (link_ == nullptr) return;
  if (wanted_fence != WantsFence() || deps_.core->heartbeats().HasNews()) {
    link_->HeartbeatNow();
  }
}

bool Membership::WantsFence() const {
  const std::optional<BrokerEpoch> registered = epoch();
  // The registration is an entry of the metadata log, so a broker that has
  // applied it has applied everything before it.
  return !registered.has_value() ||
         applied_version_.value() < registered->value();
}

void Membership::WatchExchange() {
  if (link_ == nullptr) return;
  UpdateReadiness();
  if (deps_.core->heartbeats().HasNews()) link_->HeartbeatNow();
  deps_.threads->membership()->After(HeartbeatExchange::kInterval,
                                     [this] { WatchExchange(); });
}

HeartbeatContent Membership::NextHeartbeat() {
  HeartbeatContent content;
  content.applied = applied_version_;
  content.want_fence = WantsFence();
  content.want_stop = departure_.wanted;
  const absl::StatusOr<env::FileSystem::Space> space = deps_.directory->Space();
  if (space.ok()) {
    content.disk_free_bytes = space->free_bytes;
    content.disk_used_bytes = space->total_bytes - space->free_bytes;
  }
  deps_.core->heartbeats().Fill(content.frame);
  for (internal::v1::LogReport& report : *content.frame.mutable_logs()) {
    report.set_restored(deps_.restore->restored() &&
                        report.history() !=
                            internal::v1::LogReport::HISTORY_OPEN);
  }
  if (deps_.certificate_fault != nullptr) {
    content.frame.mutable_faults()->set_certificate(deps_.certificate_fault());
  }
  content.unreachable = deps_.core->leaders().Unreachable();
  return content;
}

void Membership::OnRegistered(BrokerEpoch epoch) {
  LOG(INFO) << "Registered with epoch " << epoch << "; metadata is applied up "
            << "to version " << applied_version_;
  LOG_IF(INFO, !outdated_.status().ok())
      << "The controllers have current metadata again";
  outdated_.OnRegistered();
  deps_.core->OnRegistered(epoch);
  catch_up_.OnRegistered(epoch);
  ApplyNewestImage();
}

void Membership::OnReply(const HeartbeatReply& reply) {
  if (reply.may_stop && departure_.allowed) {
    std::exchange(departure_.allowed, nullptr)();
  }
  deps_.core->heartbeats().OnReply(reply.frame);
  admission_.by_reply = !reply.fenced;
  UpdateReadiness();
  // The next reply may contain further partitions to hand over, or the
  // permission to stop. Neither should wait for a whole interval.
  if (departure_.allowed == nullptr || departure_.asking) return;
  departure_.asking = true;
  deps_.threads->membership()->After(kDepartureInterval, [this] {
    departure_.asking = false;
    if (link_ != nullptr) link_->HeartbeatNow();
  });
}

// The response to a heartbeat may arrive before the entry that it refers to.
// The broker must lead the partitions that it gets with this entry before it
// reports that it is ready.
void Membership::UpdateReadiness() {
  const bool admitted = admission_.by_reply && admission_.by_image;
  std::string error =
      admitted ? deps_.core->heartbeats().ReadinessError() : kFencedError;
  // Empty controllers elect nobody, so a broker that was ready continues as it
  // does while the controllers are down.
  const absl::Status outdated = outdated_.status();
  if (!outdated.ok() &&
      (!error.empty() || CodeOf(outdated) != ErrorCode::kNotFormatted)) {
    error = absl::StrCat(outdated.message(), "; ", HintOf(outdated));
  }
  if (error == admission_.error) return;
  admission_.error = error;
  const bool serving = error.empty();
  LOG_IF(INFO, serving) << "The controller has unfenced this broker";
  LOG_IF(INFO, error == kFencedError)
      << "The controller has fenced this broker";
  LOG_IF(WARNING, admitted && !serving)
      << "This broker is not ready: " << error;
  if (serving && deps_.on_ready != nullptr) deps_.on_ready();
  for (const std::string& service : deps_.services) {
    deps_.health->SetService(service, serving);
  }
  deps_.health->SetReady(serving, error);
  if (serving) deps_.health->SetStarted();
}

void Membership::OnDisconnected(const absl::Status& status) {
  // The broker continues to serve its partitions with the last image.
  LOG(WARNING) << "The session with the controller broke: " << status.message();
}

void Membership::OnSessionFailed(const absl::Status& status) {
  if (!outdated_.OnSessionFailed(status, voters_)) return;
  const absl::Status why = outdated_.status();
  LOG(ERROR) << "This broker keeps its metadata and its partitions unchanged: "
             << why.message() << "; " << HintOf(why);
  UpdateReadiness();
}

void Membership::OnRefused(const absl::Status& status) {
  if (!refused_.exchange(true)) deps_.on_refused(status);
}

std::optional<BrokerEpoch> Membership::epoch() const {
  return link_ == nullptr ? last_epoch_ : link_->epoch();
}

bool Membership::AwaitPermission(absl::Duration patience) {
  auto let_go = std::make_shared<absl::Notification>();
  deps_.threads->RunOnMembership([this, let_go] {
    departure_.wanted = true;
    departure_.allowed = [let_go] { let_go->Notify(); };
    link_->HeartbeatNow();
  });
  return let_go->WaitForNotificationWithTimeout(patience);
}

void Membership::HandOver(absl::Duration patience) {
  if (link_ == nullptr || refused_ || !epoch().has_value() ||
      !image::Replicates(deps_.core->table().image())) {
    return;
  }
  const absl::Duration begin = deps_.threads->control()->clock().Monotonic();
  const bool permitted = AwaitPermission(patience);
  const absl::Duration took =
      deps_.threads->control()->clock().Monotonic() - begin;
  LOG_IF(INFO, permitted) << "Other brokers lead the partitions of this one; "
                          << "handing over took " << took;
  LOG_IF(WARNING, !permitted)
      << "This broker still leads partitions after " << took
      << " and stops anyway. They are unavailable until another in-sync "
         "replica leads them";
}

void Membership::Stop(absl::Duration patience) {
  if (link_ != nullptr && !refused_ && epoch().has_value() &&
      patience > absl::Seconds(0) && !AwaitPermission(patience)) {
    LOG(WARNING) << "The controller did not permit this broker to stop within "
                 << patience << "; stopping anyway";
  }
  deps_.threads->RunOnMembership([this] {
    departure_.allowed = nullptr;
    last_epoch_ = epoch();
    if (link_ != nullptr) link_->Stop();
    ids_->Stop();
    follower_->Stop();
    link_.reset();
    forwarder_.reset();
    ids_.reset();
    follower_.reset();
  });
}

}  // namespace barnabas::broker
