#include "controller/service/mirrors_service.h"

#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "client/serving/gate.h"
#include "controller/service/unary_answers.h"
#include "proto/types/error.h"

namespace barnabas::controller {

template <typename Response, typename Use>
MirrorsService::Reactor* MirrorsService::UseBoard(Context* call,
                                                  Response* response, Use use) {
  Reactor* const reactor = call->DefaultReactor();
  deps_.driver->ReadCurrent(
      [this, reactor, response, use](const absl::Status& current) {
        if (!current.ok()) return reactor->Finish(rpc::ToGrpc(current));
        const bool taken = deps_.workers->Run([this, reactor, response, use] {
          FinishRead(deps_.driver->image(), reactor, response,
                     [&](const image::ClusterImage& image) {
                       const absl::MutexLock lock(&mutex_);
                       return use(board_, image, deps_.clock->WallMs());
                     });
        });
        if (!taken)
          reactor->Finish(rpc::ToGrpc(MakeError(
              ErrorCode::kOverloaded,
              "too many requests wait for the controller", "try again later")));
      });
  return reactor;
}

MirrorsService::Reactor* MirrorsService::AlterMirror(
    Context* call, const v1::AlterMirrorRequest* request,
    v1::AlterMirrorResponse* response) {
  return SubmitWrite(deps_.driver, call, request, response);
}

MirrorsService::Reactor* MirrorsService::DescribeMirrors(
    Context* call, const v1::DescribeMirrorsRequest* request,
    v1::DescribeMirrorsResponse* response) {
  return UseBoard(call, response,
                  [request, caller = rpc::CallerOf(*call)](
                      const view::MirrorBoard& board,
                      const image::ClusterImage& image, int64_t now_ms) {
                    return board.Describe(image, caller, *request, now_ms);
                  });
}

MirrorsService::Reactor* MirrorsService::MirrorHeartbeat(
    Context* call, const v1::MirrorHeartbeatRequest* request,
    v1::MirrorHeartbeatResponse* response) {
  return UseBoard(call, response,
                  [request](view::MirrorBoard& board,
                            const image::ClusterImage& image, int64_t now_ms) {
                    return board.OnHeartbeat(image, *request, now_ms);
                  });
}

std::vector<v1::HealthFinding> MirrorsService::Review(
    const image::ClusterImage& image) {
  const absl::MutexLock lock(&mutex_);
  std::vector<v1::HealthFinding> findings;
  for (const auto& [name, definition] : image.mirrors()) {
    const v1::DescribedMirror mirror =
        board_.Describe(image, definition, deps_.clock->WallMs());
    std::ranges::move(view::FindingsOf(mirror), std::back_inserter(findings));
    if (deps_.registry == nullptr) continue;
    env::Registry& metrics = *deps_.registry;
    const env::Labels labels = {{"mirror", name}};
    gauges_[metrics.AddGauge("barnabas_mirror_lag_seconds",
                             "The largest lag of a mirror's topics; 0 unless "
                             "this controller is active.",
                             labels)] =
        static_cast<double>(mirror.lag_ms()) / 1000;
    gauges_[metrics.AddGauge(
        "barnabas_mirror_groups_lag_seconds",
        "The age of the group offsets that a mirror has copied.", labels)] =
        static_cast<double>(mirror.groups_lag_ms()) / 1000;
    gauges_[metrics.AddGauge("barnabas_mirror_runners",
                             "Processes that copy a mirror.", labels)] =
        mirror.runners_size();
    gauges_[metrics.AddGauge(
        "barnabas_mirror_stopped_topics",
        "Topics whose source no longer continues the copy.", labels)] =
        mirror.stopped();
  }
  for (auto& [gauge, value] : gauges_) gauge->Set(std::exchange(value, 0));
  return findings;
}

}  // namespace barnabas::controller
