#include "broker/remote/point_keeper.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "broker/remote/bundle_request.h"
#include "metadata/config/effective.h"
#include "metadata/config/tiering.h"
#include "metadata/image/snapshot_bytes.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

using archive::Cut;

constexpr char kPointProblem[] = "the backup gets no complete restore point";
constexpr char kBundleProblem[] = "the newest restore point is damaged";

constexpr absl::Duration kSlowPoint = absl::Minutes(5);

absl::Status SlowUploads(const std::string& effect) {
  return MakeError(ErrorCode::kRemoteUnavailable, effect,
                   "wait, or check the speed of the store and "
                   "remote.upload.max.bytes.per.second");
}

bool HasBackups(const archive::Point& point) {
  return std::any_of(point.partitions().begin(), point.partitions().end(),
                     archive::HasRecords);
}

bool HaveSameBundles(const archive::Point& a, const archive::Point& b) {
  return std::equal(a.bundles().begin(), a.bundles().end(), b.bundles().begin(),
                    b.bundles().end(), [](const auto& x, const auto& y) {
                      return x.name() == y.name();
                    });
}

absl::Status CheckBundles(const archive::Point& point) {
  for (const internal::v1::Bundle& each : point.bundles()) {
    if (each.damaged())
      return MakeError(
          ErrorCode::kCorruptRecord,
          each.name() + " is missing or has wrong bytes",
          "the next restore point uploads its records again; if this finding "
          "stays, unset remote.log.copy.disable or put the object back");
  }
  return absl::OkStatus();
}

std::string NameOfCut(const image::ClusterImage& image, const Cut& cut) {
  return absl::StrCat(image.FindTopic(archive::KeyOf(cut).topic)->name, ":",
                      cut.partition());
}

}  // namespace

absl::Duration PointKeeper::Age() const {
  return absl::Milliseconds(keeps_ ? context_->WallMs() - current_ms_ : 0);
}

void PointKeeper::OnMissing(const archive::Objects& missing) {
  missing_.clear();
  for (const auto& [name, size] : missing) {
    if (name.starts_with("bundles/") || name.starts_with("points/"))
      missing_.insert(name);
  }
}

void PointKeeper::Tick(bool is_keeper) {
  if (attempt_ != nullptr) {
    if (context_->Now() - began_ > kSlowPoint)
      context_->Note(kPointProblem,
                     SlowUploads("the restore point has not ended after " +
                                 absl::FormatDuration(kSlowPoint)));
    return;
  }
  const image::ClusterImage image = context_->image();
  if (!std::exchange(keeps_, is_keeper)) {
    const int64_t complete_ms = image.remote_store().complete_ms();
    current_ms_ = complete_ms > 0 ? complete_ms : context_->WallMs();
  }
  if (!is_keeper) {
    repack_.Reset();
    context_->Note(kBundleProblem, absl::OkStatus());
    return context_->Note(kPointProblem, absl::OkStatus());
  }
  const absl::Duration interval = absl::Milliseconds(
      config::ClusterConfigOf(image).remote_point_interval_ms());
  const absl::Duration now = context_->Now();
  // `cluster restore` waits for the first point.
  const bool restores = !image.remote_store().source().empty();
  if (!context_->MayWrite() || !collector_.IsReady() ||
      (failures_ == 0 && now < began_ + interval) ||
      now < ended_ + DoubledDelay(
                         {absl::Milliseconds(100),
                          std::min(interval, absl::Seconds(restores ? 1 : 10))},
                         failures_))
    return;
  began_ = now;
  attempt_ = std::make_unique<Attempt>();
  context_->archive().ReadCatalog(
      /*whole=*/false, [this](const absl::StatusOr<archive::Catalog>& catalog) {
        const absl::Status owned = catalog.ok()
                                       ? catalog->CheckOwner(context_->image())
                                       : catalog.status();
        if (!owned.ok()) return End(owned);
        abandoned_.Settle([this](const absl::Status& settled) {
          settled.ok() ? FindBrokers() : End(settled);
        });
      });
}

void PointKeeper::FindBrokers() {
  users_->AskAll([this](std::vector<BrokerId> brokers) {
    attempt_->brokers = std::move(brokers);
    users_->IsKeeper() ? Begin() : End(NotYet("another broker is the keeper"));
  });
}

