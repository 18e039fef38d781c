#include "broker/access_plane.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "broker/cluster/saved_keys.h"
#include "broker/requests/topic_lookup.h"
#include "client/serving/access/security_calls.h"
#include "metadata/image/features.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {

AccessPlane::AccessPlane(const Deps& deps)
    : deps_(deps), loop_({.clock = deps.context->clock, .name = "access"}) {}

absl::StatusOr<std::unique_ptr<AccessPlane>> AccessPlane::Start(
    const Deps& deps) {
  const v1::BrokerNodeConfig& config = *deps.config;
  const ServiceContext& context = *deps.context;
  ASSIGN_OR_RETURN(auto audit, env::AuditLog::Open(config.node().id(),
                                                   config.log().audit_file()));
  std::unique_ptr<AccessPlane> plane(new AccessPlane(deps));
  plane->recorder_ = std::make_unique<rpc::AccessRecorder>(
      rpc::AccessRecorder::Deps{config.node().id(), context.clock,
                                &plane->loop_, deps.registry},
      std::move(audit));
  if (config.has_authentication()) {
    const auto current_rules = [self = plane.get()] {
      const rpc::KnownRules known = self->Rules();
      return known.current.ok() ? known.rules : nullptr;
    };
    const auto may_save_keys = [saved = deps.saved] {
      return image::LevelOf(saved->image(), image::kMetadataFeature) >=
             image::kSafeguardsLevel;
    };
    const SavedKeys::Place place{deps.files, deps.directory, may_save_keys};
    const auto key_store = [place](const v1::TokenIssuer& issuer) {
      return std::make_unique<SavedKeys>(place, issuer);
    };
    ASSIGN_OR_RETURN(plane->authenticator_,
                     Authenticator::Start({.config = config.authentication(),
                                           .cluster_id = config.cluster().id(),
                                           .clock = context.clock,
                                           .rules = current_rules,
                                           .registry = deps.registry,
                                           .key_store = key_store}));
  }
  for (size_t i = 0; i < access::kQuotaKeys.size(); ++i) {
    deps.registry->AddCounterFunction(
        "barnabas_quota_throttled_seconds_total",
        "Time for which users and clients were above their quotas.",
        {{"quota", access::kQuotaKeys[i]}}, [quotas = context.quotas, i] {
          return absl::ToDoubleSeconds(
              quotas->throttled(static_cast<access::QuotaKind>(i)));
        });
  }
  RETURN_IF_ERROR(deps.metadata->Watch(plane.get()).status());
  plane->loop_.PostAlways([self = plane.get()] { self->ReviewRepeatedly(); });
  return plane;
}

void AccessPlane::Stop() {
  deps_.metadata->Unwatch(this);
  if (authenticator_ != nullptr) authenticator_->Stop();
  hashing_.Stop();
  loop_.Stop();
}

void AccessPlane::Fill(BrokerContext* context) const {
  context->recorder = recorder_.get();
  context->common_name = deps_.config->tls().principal() == "common_name";
  if (context->listener == kPeerListener || authenticator_ == nullptr) return;
  context->authenticator = authenticator_.get();
  context->anonymous = deps_.config->authentication().anonymous();
}

rpc::Admission::Options AccessPlane::AdmissionFor(
    const BrokerContext* context) {
  rpc::Admission::Options options{.listener = context->listener,
                                  .cluster_id = deps_.config->cluster().id(),
                                  .broker = true,
                                  .common_name = context->common_name,
                                  .anonymous = context->anonymous,
                                  .recorder = recorder_.get(),
                                  .rules = [this] { return Rules(); },
                                  .loop = &loop_};
  if (context->authenticator != nullptr)
    options.authenticate =
        std::bind_front(&Authenticator::Authenticate, context->authenticator);
  if (context->listener != kPeerListener) {
    options.charge = [context](const access::Caller& caller) {
      return TryCharge(*context, caller, access::QuotaKind::kRequests, 1);
    };
  }
  return options;
}

rpc::KnownRules AccessPlane::Rules() const {
  const image::ClusterImage image = deps_.context->table->image();
  const absl::Status started = CheckStarted(image);
  return {
      (started.ok() ? image : deps_.saved->image()).rules().shared_from_this(),
      started};
}

absl::Status AccessPlane::CheckLevel() const {
  if (authenticator_ == nullptr) return absl::OkStatus();
  return image::RequireLevel(deps_.context->table->image(), image::kAccessLevel,
                             "the section `authentication` of the node file");
}

void AccessPlane::AddFindings(internal::v1::BrokerFaults* faults) const {
  const auto add = [faults](v1::HealthKind kind, const std::string& message,
                            const char* hint) {
    internal::v1::BrokerFinding* const finding = faults->add_findings();
    finding->set_level(v1::HEALTH_LEVEL_WARNING);
    finding->set_kind(kind);
    finding->set_message(ToUtf8(message));
    finding->set_hint(hint);
  };
  if (deps_.open_peer_listener &&
      Rules().rules->mode != v1::AUTHORIZATION_MODE_OFF)
    add(v1::HEALTH_KIND_OPEN_PEER_LISTENER, rpc::kOpenPeerListener,
        rpc::kOpenPeerListenerHint);
  if (const std::string fault = recorder_->log().Fault(); !fault.empty())
    add(v1::HEALTH_KIND_AUDIT_FAILED, fault, env::AuditLog::kFaultHint);
  if (authenticator_ == nullptr)
    return faults->set_authentication("no passwords or tokens");
  faults->set_authentication(ToUtf8(authenticator_->Summary()));
  for (const std::string& fault : authenticator_->Faults())
    add(v1::HEALTH_KIND_ISSUER_KEYS, fault,
        "check the issuer, and `authentication.issuers` in the node file");
}

void AccessPlane::OnChange(const image::ClusterImage&,
                           const image::ImageChanges& changes) {
  if (changes.rules || changes.features) loop_.PostAlways([this] { Review(); });
}

void AccessPlane::Review() {
  const image::ClusterImage image = deps_.context->table->image();
  if (image::HasAccessRules(image)) deps_.relay->UsePeerListeners();
  const auto rules = image.rules().shared_from_this();
  if (authenticator_ == nullptr && rules->blocked.empty() && reviewed_ == rules)
    return;
  deps_.context->streams->Review(*rules, deps_.context->clock->WallMs(),
                                 std::exchange(reviewed_, rules) != rules);
}

void AccessPlane::ReviewRepeatedly() {
  Review();
  loop_.After(absl::Milliseconds(500), [this] { ReviewRepeatedly(); });
}

}  // namespace barnabas::broker
