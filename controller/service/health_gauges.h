// HealthGauges: publishes the findings of `cluster health` as metrics.
//
// barnabas_health_findings has one series for each kind of finding, so that
// alerts can watch every kind. The values are renewed every kInterval, and
// within a second after a change of the metadata, such as a loss. They are 0 on
// controllers that are not active. Start and Stop run on the loop.
#ifndef BARNABAS_CONTROLLER_SERVICE_HEALTH_GAUGES_H_
#define BARNABAS_CONTROLLER_SERVICE_HEALTH_GAUGES_H_

#include <map>

#include "absl/time/time.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "controller/service/active_driver.h"
#include "controller/service/cluster_admin_service.h"
#include "storage/env/event_loop.h"
#include "storage/env/metrics.h"

namespace barnabas::controller {

class HealthGauges {
 public:
  static constexpr absl::Duration kInterval = absl::Seconds(10);

  // All must outlive this object.
  struct Deps {
    env::EventLoop* loop = nullptr;
    const ActiveDriver* driver = nullptr;
    ClusterAdminService* cluster = nullptr;
    // May be null, for no metrics.
    env::Registry* registry = nullptr;
    MirrorsService* mirrors = nullptr;
  };

  explicit HealthGauges(const Deps& deps);

  void Start();
  void Stop() { deps_.loop->Cancel(timer_); }

 private:
  void Renew();

  const Deps deps_;
  std::map<v1::HealthKind, env::Gauge*> gauges_;
  env::TimerId timer_ = 0;
  LogIndex renewed_version_;
  absl::Duration renewed_at_ = -absl::InfiniteDuration();
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_HEALTH_GAUGES_H_