void PointKeeper::Begin() {
  Attempt& attempt = *attempt_;
  attempt.time_ms = context_->WallMs();
  attempt.before = context_->image();
  const image::RemoteStore& store = attempt.before.remote_store();
  const std::string& name =
      store.point().empty() ? store.source() : store.point();
  if (name != previous_name_) {
    return context_->archive().LoadPoint(name, [this, name](const auto& point) {
      if (!point.ok() && CodeOf(point.status()) != ErrorCode::kCorruptRecord)
        return End(point.status());
      LOG_IF(WARNING, !point.ok())
          << "The next point uploads all its bundles again: "
          << point.status().message();
      previous_ = point.value_or(std::make_shared<archive::Point>());
      previous_name_ = name;
      own_entries_ = 0;
      Begin();
    });
  }
  attempt.topics = BackedUpTopics(attempt.before);
  if (attempt.topics.empty() && !HasBackups(*previous_) &&
      store.source().empty())
    return End(absl::OkStatus());
  attempt.id = context_->Draw();
  collector_.Collect(attempt.id, attempt.before, attempt.brokers,
                     std::bind_front(&PointKeeper::OnCut, this));
}

void PointKeeper::OnCut(absl::StatusOr<CutCollector::Collected> collected) {
  if (!collected.ok()) return End(collected.status());
  attempt_->reported = std::move(collected->cuts);
  attempt_->lack = collected->lack;
  const absl::Status planned = Plan(attempt_->before);
  if (!planned.ok() ||
      (attempt_->uploads.empty() && IsUnchanged() &&
       !(attempt_->lack.ok() && repack_.IsDue(attempt_->point))))
    return End(planned);
  context_->ProposeStore(
      attempt_->before.remote_store(),
      [this](const absl::StatusOr<image::ClusterImage>& after) {
        if (!after.ok()) return End(after.status());
        attempt_->after = *after;
        if (BackedUpTopics(*after) != attempt_->topics)
          return End(NotYet("the tiered topics have changed during the cut"));
        const absl::Status valid = Plan(*after);
        valid.ok() ? UploadBundles() : End(valid);
      });
}

absl::Status PointKeeper::Plan(const image::ClusterImage& image) {
  Attempt& attempt = *attempt_;
  attempt.point.Clear();
  attempt.cuts.clear();
  attempt.uploads.clear();
  *attempt.point.mutable_bundles() = previous_->bundles();
  auto earlier = archive::CutsOf(*previous_);
  const bool restores = !image.remote_store().source().empty();
  // Of the restored point, only the pieces that no leader uploads are kept.
  if (restores)
    std::erase_if(earlier, [&](const auto& each) {
      return attempt.topics.contains(each.first.topic);
    });
  absl::Status status;
  image.ForEachTopic([&](const image::TopicState& topic) {
    const bool backed_up = attempt.topics.contains(topic.id);
    const int64_t lag_max_ms =
        backed_up
            ? config::TopicConfigOf(image, topic.id).max_compaction_lag_ms()
            : 0;
    for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
      const TopicPartition key{topic.id, PartitionIndex(i)};
      const image::PartitionState& state = topic.partitions[i];
      const image::RemotePartition& remote = attempt.before.RemoteOf(key);
      const auto reported = attempt.reported.find(key);
      const bool known =
          reported != attempt.reported.end() &&
          reported->second.leader_epoch() == state.leader_epoch.value() &&
          reported->second.end() >= remote.end();
      const Cut& source = known                     ? reported->second
                          : earlier[key] != nullptr ? *earlier[key]
                                                    : Cut::default_instance();
      Cut& cut = *(attempt.cuts[key] = attempt.point.add_partitions());
      cut.set_topic_id(topic.id.ToString());
      cut.set_partition(i);
      cut.set_leader_epoch(state.leader_epoch.value());
      cut.set_start(std::max(source.start(), remote.start()));
      cut.set_end(std::max({source.end(), remote.end(), cut.start()}));
      if (remote.version() > 0) *cut.mutable_remote() = remote;
      if (restores && (known ? source.end() : 0) < remote.restored_end())
        status.Update(
            NotYet(NameOfCut(image, cut) + " is still being restored"));
      if (!backed_up) {
        // With remote.log.copy.disable, the backup keeps what it has.
        if (earlier[key] != nullptr && !earlier[key]->pieces().empty() &&
            config::IsTiered(image, topic))
          PlanPieces(state, earlier[key], lag_max_ms, &cut);
        continue;
      }
      cut.set_coverage(known ? Cut::COVERAGE_COMPLETE : Cut::COVERAGE_PARTIAL);
      if (!known)
        attempt.lack.Update(NotYet(
            "no leader with enough in-sync replicas has reported the end of " +
            NameOfCut(image, cut)));
      PlanPieces(state, earlier[key], lag_max_ms, &cut);
    }
  });
  if (failures_ < kAttemptsBeforePartial) status.Update(attempt.lack);
  return status;
}

