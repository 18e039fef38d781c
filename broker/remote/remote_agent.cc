#include "broker/remote/remote_agent.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/remote/chunk_uploader.h"
#include "metadata/config/effective.h"
#include "metadata/image/history.h"
#include "metadata/image/image_diff.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

RemoteAgent::RemoteAgent(RemoteDeps deps)
    : context_(std::move(deps)),
      upload_lag_(context_.registry->AddGauge(
          "barnabas_remote_upload_lag_seconds",
          "Longest time for which a led partition has had a chunk to upload.")),
      point_age_(context_.registry->AddGauge(
          "barnabas_remote_point_age_seconds",
          "Age of the newest state that can be restored. It is 0 except on the "
          "broker that takes the restore points.")),
      missing_(context_.registry->AddGauge(
          "barnabas_remote_missing_objects",
          "Objects of the newest restore point "
          "that the last verification found missing or damaged.")),
      verified_at_(context_.registry->AddGauge(
          "barnabas_remote_verified_timestamp_seconds",
          "Time since 1970 of the last automatic verification of the backup "
          "that found no damage, or 0.")),
      verified_share_(context_.registry->AddGauge(
          "barnabas_remote_verified_ratio",
          "Share of the backup's bytes that this verification has read.")),
      usable_(context_.registry->AddGauge(
          "barnabas_remote_usable",
          "0 if topics are tiered, and the object store is away or belongs to "
          "another cluster.")),
      cached_(context_.registry->AddGauge(
          "barnabas_remote_cache_bytes",
          "Memory of the downloads from the object store.")) {
  context_.loop->PostAlways([this] { Tick(); });
}

void RemoteAgent::ReadMetadata() {
  const image::ClusterImage image = context_.image();
  if (image.version() == image_.version()) return;
  const bool same = image::ChangesBetween(image_, image).Empty();
  image_ = image;
  // Most entries are manifests and points.
  if (same) return;
  context_.archive().cache().SetBytesMax(
      config::BrokerConfigOf(image, context_.self).remote_cache_bytes());
  context_.ChargeUpload(0);
  topics_.clear();
  hosted_.clear();
  image.ForEachTopic([&](const image::TopicState& each) {
    if (config::IsTiered(image, each))
      topics_[each.id] = config::TieringOf(image, each);
  });
  has_tiered_topics_ = !topics_.empty();
  for (const TopicPartition& key : image.PartitionsOn(context_.self)) {
    const image::RemotePartition& remote = image.RemoteOf(key);
    // The local retention still applies while tiering ends.
    if (!topics_.contains(key.topic) && remote.version() > 0)
      topics_[key.topic] =
          config::TieringOf(image, *image.FindTopic(key.topic));
    if (topics_.contains(key.topic) &&
        (topics_.at(key.topic).enabled || remote.version() > 0))
      hosted_.insert(key);
  }
  std::erase_if(replicas_, [&](const auto& each) {
    if (!hosted_.contains(each.first)) each.second->Stop();
    return !hosted_.contains(each.first);
  });
}

TieredReplica* RemoteAgent::Find(const TopicPartition& key) {
  if (!hosted_.contains(key)) return nullptr;
  const config::Tiering& tiering = topics_.at(key.topic);
  const bool has_chunks = (tiering.enabled && !tiering.compacts) ||
                          !image_.RemoteOf(key).manifest().empty();
  const std::shared_ptr<Partition> partition =
      has_chunks ? context_.table->Find(key) : nullptr;
  if (const auto known = replicas_.find(key); known != replicas_.end()) {
    if (known->second->partition() == partition) return known->second.get();
    known->second->Stop();
    replicas_.erase(known);
  }
  if (partition == nullptr) return nullptr;
  return (replicas_[key] =
              std::make_shared<TieredReplica>(&context_, &slots_, partition))
      .get();
}

void RemoteAgent::Wake() {
  if (std::exchange(woken_, true)) return;
  // The pass over many replicas must not occupy the loop.
  context_.loop->After(absl::Microseconds(10) * hosted_.size(), [this] {
    woken_ = false;
    TickReplicas();
  });
}

