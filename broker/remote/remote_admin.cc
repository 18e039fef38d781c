#include "broker/remote/remote_admin.h"

#include <glog/logging.h>

#include <type_traits>

#include "absl/strings/str_cat.h"
#include "broker/remote/remote_context.h"
#include "broker/remote/store_reclaim.h"
#include "broker/remote/topic_backups.h"
#include "metadata/config/tiering.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr int kMissingNamesMax = 100;
// DescribeRemote waits no longer for the store.
constexpr absl::Duration kPointsPatience = absl::Seconds(1);

// The answers of the brokers to `wants_backfills`.
using Backfills = std::map<BrokerId, RemoteAnswer>;

void AskForBackfills(RemoteContext* context,
                     const std::function<void(const Backfills&)>& done) {
  const auto answers = std::make_shared<Backfills>();
  const auto all = std::make_shared<env::Countdown>([=] { done(*answers); });
  RemoteCall call;
  call.mutable_cut();
  call.set_wants_backfills(true);
  const image::ClusterImage image = context->image();
  if (!HasObjects(image)) return all->Arrive();
  for (const BrokerId broker : UnfencedBrokers(image)) {
    all->Expect();
    // Health reports a broker that does not answer.
    context->CallWithin(broker, call, kPointsPatience,
                        [=](const absl::StatusOr<RemoteAnswer>& answer) {
                          if (answer.ok()) (*answers)[broker] = *answer;
                          all->Arrive();
                        });
  }
  all->Arrive();
}

// Returns nullopt if a broker with a replica has not answered.
std::optional<int64_t> SumOfBackfills(const image::TopicState& topic,
                                      const Backfills& backfills) {
  for (const image::PartitionState& partition : topic.partitions) {
    for (const BrokerId broker : partition.replicas) {
      if (!backfills.contains(broker)) return std::nullopt;
    }
  }
  int64_t sum = 0;
  for (const auto& [broker, answer] : backfills) {
    const auto found = answer.backfill_bytes().find(topic.id.ToString());
    if (found != answer.backfill_bytes().end()) sum += found->second;
  }
  return sum;
}

v1::DescribeRemoteResponse DescribeStore(
    RemoteContext& context, const image::ClusterImage& image,
    const Backfills& backfills, const TopicBackups::PointsByTopic& points) {
  v1::DescribeRemoteResponse response;
  response.set_url(context.url);
  response.set_read_only(image.remote_store().read_only());
  response.set_topics_have_points(points != nullptr);
  if (const auto point = NewestPointOf(image))
    *response.mutable_point() = archive::ToMessage(*point);
  const internal::v1::Verdict& verdict = context.damage().verdict();
  if (verdict.verification().time_ms() > 0)
    *response.mutable_verification() = verdict.verification();
  std::set<std::string> damaged;
  for (const v1::BackupDamage& each : verdict.damage())
    damaged.insert(each.topic_id());
  image.ForEachTopic([&](const image::TopicState& topic) {
    if (topic.IsInternal()) return;
    int64_t size_bytes = 0;
    for (int32_t i = 0; i < std::ssize(topic.partitions); ++i)
      size_bytes += image.RemoteOf({topic.id, PartitionIndex(i)}).size_bytes();
    if (!config::IsTiered(image, topic)) {
      response.add_topics_without_backup(topic.name);
      // Until its tiering has ended, the topic still needs the store.
      if (size_bytes == 0) return;
    }
    const config::Tiering tiering = config::TieringOf(image, topic);
    v1::RemoteTopic& entry = *response.add_topics();
    entry.set_name(topic.name);
    entry.set_backed_up(tiering.IsBackedUp() && !response.read_only());
    entry.set_evicts(
        tiering.HasLocalRetention() &&
        (context.durable || topic.partitions.front().ReplicationFactor() == 1));
    entry.set_size_bytes(size_bytes);
    const std::optional<int64_t> remaining =
        entry.size_bytes() == 0 ? 0 : SumOfBackfills(topic, backfills);
    entry.set_backfill_bytes(remaining.value_or(0));
    entry.set_backfill_unknown(!remaining.has_value());
    if (points != nullptr && points->contains(topic.id) &&
        !damaged.contains(topic.id.ToString()))
      *entry.mutable_point() = points->at(topic.id);
  });
  if (!response.topics().empty() && !context.access().ok())
    *response.mutable_error() = ToProto(context.access());
  return response;
}

