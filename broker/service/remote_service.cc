#include "broker/service/remote_service.h"

#include <atomic>
#include <utility>

#include "barnabas/v1/remote.grpc.pb.h"
#include "broker/remote/remote_admin.h"
#include "broker/requests/topic_lookup.h"
#include "broker/service/grpc_call.h"
#include "client/serving/access/guarded_services.h"
#include "metadata/access/authorizer.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// A cancelled call does not wait for the store, so the broker can stop.
class StoreCall final : public grpc::ServerUnaryReactor {
 public:
  // Whoever sets it ends the call.
  const std::shared_ptr<std::atomic<bool>> ended =
      std::make_shared<std::atomic<bool>>();

  void OnCancel() override {
    if (!ended->exchange(true)) Finish(grpc::Status::CANCELLED);
  }
  void OnDone() override { delete this; }
};

class RemoteService final : public v1::Remote::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  explicit RemoteService(const ServiceContext* context) : context_(context) {}

  Reactor* DescribeRemote(Context* call, const v1::DescribeRemoteRequest*,
                          v1::DescribeRemoteResponse* response) override {
    return Begin(response, [this, call](RemoteAdmin* admin, const auto&,
                                        const auto& done) {
      admin->Describe([done, image = context_->table->image(),
                       caller = rpc::CallerOf(*call)](
                          absl::StatusOr<v1::DescribeRemoteResponse> all) {
        const auto sees = [&](const std::string& topic) {
          return access::MaySee(image.rules(), caller, access::Topic(topic));
        };
        for (const v1::RemoteTopic& each :
             std::exchange(*all->mutable_topics(), {})) {
          if (sees(each.name())) *all->add_topics() = each;
        }
        for (const std::string& each :
             std::exchange(*all->mutable_topics_without_backup(), {})) {
          if (sees(each)) all->add_topics_without_backup(each);
        }
        done(std::move(all));
      });
    });
  }
  Reactor* ListPoints(Context*, const v1::ListPointsRequest*,
                      v1::ListPointsResponse* response) override {
    return Begin(response, [](RemoteAdmin* admin, const auto&,
                              const auto& done) { admin->ListPoints(done); });
  }
  Reactor* VerifyRemote(Context*, const v1::VerifyRemoteRequest* request,
                        v1::VerifyRemoteResponse* response) override {
    return Begin(response,
                 [request](RemoteAdmin* admin, const auto& is_cancelled,
                           const auto& done) {
                   admin->Verify(request->full(), is_cancelled, done);
                 });
  }
  Reactor* CheckRemote(Context*, const v1::CheckRemoteRequest*,
                       v1::CheckRemoteResponse* response) override {
    return Begin(response, [](RemoteAdmin* admin, const auto&,
                              const auto& done) { admin->Check(done); });
  }
  Reactor* ReclaimRemote(Context*, const v1::ReclaimRemoteRequest* request,
                         v1::ReclaimRemoteResponse* response) override {
    return Begin(response,
                 [request](RemoteAdmin* admin, const auto&, const auto& done) {
                   admin->Reclaim(request->validate_only(), done);
                 });
  }
  Reactor* DescribeBackup(Context* call,
                          const v1::DescribeBackupRequest* request,
                          v1::DescribeBackupResponse* response) override {
    return Begin(
        response, [=, this](RemoteAdmin* admin, const auto& is_cancelled,
                            const auto& done) {
          const absl::Status permitted = CheckMayRead(*call, request->topic());
          if (!permitted.ok()) return done(permitted);
          admin->DescribeBackup(
              *request, is_cancelled,
              [done, image = context_->table->image(),
               caller = rpc::CallerOf(*call)](
                  absl::StatusOr<v1::DescribeBackupResponse> all) {
                if (!all.ok()) return done(all.status());
                for (const v1::BackupGroup& each :
                     std::exchange(*all->mutable_groups(), {})) {
                  if (access::MaySee(image.rules(), caller,
                                     access::Group(each.group()))) {
                    *all->add_groups() = each;
                  } else {
                    all->set_hidden_groups(all->hidden_groups() + 1);
                  }
                }
                done(std::move(all));
              });
        });
  }
  Reactor* ReadBackup(Context* call, const v1::ReadBackupRequest* request,
                      v1::ReadBackupResponse* response) override {
    return Begin(
        response, [=, this](RemoteAdmin* admin, const auto&, const auto& done) {
          const absl::Status permitted = CheckMayRead(*call, request->topic());
          permitted.ok() ? admin->ReadBackup(*request, done) : done(permitted);
        });
  }

 private:
  absl::Status CheckMayRead(Context& call, const std::string& topic) const {
    return access::Check(context_->table->image().rules(), rpc::CallerOf(call),
                         v1::OPERATION_READ, access::Topic(topic));
  }

  template <typename Response, typename Method>
  Reactor* Begin(Response* response, Method method) {
    auto* const reactor = new StoreCall();
    const auto done = [ended = reactor->ended,
                       finish = FinishWith(*context_, reactor, response)](
                          absl::StatusOr<Response> result) {
      if (!ended->exchange(true)) finish(std::move(result));
    };
    absl::Status ready = CheckStarted(context_->table->image());
    RemoteAdmin* const admin = ready.ok() ? context_->remote() : nullptr;
    if (admin != nullptr) {
      method(
          admin, [ended = reactor->ended] { return ended->load(); }, done);
    } else {
      ready.Update(MakeError(ErrorCode::kShuttingDown, "the broker is stopping",
                             "call another broker"));
      done(ready);
    }
    return reactor;
  }

  const ServiceContext* const context_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeRemoteService(
    const ServiceContext* context) {
  return std::make_unique<RemoteService>(context);
}

}  // namespace barnabas::broker
