#include "controller/service/security_service.h"

#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/security.grpc.pb.h"
#include "client/serving/access/security_calls.h"
#include "controller/service/unary_answers.h"
#include "metadata/view/access_question.h"
#include "metadata/view/access_view.h"
#include "storage/env/credentials/scram.h"

namespace barnabas::controller {
namespace {

class SecurityService final : public v1::Security::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;
  using Image = image::ClusterImage;

  explicit SecurityService(const SecurityDeps& deps) : deps_(deps) {}

  Reactor* WhoAmI(Context* call, const v1::WhoAmIRequest*,
                  v1::WhoAmIResponse* response) override {
    return AnswerRead(
        *deps_.driver, call, response, [call](const Image& image) {
          return rpc::DescribeCaller(image.rules(), rpc::CallerOf(*call));
        });
  }

  Reactor* CheckAccess(Context* call, const v1::CheckAccessRequest* request,
                       v1::CheckAccessResponse* response) override {
    return AnswerCurrentRead(
        deps_.driver, call, response, [=](const Image& image) {
          return view::CheckAccess(image.rules(), rpc::CallerOf(*call),
                                   *request);
        });
  }

  Reactor* DescribeAccess(Context* call,
                          const v1::DescribeAccessRequest* request,
                          v1::DescribeAccessResponse* response) override {
    return AnswerCurrentRead(deps_.driver, call, response,
                             [=](const Image& image) {
                               return view::DescribeAccess(image, *request);
                             });
  }

  Reactor* DescribeQuotas(Context* call, const v1::DescribeQuotasRequest*,
                          v1::DescribeQuotasResponse* response) override {
    return AnswerCurrentRead(deps_.driver, call, response,
                             &view::DescribeQuotas);
  }

  Reactor* ListDenials(Context* call, const v1::ListDenialsRequest* request,
                       v1::ListDenialsResponse* response) override {
    const auto list = [this](const Image& image) {
      return deps_.recorder->ListDenials(image.rules());
    };
    return request->of_controller()
               ? AnswerCurrentRead(deps_.driver, call, response, list)
               : AnswerRead(*deps_.driver, call, response, list);
  }

  Reactor* CreateAcls(Context* call, const v1::CreateAclsRequest* request,
                      v1::CreateAclsResponse* response) override {
    return SubmitWrite(deps_.driver, call, request, response);
  }

  Reactor* DeleteAcls(Context* call, const v1::DeleteAclsRequest* request,
                      v1::DeleteAclsResponse* response) override {
    return SubmitWrite(deps_.driver, call, request, response);
  }

  Reactor* AlterRoles(Context* call, const v1::AlterRolesRequest* request,
                      v1::AlterRolesResponse* response) override {
    return SubmitWrite(deps_.driver, call, request, response);
  }

  Reactor* AlterQuotas(Context* call, const v1::AlterQuotasRequest* request,
                       v1::AlterQuotasResponse* response) override {
    return SubmitWrite(deps_.driver, call, request, response);
  }

  Reactor* SetAuthorization(Context* call,
                            const v1::SetAuthorizationRequest* request,
                            v1::SetAuthorizationResponse* response) override {
    const absl::Status forced = rpc::CheckForced(*request, deps_.self.value());
    if (!deps_.open_peer_listener || forced.ok())
      return SubmitWrite(deps_.driver, call, request, response);
    Reactor* const reactor = call->DefaultReactor();
    reactor->Finish(rpc::ToGrpc(forced));
    return reactor;
  }

  Reactor* AlterUsers(Context* call, const v1::AlterUsersRequest* request,
                      v1::AlterUsersResponse* response) override {
    constexpr size_t kSaltKeyBytes = 32;
    Reactor* const reactor = call->DefaultReactor();
    rpc::DeriveVerifiers(
        deps_.driver->image().rules(), rpc::CallerOf(*call), *request,
        deps_.workers,
        [=, this](absl::StatusOr<v1::AlterUsersRequest> derived) {
          absl::Status status = derived.status();
          status.Update(CheckForwardedPosition(*deps_.driver, *call));
          if (!status.ok()) return reactor->Finish(rpc::ToGrpc(status));
          deps_.driver->Submit(
              planner::UserChanges{*std::move(derived),
                                   credentials::RandomBytes(kSaltKeyBytes)},
              FinishWith(reactor, response), rpc::CallerOf(*call));
        });
    return reactor;
  }

 private:
  const SecurityDeps deps_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeSecurityService(const SecurityDeps& deps) {
  return std::make_unique<SecurityService>(deps);
}

}  // namespace barnabas::controller