v1::VerifyRemoteResponse ResponseOf(const archive::PointName& name,
                                    const archive::Verified& verified) {
  v1::VerifyRemoteResponse response;
  *response.mutable_point() = archive::ToMessage(name);
  response.set_objects(verified.objects);
  response.set_size_bytes(verified.bytes);
  response.set_read_bytes(verified.read_bytes);
  response.set_missing(std::ssize(verified.missing));
  for (const auto& each : verified.missing) {
    if (response.missing_names_size() < kMissingNamesMax)
      response.add_missing_names(each.first);
  }
  for (const v1::BackupDamage& each : verified.damage) {
    if (response.damage_size() < KnownDamage::kEntriesMax)
      *response.add_damage() = each;
  }
  return response;
}

// Adds how many topics keep the cluster from taking an empty store.
absl::Status WithTieredTopics(const absl::Status& error,
                              const image::ClusterImage& image) {
  int count = 0;
  image.ForEachTopic([&](const image::TopicState& each) {
    count += config::IsTiered(image, each) ? 1 : 0;
  });
  if (count == 0) return error;
  return MakeError(
      CodeOf(error), std::string(error.message()),
      absl::StrCat(HintOf(error),
                   "; only if the store is lost for good, turn tiering off for "
                   "the topics of barnabas remote status (",
                   count, " left)"));
}

void TryCalls(archive::Archive* store, const std::string& name,
              const archive::Done& done) {
  store->Put(name, name, [=](const absl::Status& put) {
    // The write may have succeeded, and only its download failed. The first
    // error names the cause.
    if (!put.ok())
      return store->Delete(name, [=](const absl::Status&) { done(put); });
    const auto listed = std::make_shared<bool>(false);
    store->List(
        "bundles",
        [=](const object::ListedObject& each) { *listed |= each.name == name; },
        [=](absl::Status status) {
          if (!*listed)
            status.Update(
                MakeError(ErrorCode::kRemoteUnavailable,
                          "the listing of the store lacks a new object",
                          "use a store whose listings show completed writes"));
          store->Delete(name, [=](const absl::Status& deleted) {
            done(status.ok() ? deleted : status);
          });
        });
  });
}

}  // namespace

template <typename Response, typename Work>
void RemoteAdmin::Admit(const Done<Response>& done, Work work) {
  constexpr bool kReads = std::is_same_v<Response, v1::ReadBackupResponse>;
  constexpr int kLimit = kReads ? kReadsMax : kCallsMax;
  int* const running = kReads ? &reads_ : &calls_;
  context_->loop->PostAlways([=] {
    if (*running == kLimit)
      return done(
          MakeError(ErrorCode::kOverloaded,
                    absl::StrCat(kLimit, " calls already wait for the store"),
                    "try again later"));
    ++*running;
    work(Done<Response>([=](absl::StatusOr<Response> response) {
      CHECK_GT(*running, 0) << "each call ends once";
      --*running;
      done(std::move(response));
    }));
  });
}

void RemoteAdmin::Describe(const Done<v1::DescribeRemoteResponse>& done) {
  context_->loop->PostAlways([=, this] {
    const image::ClusterImage image = context_->image();
    const auto waits = std::make_shared<bool>(true);
    const auto answer = [=, this](const TopicBackups::PointsByTopic& points) {
      if (!std::exchange(*waits, false)) return;
      AskForBackfills(context_, [=, this](const Backfills& backfills) {
        done(DescribeStore(*context_, image, backfills, points));
      });
    };
    const auto newest = NewestPointOf(image);
    if (!newest.has_value())
      return answer(std::make_shared<std::map<TopicId, v1::RestorePoint>>());
    if (!context_->access().ok()) return answer(nullptr);
    context_->loop->After(kPointsPatience, [answer] { answer(nullptr); });
    // Health and `remote verify` report why a point cannot be read.
    backups_->FindWholeTopics(*newest, [answer](const auto& points) {
      answer(points.value_or(nullptr));
    });
  });
}

void RemoteAdmin::ListPoints(const Done<v1::ListPointsResponse>& done) {
  Admit(done, [this](const auto& end) {
    if (context_->image().remote_store().version() == 0)
      return end(v1::ListPointsResponse());
    context_->archive().ReadCatalog(
        /*whole=*/true, [=](const absl::StatusOr<archive::Catalog>& catalog) {
          catalog.ok() ? end(archive::ListPointsOf(*catalog))
                       : end(catalog.status());
        });
  });
}