void RemoteAgent::TickReplicas() {
  ReadMetadata();
  std::vector<std::shared_ptr<Partition>> incomplete;
  absl::Duration lag;
  auto key = hosted_.upper_bound(last_uploader_);
  for (size_t i = 0; i < hosted_.size(); ++i, ++key) {
    if (key == hosted_.end()) key = hosted_.begin();
    std::shared_ptr<Partition> partition = context_.table->Find(*key);
    if (partition != nullptr && partition->IsIncomplete())
      incomplete.push_back(std::move(partition));
    TieredReplica* const replica = Find(*key);
    if (replica == nullptr) continue;
    const int uploads = slots_.uploads.used();
    replica->Tick(image_, topics_.at(key->topic), cuts_.NeededOf(*key));
    if (slots_.uploads.used() > uploads) last_uploader_ = *key;
    lag = std::max(lag, replica->uploader().Lag());
  }
  restore_.Tick(incomplete);
  upload_lag_->Set(absl::ToDoubleSeconds(lag));
}

bool RemoteAgent::IsClaimant() const {
  const std::vector<BrokerId> brokers = UnfencedBrokers(image_);
  return !brokers.empty() && brokers.front() == context_.self &&
         !image_.remote_store().read_only();
}

void RemoteAgent::Tick() {
  TickReplicas();
  if (check_.TryBegin()) CheckStore();
  // Calls to a folder have no timeout, and eviction relies on the last check.
  if (check_.RunningFor() > kCheckTimeout && check_.failures() == 0)
    SetAccess(SilentStore());
  cuts_.Tick();
  context_.archive().reader().Tick();
  users_.Tick();
  const bool keeps =
      users_.IsKeeper() && (has_tiered_topics_ || context_.access().ok());
  points_.Tick(keeps);
  sweep_.Tick(keeps);
  point_age_->Set(absl::ToDoubleSeconds(points_.Age()));
  backups_.Tick();
  missing_->Set(static_cast<double>(proof_.missing()));
  const v1::BackupVerification& verified =
      context_.damage().verdict().verification();
  verified_at_->Set(static_cast<double>(verified.time_ms()) / 1000);
  verified_share_->Set(
      static_cast<double>(verified.read_bytes()) /
      static_cast<double>(std::max<int64_t>(verified.size_bytes(), 1)));
  usable_->Set(context_.access().ok() || !has_tiered_topics_ ? 1 : 0);
  cached_->Set(static_cast<double>(context_.archive().cache().bytes()));
  context_.loop->After(
      std::clamp(absl::Microseconds(500) * hosted_.size(), kTick, 10 * kTick),
      [this] { Tick(); });
}

void RemoteAgent::CheckStore() {
  if (image_.remote_store().version() == 0) {
    if (has_tiered_topics_ && IsClaimant()) return ClaimStore();
    check_.End(absl::OkStatus());
    return context_.Note("it cannot use the store " + context_.url,
                         absl::OkStatus());
  }
  // A running broker never returns to older metadata, except by a recovery.
  const LogIndex recovered = image::RecoveredAt(image_);
  const bool whole = compared_ != recovered;
  context_.archive().ReadCatalog(
      whole, [=, this](const absl::StatusOr<archive::Catalog>& catalog) {
        const absl::Status owned = catalog.ok()
                                       ? catalog->CheckOwner(context_.image())
                                       : catalog.status();
        // The store may only have lost the other cluster's claim, so the points
        // must show the owner too.
        if (owned.ok() && !whole &&
            CodeOf(context_.access()) == ErrorCode::kWrongIdentity) {
          compared_ = LogIndex(-1);
          return CheckStore();
        }
        if (owned.ok()) compared_ = recovered;
        if (!owned.ok() && catalog.ok() && !MayClaim(image_) &&
            has_tiered_topics_ && catalog->claim < archive::ClaimOf(image_))
          return RenewClaim(owned);
        if (!owned.ok() && IsClaimant()) {
          if (has_tiered_topics_ && MayClaim(image_)) return ClaimStore();
          if (!has_tiered_topics_) TryGiveUpStore();
        }
        OnChecked(owned);
      });
}

void RemoteAgent::RenewClaim(const absl::Status& refusal) {
  SetAccess(refusal);
  // The listing must be newer than the point that it is searched for.
  const std::string point = image_.remote_store().point();
  context_.archive().ReadCatalog(
      /*whole=*/true,
      [=, this](const absl::StatusOr<archive::Catalog>& catalog) {
        const image::ClusterImage image = context_.image();
        if (!catalog.ok() || !catalog->PermitsRenewal(point, image))
          return OnChecked(refusal);
        const std::string claim = archive::ClaimOf(image);
        context_.archive().Mark(claim, [=, this](const absl::Status& marked) {
          LOG_IF(WARNING, marked.ok())
              << "The store had lost " << claim
              << ", which was written again; check that no lifecycle rule "
                 "deletes objects";
          // The next check sees whether another cluster has claimed it too.
          OnChecked(marked.ok() ? refusal : marked);
        });
      });
}