void PointKeeper::PlanPieces(const image::PartitionState& state,
                             const Cut* previous, int64_t lag_max_ms,
                             Cut* cut) {
  // Damaged pieces stay until they are replaced, because their bundle may
  // return.
  const int32_t loss = state.loss.epoch.value();
  // After a loss, the new leader completes its log from them.
  const bool awaited = cut->coverage() == Cut::COVERAGE_PARTIAL &&
                       cut->remote().last_epoch() < loss;
  if (previous != nullptr &&
      (awaited || loss <= previous->chain().leader_epoch()))
    archive::CarryPieces(*previous, cut);
  if (cut->coverage() != Cut::COVERAGE_COMPLETE) return;
  const internal::v1::PieceChain& chain = cut->chain();
  const int64_t log_bytes =
      attempt_->reported.at(archive::KeyOf(*cut)).chain().bytes();
  const bool grown =
      cut->end() > std::max({cut->start(), cut->remote().end(), chain.end()});
  // The store must also lose the records that compaction has removed.
  // The clock may have been ahead when the chain began.
  const bool overdue =
      std::abs(attempt_->time_ms - chain.since_ms()) > lag_max_ms &&
      (grown || chain.bytes() > log_bytes);
  const bool damaged = std::any_of(
      cut->pieces().begin(), cut->pieces().end(), [this](const auto& piece) {
        const internal::v1::Bundle& bundle = previous_->bundles(piece.bundle());
        return bundle.damaged() || missing_.contains(bundle.name());
      });
  const bool replaces =
      overdue || damaged || archive::IsWasteful(chain, log_bytes);
  // Only a new leader can tell whether it has the records of the pieces.
  if (!grown && !replaces &&
      (chain.pieces() == 0 || chain.leader_epoch() == cut->leader_epoch()))
    return;
  Cut& asked = *attempt_->uploads[state.leader].add_partitions() = *cut;
  asked.clear_pieces();
  if (replaces) asked.clear_chain();
}

bool PointKeeper::IsUnchanged() const {
  // The previous point has added two entries to the metadata.
  const auto& cuts = attempt_->point.partitions();
  return attempt_->before.version().value() ==
             previous_->base_version() + 2 + own_entries_ &&
         !missing_.contains(previous_name_) &&
         std::equal(cuts.begin(), cuts.end(), previous_->partitions().begin(),
                    previous_->partitions().end(),
                    [](const Cut& a, const Cut& b) {
                      return a.start() == b.start() && a.end() == b.end() &&
                             a.coverage() == b.coverage() &&
                             a.pieces_size() == b.pieces_size();
                    });
}

void PointKeeper::UploadBundles() {
  abandoned_.OnUploading(attempt_->after.remote_store().version());
  const auto upload = [this](size_t i, const archive::Done& done) {
    const auto& [broker, wanted] =
        *std::next(attempt_->uploads.begin(), static_cast<ptrdiff_t>(i));
    internal::v1::BundleCall call = wanted;
    call.set_attempt(attempt_->id);
    call.set_stamp(attempt_->after.remote_store().version());
    int64_t bytes = 0;
    for (const Cut& each : wanted.partitions())
      bytes += attempt_->reported.at(archive::KeyOf(each)).chain().bytes();
    RequestBundles(
        context_, broker, std::move(call), bytes,
        [this, done, leader = broker,
         &asked = wanted](const absl::StatusOr<RemoteAnswer>& answer) {
          for (const Cut& each : asked.partitions())
            attempt_->cuts.at(archive::KeyOf(each))
                ->set_coverage(Cut::COVERAGE_PARTIAL);
          const absl::Status lack =
              answer.ok() && answer->has_omission()
                  ? WithContext(FromProto(answer->omission()),
                                "broker " + leader.ToString())
                  : answer.status();
          attempt_->lack.Update(lack);
          // Another attempt would leave the bundles of the other leaders
          // behind.
          if (!lack.ok() && failures_ < kAttemptsBeforePartial &&
              !abandoned_.DeletionsFail())
            return done(lack);
          if (!answer.ok()) return done(absl::OkStatus());
          for (const Cut& each : answer->partitions()) {
            const auto cut = attempt_->cuts.find(archive::KeyOf(each));
            if (cut != attempt_->cuts.end())
              archive::AddPieces(each, attempt_->point.bundles_size(),
                                 cut->second);
          }
          attempt_->point.mutable_bundles()->MergeFrom(answer->bundles());
          done(absl::OkStatus());
        });
  };
  env::RunSteps(attempt_->uploads.size(), attempt_->uploads.size(), upload,
                [this](const absl::Status& status) {
                  status.ok() ? OnUploaded() : End(status);
                });
}