void RemoteAdmin::Verify(bool full, const IsCancelled& is_cancelled,
                         const Done<v1::VerifyRemoteResponse>& done) {
  Admit(done, [=, this](const auto& end) {
    const image::ClusterImage image = context_->image();
    const auto name = NewestPointOf(image);
    if (!name.has_value())
      return end(MakeError(ErrorCode::kInvalidRequest,
                           "the cluster has no restore point yet",
                           "barnabas remote status"));
    archive::VerifyScope scope{
        .point = name->ToString(),
        .read_bytes = full ? INT64_MAX : archive::kVerifiedBytes,
        .seed = context_->Draw(),
        .suspects = context_->damage().suspects(),
        .marks = {object::kIdentityName},
        .is_cancelled = is_cancelled};
    for (const auto& each : context_->damage().verdict().damage())
      scope.suspects.insert(each.object());
    if (!image.remote_store().read_only())
      scope.marks.push_back(archive::ClaimOf(image));
    context_->archive().Verify(
        scope, [=, this](const absl::StatusOr<archive::Verified>& verified) {
          context_->sweep_wanted = true;
          if (!verified.ok()) return end(verified.status());
          const v1::VerifyRemoteResponse response =
              ResponseOf(*name, *verified);
          if (response.missing() == 0) return end(response);
          for (const auto& each : verified->missing)
            context_->Suspect(each.first);
          context_->archive().ReadCatalog(
              /*whole=*/true,
              [=](const absl::StatusOr<archive::Catalog>& catalog) {
                if (!catalog.ok()) return end(catalog.status());
                if (catalog->floor <= name->version) return end(response);
                end(MakeError(
                    ErrorCode::kVersionMismatch,
                    "the restore point has expired during its verification",
                    "raise remote.restore.window.ms, and verify again"));
              });
        });
  });
}

void RemoteAdmin::Reclaim(bool validate_only,
                          const Done<v1::ReclaimRemoteResponse>& done) {
  Admit(done, [=, this](const auto& end) {
    if (context_->image().remote_store().version() == 0)
      return end(MakeError(ErrorCode::kInvalidRequest,
                           "this cluster has never owned a store",
                           "barnabas remote check"));
    ReclaimStore(context_, validate_only, end);
  });
}

void RemoteAdmin::DescribeBackup(const v1::DescribeBackupRequest& request,
                                 const IsCancelled& is_cancelled,
                                 const Done<v1::DescribeBackupResponse>& done) {
  Admit(done, [=, this](const auto& end) {
    backups_->Describe(request, is_cancelled, end);
  });
}

void RemoteAdmin::ReadBackup(const v1::ReadBackupRequest& request,
                             const Done<v1::ReadBackupResponse>& done) {
  Admit(done, [=, this](const auto& end) { backups_->Read(request, end); });
}

void RemoteAdmin::Check(const Done<v1::CheckRemoteResponse>& done) {
  Admit(done, [this](const auto& end) {
    const archive::Done answer = [=, this](const absl::Status& status) {
      v1::CheckRemoteResponse response;
      response.set_broker_id(context_->self.value());
      response.set_url(context_->url);
      status.ok() ? end(response) : end(status);
    };
    const image::ClusterImage image = context_->image();
    const bool unused = MayClaim(image);
    const auto check = [=, this](const absl::Status& marked) {
      if (!marked.ok()) return answer(marked);
      context_->archive().ReadCatalog(
          /*whole=*/false,
          [=, this](const absl::StatusOr<archive::Catalog>& catalog) {
            if (!catalog.ok())
              return answer(WithTieredTopics(catalog.status(), image));
            const absl::Status owned = unused && catalog->claim.empty()
                                           ? absl::OkStatus()
                                           : catalog->CheckOwner(image);
            if (!owned.ok() && catalog->claim.empty())
              return answer(WithTieredTopics(owned, image));
            if (!owned.ok() || image.remote_store().read_only())
              return answer(owned);
            // If it is left behind, a sweep deletes it.
            TryCalls(&context_->archive(),
                     archive::BundleName(image.version().Next().value(),
                                         context_->Draw()),
                     answer);
          });
    };
    unused ? context_->archive().Mark(object::kIdentityName, check)
           : check(absl::OkStatus());
  });
}

}  // namespace barnabas::broker
