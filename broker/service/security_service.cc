#include "broker/service/security_service.h"

#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/security.grpc.pb.h"
#include "broker/requests/topic_lookup.h"
#include "broker/service/forwarded_calls.h"
#include "client/serving/access/security_calls.h"

namespace barnabas::broker {
namespace {

class SecurityService final : public v1::Security::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  SecurityService(const BrokerContext* context, AdminForwarder* forwarder,
                  const SecurityDeps& deps)
      : context_(context),
        forwarder_(forwarder),
        deps_(deps),
        forwarded_(forwarder) {}

  Reactor* WhoAmI(Context* call, const v1::WhoAmIRequest*,
                  v1::WhoAmIResponse* response) override {
    const image::ClusterImage image = context_->table->image();
    *response = rpc::DescribeCaller(image.rules(), rpc::CallerOf(*call));
    return Finish(call, CheckStarted(image));
  }

  Reactor* ListDenials(Context* call, const v1::ListDenialsRequest* request,
                       v1::ListDenialsResponse* response) override {
    if (request->of_controller())
      return forwarded_.Read(call, request, response);
    *response = deps_.recorder->ListDenials(context_->table->image().rules());
    return Finish(call, absl::OkStatus());
  }

  Reactor* CheckAccess(Context* call, const v1::CheckAccessRequest* request,
                       v1::CheckAccessResponse* response) override {
    return forwarded_.Read(call, request, response);
  }

  Reactor* DescribeAccess(Context* call,
                          const v1::DescribeAccessRequest* request,
                          v1::DescribeAccessResponse* response) override {
    return forwarded_.Read(call, request, response);
  }

  Reactor* DescribeQuotas(Context* call,
                          const v1::DescribeQuotasRequest* request,
                          v1::DescribeQuotasResponse* response) override {
    return forwarded_.Read(call, request, response);
  }

  Reactor* CreateAcls(Context* call, const v1::CreateAclsRequest* request,
                      v1::CreateAclsResponse* response) override {
    return forwarded_.Write(call, request, response);
  }

  Reactor* DeleteAcls(Context* call, const v1::DeleteAclsRequest* request,
                      v1::DeleteAclsResponse* response) override {
    return forwarded_.Write(call, request, response);
  }

  Reactor* AlterRoles(Context* call, const v1::AlterRolesRequest* request,
                      v1::AlterRolesResponse* response) override {
    return forwarded_.Write(call, request, response);
  }

  Reactor* AlterQuotas(Context* call, const v1::AlterQuotasRequest* request,
                       v1::AlterQuotasResponse* response) override {
    return forwarded_.Write(call, request, response);
  }

  Reactor* SetAuthorization(Context* call,
                            const v1::SetAuthorizationRequest* request,
                            v1::SetAuthorizationResponse* response) override {
    const absl::Status forced =
        rpc::CheckForced(*request, context_->self.value());
    if (!deps_.open_peer_listener || forced.ok())
      return forwarded_.Write(call, request, response);
    absl::Status refusal = access::CheckMayGrant(
        context_->table->image().rules(), rpc::CallerOf(*call));
    refusal.Update(forced);
    return Finish(call, refusal);
  }

  Reactor* AlterUsers(Context* call, const v1::AlterUsersRequest* request,
                      v1::AlterUsersResponse* response) override {
    const image::ClusterImage image = context_->table->image();
    if (!CheckStarted(image).ok()) return Finish(call, CheckStarted(image));
    Reactor* const reactor = call->DefaultReactor();
    const auto done = [reactor](const absl::Status& status) {
      reactor->Finish(rpc::ToGrpc(status));
    };
    rpc::DeriveVerifiers(
        image.rules(), rpc::CallerOf(*call), *request, deps_.workers,
        [=, this](const absl::StatusOr<v1::AlterUsersRequest>& derived) {
          if (!derived.ok()) return done(derived.status());
          forwarder_->Write(rpc::CallerOf(*call), *derived, response,
                            TimeLeft(*call), done);
        });
    return reactor;
  }

 private:
  static Reactor* Finish(Context* call, const absl::Status& status) {
    Reactor* const reactor = call->DefaultReactor();
    reactor->Finish(rpc::ToGrpc(status));
    return reactor;
  }

  const BrokerContext* const context_;
  AdminForwarder* const forwarder_;
  const SecurityDeps deps_;
  const ForwardedCalls forwarded_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeSecurityService(const BrokerContext* context,
                                                   AdminForwarder* forwarder,
                                                   const SecurityDeps& deps) {
  return std::make_unique<SecurityService>(context, forwarder, deps);
}

}  // namespace barnabas::broker