void PointKeeper::OnUploaded() {
  Attempt& attempt = *attempt_;
  archive::Point& point = attempt.point;
  CHECK_EQ(attempt.cuts.size(), point.partitions_size())
      << "a point has one cut for each partition";
  point.set_format(1);
  if (!archive::IsValid(point) || !archive::IsCovered(point))
    return End(MalformedPeerMessage());
  for (const Cut& cut : point.partitions()) {
    if (cut.coverage() == Cut::COVERAGE_PARTIAL && attempt.lack.ok())
      attempt.lack =
          SlowUploads("the uploads of " + NameOfCut(attempt.after, cut) +
                      " are far behind");
  }
  // No sweep would delete the old bundles while the points are partial.
  if (!attempt.lack.ok()) return Write();
  repack_.Run(&point, attempt.after.remote_store().version(),
              [this] { Write(); });
}

void PointKeeper::Write() {
  Attempt& attempt = *attempt_;
  archive::Point& point = attempt.point;
  archive::DropUnusedBundles(&point);
  CHECK(archive::IsValid(point))
      << "O5: a point keeps the bundles of its pieces";
  // No sweep deletes partial points while their cause lasts.
  if (!attempt.lack.ok() && IsUnchanged() && HaveSameBundles(point, *previous_))
    return End(absl::OkStatus());
  point.set_base_version(attempt.before.version().value());
  point.set_image(image::SnapshotBytes(attempt.after));
  std::string bytes = point.SerializeAsString();
  image::RemoteStore store = attempt.after.remote_store();
  const archive::PointName name{
      store.version(),
      archive::StampOf(store.point()).value_or(0),
      attempt.time_ms,
      archive::SpanAt(attempt.after, store.version()).value_or(0),
      std::ssize(bytes),
      attempt.lack.ok(),
      archive::HashOf(bytes)};
  store.set_point(name.ToString());
  store.clear_source();
  if (name.complete) store.set_complete_ms(name.time_ms);
  abandoned_.Write(
      store.point(), point, std::move(bytes),
      [this, store](const absl::Status& put) {
        if (!put.ok()) return End(put);
        context_->ProposeStore(store, [this, store](const auto& committed) {
          abandoned_.OnCommit(committed.status(), attempt_->lack.ok());
          if (committed.ok()) {
            previous_name_ = store.point();
            previous_ =
                std::make_shared<archive::Point>(std::move(attempt_->point));
          }
          End(committed.status());
        });
      });
}

void PointKeeper::End(const absl::Status& status) {
  CHECK(attempt_ != nullptr) << "each attempt ends once";
  const std::unique_ptr<Attempt> attempt = std::move(attempt_);
  ended_ = context_->Now();
  if (const int64_t version = attempt->after.remote_store().version())
    own_entries_ =
        archive::StampOf(previous_name_) == version ? 0 : own_entries_ + 1;
  failures_ = status.ok() ? 0 : failures_ + 1;
  context_->Note(kPointProblem, status.ok() ? attempt->lack : status);
  if (status.ok() && attempt->lack.ok()) current_ms_ = attempt->time_ms;
  context_->Note(kBundleProblem, CheckBundles(*previous_),
                 v1::HEALTH_KIND_REMOTE_DAMAGED);
  if (attempt->id == 0) return;
  RemoteCall release;
  release.mutable_cut()->set_attempt(attempt->id);
  // A broker that misses this call ends its holds by itself.
  for (const BrokerId broker : attempt->brokers)
    context_->Call(broker, release, 0, [](const auto&) {});
}

}  // namespace barnabas::broker
