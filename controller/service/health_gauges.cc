#include "controller/service/health_gauges.h"

#include <algorithm>
#include <string>

#include "absl/strings/strip.h"

namespace barnabas::controller {

HealthGauges::HealthGauges(const Deps& deps) : deps_(deps) {
  if (deps_.registry == nullptr) return;
  for (int number = 1; number <= v1::HealthKind_MAX; ++number) {
    if (!v1::HealthKind_IsValid(number)) continue;
    const auto kind = static_cast<v1::HealthKind>(number);
    gauges_[kind] = deps_.registry->AddGauge(
        "barnabas_health_findings",
        "Findings of `cluster health`; 0 unless this controller is active.",
        {{"kind", std::string(absl::StripPrefix(v1::HealthKind_Name(kind),
                                                "HEALTH_KIND_"))}});
  }
}

void HealthGauges::Start() {
  if (gauges_.empty()) return;
  timer_ = deps_.loop->After(absl::Seconds(1), [this] {
    const absl::Duration now = deps_.loop->clock().Monotonic();
    const LogIndex version = deps_.driver->image().version();
    if (version != renewed_version_ || now - renewed_at_ >= kInterval) {
      renewed_version_ = version;
      renewed_at_ = now;
      Renew();
    }
    Start();
  });
}

void HealthGauges::Renew() {
  const bool outdated = !deps_.driver->CheckNotSuspended().ok();
  if (outdated || !deps_.driver->leading()) {
    deps_.mirrors->Review(image::ClusterImage());
    // All other findings would come from the outdated metadata.
    for (const auto& [kind, gauge] : gauges_) {
      gauge->Set(outdated && kind == v1::HEALTH_KIND_METADATA_OUTDATED ? 1 : 0);
    }
    return;
  }
  // If the workers are busy, the old values stay until the next interval.
  deps_.cluster
      ->FindProblems([gauges = gauges_](const v1::CheckHealthResponse& health) {
        for (const auto& entry : gauges) {
          entry.second->Set(static_cast<double>(
              std::count_if(health.findings().begin(), health.findings().end(),
                            [&entry](const v1::HealthFinding& finding) {
                              return finding.kind() == entry.first;
                            })));
        }
      })
      .IgnoreError();
}

}  // namespace barnabas::controller