void RemoteAgent::TryGiveUpStore() {
  image::RemoteStore store = image_.remote_store();
  if (store.complete_ms() == 0 || HasObjects(image_)) return;
  store.clear_complete_ms();
  // After a failure, the next check tries again.
  context_.ProposeStore(store, [](const auto&) {});
}

void RemoteAgent::ClaimStore() {
  const auto end = [this](const absl::Status& status) {
    if (!status.ok()) return OnChecked(status);
    check_.End(status);
  };
  context_.archive().Mark(
      object::kIdentityName, [=, this](const absl::Status& marked) {
        if (!marked.ok()) return end(marked);
        context_.archive().ReadCatalog(
            /*whole=*/true,
            [=, this](const absl::StatusOr<archive::Catalog>& catalog) {
              if (!catalog.ok()) return end(catalog.status());
              // The next check sees whether another cluster has claimed it too.
              if (catalog->claim.empty() && catalog->points.empty())
                return context_.archive().Mark(archive::ClaimOf(image_), end);
              const absl::Status owned = catalog->CheckOwner(context_.image());
              if (!owned.ok() || image_.remote_store().version() > 0)
                return end(owned);
              context_.ProposeStore(
                  {}, [=](const auto& image) { end(image.status()); });
            });
      });
}

void RemoteAgent::OnChecked(const absl::Status& status) {
  const absl::Duration interval = context_.CheckInterval();
  check_.End(status, status.ok() || (!has_tiered_topics_ && MayClaim(image_))
                         ? interval
                         : std::min(interval, absl::Seconds(1)));
  SetAccess(status);
}

void RemoteAgent::SetAccess(const absl::Status& status) {
  const bool foreign = CodeOf(status) == ErrorCode::kWrongIdentity;
  context_.set_access(status);
  context_.Note("it cannot use the store " + context_.url,
                has_tiered_topics_ ? status : absl::OkStatus(),
                foreign ? v1::HEALTH_KIND_REMOTE_FOREIGN
                        : v1::HEALTH_KIND_REMOTE_UNAVAILABLE);
}

void RemoteAgent::Serve(const std::string& body, const SubjectDone& done) {
  context_.loop->PostAlways([=, this] {
    const auto call = std::make_shared<RemoteCall>();
    if (!call->ParseFromString(body)) return done(MalformedPeerMessage());
    const auto is_current = [=, this] {
      return context_.image().version().value() >= call->version();
    };
    context_.Await(is_current, [=, this] {
      if (!is_current()) return done(NotYet("it lacks the newest metadata"));
      Answer(*call, [done](const absl::StatusOr<RemoteAnswer>& answer) {
        answer.ok() ? done(answer->SerializeAsString()) : done(answer.status());
      });
    });
  });
}

void RemoteAgent::Answer(const RemoteCall& call, const RemoteReply& reply) {
  if (call.wants_verdict() && users_.IsKeeper()) {
    RemoteAnswer answer;
    answer.set_lacks_store(context_.LacksStore());
    proof_.Serve(call, &answer);
    return reply(answer);
  }
  if (call.wants_backfills()) {
    RemoteAnswer answer;
    for (const auto& [key, replica] : replicas_) {
      if (const int64_t bytes = replica->backfill().remaining_bytes())
        (*answer.mutable_backfill_bytes())[key.topic.ToString()] += bytes;
    }
    return reply(answer);
  }
  if (call.has_cut()) return cuts_.Serve(call.cut(), reply);
  if (call.has_bundle()) return cuts_.Serve(call.bundle(), reply);
  if (call.has_sweep()) return sweep_.Serve(call.sweep(), reply);
  ReadMetadata();
  TieredReplica* const replica =
      Find(TopicPartition::Parse(call.partition()).value_or(TopicPartition()));
  replica == nullptr
      ? reply(NotYet("it has no such tiered replica"))
      : replica->Serve(call, topics_.at(replica->partition()->key().topic),
                       reply);
}

}  // namespace barnabas::broker
