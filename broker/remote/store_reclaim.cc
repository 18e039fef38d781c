#include "broker/remote/store_reclaim.h"

#include <glog/logging.h>

#include <memory>
#include <utility>

#include "metadata/image/snapshot_bytes.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

class StoreReclaim : public std::enable_shared_from_this<StoreReclaim> {
 public:
  StoreReclaim(RemoteContext* context, bool validate_only,
               archive::Result<v1::ReclaimRemoteResponse> done)
      : context_(context),
        validate_only_(validate_only),
        done_(std::move(done)) {}

  void Plan(const absl::StatusOr<archive::Catalog>& catalog) {
    if (!catalog.ok()) return done_(catalog.status());
    const image::ClusterImage image = context_->image();
    if (catalog->CheckOwner(image).ok() && !image.remote_store().read_only())
      return done_(response_);
    const auto planned = catalog->PlanRevocation(image, context_->WallMs());
    if (!planned.ok()) return done_(planned.status());
    revocation_ = *planned;
    response_.set_changed(true);
    if (catalog->points.empty() ||
        !revocation_.Covers(catalog->points.back().version))
      return VerifyOwnPoint();
    *response_.mutable_other_point() =
        archive::ToMessage(catalog->points.back());
    context_->archive().LoadPoint(catalog->points.back().ToString(),
                                  Then(&StoreReclaim::OnOtherPoint));
  }

 private:
  template <typename Argument>
  std::function<void(Argument)> Then(void (StoreReclaim::*method)(Argument)) {
    return std::bind_front(method, shared_from_this());
  }

  void OnOtherPoint(
      const absl::StatusOr<std::shared_ptr<const archive::Point>>& point) {
    // A failed upload leaves such a point behind.
    if (CodeOf(point.status()) == ErrorCode::kCorruptRecord)
      return VerifyOwnPoint();
    if (!point.ok()) return done_(point.status());
    const auto other = image::ReadSnapshot((*point)->image());
    if (!other.ok()) return done_(other.status());
    other->ForEachBroker([this](const image::BrokerState& each) {
      if (const image::BrokerEndpoint* const at = each.FindEndpoint("client"))
        response_.add_other_brokers(JoinHostPort(at->host, at->port));
    });
    VerifyOwnPoint();
  }

  void VerifyOwnPoint() {
    const auto own = NewestPointOf(context_->image());
    if (!own.has_value()) return OnVerified(archive::Verified());
    context_->archive().Verify({.point = own->ToString(), .all_bundles = true},
                               Then(&StoreReclaim::OnVerified));
  }

  void OnVerified(const absl::StatusOr<archive::Verified>& verified) {
    if (!verified.ok()) return done_(verified.status());
    if (!verified->damage.empty())
      return done_(MakeError(
          ErrorCode::kCorruptRecord,
          "the store cannot be taken back: the newest restore point of this "
          "cluster lacks " +
              archive::DamageText(verified->damage.front()),
          "put the object back; barnabas remote verify lists all of them"));
    if (validate_only_) return done_(response_);
    context_->archive().Mark(revocation_.ToString(),
                             Then(&StoreReclaim::OnStopped));
  }

  void OnStopped(const absl::Status& marked) {
    if (!marked.ok()) return done_(marked);
    context_->archive().ReadCatalog(/*whole=*/true,
                                    Then(&StoreReclaim::Revoke));
  }

  void Revoke(const absl::StatusOr<archive::Catalog>& catalog) {
    if (!catalog.ok()) return done_(catalog.status());
    const auto now = catalog->PlanRevocation(context_->image(), 0);
    if (!now.ok())
      return done_(WithContext(
          now.status(), "the other cluster no longer owns the store, but"));
    // Only a stopped cluster may lose its claim.
    if (archive::StampOf(catalog->claim) > revocation_.last)
      return done_(MakeError(ErrorCode::kVersionMismatch,
                             "another restore has claimed the store meanwhile",
                             "run the command again"));

    revocation_.is_final = true;
    context_->archive().Mark(revocation_.ToString(),
                             Then(&StoreReclaim::OnRevoked));
  }

  void OnRevoked(const absl::Status& marked) {
    if (!marked.ok()) return done_(marked);
    LOG(WARNING) << "The cluster has taken the store back with "
                 << revocation_.ToString();
    done_(response_);
  }

  RemoteContext* const context_;
  const bool validate_only_;
  const archive::Result<v1::ReclaimRemoteResponse> done_;

  archive::Revocation revocation_;
  v1::ReclaimRemoteResponse response_;
};

}  // namespace

void ReclaimStore(RemoteContext* context, bool validate_only,
                  const archive::Result<v1::ReclaimRemoteResponse>& done) {
  context->archive().ReadCatalog(
      /*whole=*/true,
      std::bind_front(&StoreReclaim::Plan, std::make_shared<StoreReclaim>(
                                               context, validate_only, done)));
}

}  // namespace barnabas::broker
