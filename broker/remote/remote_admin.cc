#include "broker/remote/remote_admin.h"

#include <glog/logging.h>

#include "absl/strings/str_cat.h"
#include "broker/remote/remote_context.h"
#include "metadata/config/tiering.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

constexpr size_t kListedPointsMax = 100'000;
constexpr int kMissingNamesMax = 100;

v1::RestorePoint ToMessage(const archive::PointName& name) {
  v1::RestorePoint point;
  point.set_version(name.version);
  point.set_time_ms(name.time_ms);
  point.set_complete(name.complete);
  return point;
}

// The point of a restore counts until the cluster has one of its own.
std::optional<archive::PointName> NewestPointOf(
    const image::ClusterImage& image) {
  const image::RemoteStore& store = image.remote_store();
  return archive::PointName::Parse(store.point().empty() ? store.source()
                                                         : store.point());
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
  context_->loop->PostAlways([=, this] {
    if (calls_ == kCallsMax)
      return done(MakeError(
          ErrorCode::kOverloaded,
          absl::StrCat(kCallsMax, " calls already wait for the store"),
          "try again later"));
    ++calls_;
    work(Done<Response>([=, this](absl::StatusOr<Response> response) {
      CHECK_GT(calls_, 0) << "each call ends once";
      --calls_;
      done(std::move(response));
    }));
  });
}

void RemoteAdmin::Describe(const Done<v1::DescribeRemoteResponse>& done) {
  context_->loop->PostAlways([=, this] {
    const image::ClusterImage image = context_->image();
    v1::DescribeRemoteResponse response;
    response.set_url(context_->url);
    response.set_read_only(image.remote_store().read_only());
    if (const auto point = NewestPointOf(image))
      *response.mutable_point() = ToMessage(*point);
    image.ForEachTopic([&](const image::TopicState& topic) {
      if (!config::IsTiered(image, topic)) return;
      const config::Tiering tiering = config::TieringOf(image, topic);
      v1::RemoteTopic& entry = *response.add_topics();
      entry.set_name(topic.name);
      entry.set_backed_up(tiering.IsBackedUp() && !response.read_only());
      entry.set_evicts(tiering.HasLocalRetention() &&
                       (context_->durable ||
                        topic.partitions.front().ReplicationFactor() == 1));
      for (int32_t i = 0; i < std::ssize(topic.partitions); ++i)
        entry.set_size_bytes(
            entry.size_bytes() +
            image.RemoteOf({topic.id, PartitionIndex(i)}).size_bytes());
    });
    if (!response.topics().empty() && !context_->access().ok())
      *response.mutable_error() = ToProto(context_->access());
    done(response);
  });
}

void RemoteAdmin::ListPoints(const Done<v1::ListPointsResponse>& done) {
  Admit(done, [this](const auto& end) {
    if (context_->image().remote_store().version() == 0)
      return end(v1::ListPointsResponse());
    context_->archive().ReadCatalog(
        /*whole=*/true, [=](const absl::StatusOr<archive::Catalog>& catalog) {
          if (!catalog.ok()) return end(catalog.status());
          v1::ListPointsResponse response;
          size_t left = catalog->points.size();
          for (const archive::PointName& each : catalog->points) {
            if (left-- <= kListedPointsMax && each.version >= catalog->floor)
              *response.add_points() = ToMessage(each);
          }
          end(response);
        });
  });
}

void RemoteAdmin::Verify(const Done<v1::VerifyRemoteResponse>& done) {
  Admit(done, [this](const auto& end) {
    const auto name = NewestPointOf(context_->image());
    if (!name.has_value())
      return end(MakeError(ErrorCode::kInvalidRequest,
                           "the cluster has no restore point yet",
                           "barnabas remote status"));
    const auto answer =
        [=, this](const absl::StatusOr<archive::Archive::Verified>& verified) {
          context_->sweep_wanted = true;
          if (!verified.ok()) return end(verified.status());
          v1::VerifyRemoteResponse response;
          *response.mutable_point() = ToMessage(*name);
          response.set_objects(verified->objects);
          response.set_size_bytes(verified->bytes);
          response.set_missing(std::ssize(verified->missing));
          for (const auto& each : verified->missing) {
            if (response.missing_names_size() < kMissingNamesMax)
              response.add_missing_names(each.first);
          }
          end(response);
        };
    context_->archive().Verify(name->ToString(), answer);
  });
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
