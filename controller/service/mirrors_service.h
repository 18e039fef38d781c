// MirrorsService: barnabas.v1.Mirrors on a controller, without MirrorAppend.
//
// It owns the MirrorBoard, which it uses on worker threads. Thread-safe.
#ifndef BARNABAS_CONTROLLER_SERVICE_MIRRORS_SERVICE_H_
#define BARNABAS_CONTROLLER_SERVICE_MIRRORS_SERVICE_H_

#include <map>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "barnabas/v1/mirrors.grpc.pb.h"
#include "controller/service/active_driver.h"
#include "metadata/view/mirror_board.h"
#include "storage/env/event_loop.h"
#include "storage/env/metrics.h"

namespace barnabas::controller {

class MirrorsService final : public v1::Mirrors::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  struct Deps {
    const env::Clock* clock = nullptr;
    env::WorkerPool* workers = nullptr;
    ActiveDriver* driver = nullptr;
    // May be null.
    env::Registry* registry = nullptr;
  };

  explicit MirrorsService(const Deps& deps) : deps_(deps) {}

  Reactor* AlterMirror(Context* call, const v1::AlterMirrorRequest* request,
                       v1::AlterMirrorResponse* response) override;
  Reactor* DescribeMirrors(Context* call,
                           const v1::DescribeMirrorsRequest* request,
                           v1::DescribeMirrorsResponse* response) override;
  Reactor* MirrorHeartbeat(Context* call,
                           const v1::MirrorHeartbeatRequest* request,
                           v1::MirrorHeartbeatResponse* response) override;

  // Returns the rows for `cluster health`, and renews the metrics. An empty
  // image sets them to 0.
  std::vector<v1::HealthFinding> Review(const image::ClusterImage& image);

 private:
  template <typename Response, typename Use>
  Reactor* UseBoard(Context* call, Response* response, Use use);

  const Deps deps_;

  absl::Mutex mutex_;
  view::MirrorBoard board_ ABSL_GUARDED_BY(mutex_);
  std::map<env::Gauge*, double> gauges_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_MIRRORS_SERVICE_H_
