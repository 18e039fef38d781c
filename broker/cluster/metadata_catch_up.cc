#include "broker/cluster/metadata_catch_up.h"

#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "barnabas/internal/v1/schema_store.pb.h"
#include "proto/types/error.h"

namespace barnabas::broker {

void MetadataCatchUp::Run(Done done) {
  absl::ReleasableMutexLock lock(&mutex_);
  if (stopped_) {
    lock.Release();
    return done(MakeError(ErrorCode::kControllerNotAvailable,
                          "the broker is stopping", "call another broker"));
  }
  waiting_.push_back(std::move(done));
  if (!std::exchange(idle_, false)) return;
  lock.Release();
  ReadNext();
}

void MetadataCatchUp::ReadNext() {
  std::vector<Done> callers;
  {
    const absl::MutexLock lock(&mutex_);
    callers.swap(waiting_);
    idle_ = callers.empty();
    if (idle_) return;
  }
  const auto response =
      std::make_shared<internal::v1::GetCurrentVersionResponse>();
  forwarder_->ReadAndApply(
      access::NodeCaller(self_.value()),
      internal::v1::GetCurrentVersionRequest(), response.get(), kTimeout,
      [this, response, callers = std::move(callers)](absl::Status status) {
        {
          const absl::MutexLock lock(&mutex_);
          failing_ = !status.ok();
        }
        if (!status.ok())
          status = MakeError(
              ErrorCode::kControllerNotAvailable,
              absl::StrCat(
                  "this broker cannot confirm that its schemas are current: ",
                  status.message()),
              "try again, or see barnabas cluster health");
        for (const Done& done : callers) done(status);
        ReadNext();
      });
}

bool MetadataCatchUp::CheckFailing() {
  {
    const absl::MutexLock lock(&mutex_);
    if (!failing_ || !idle_) return failing_;
  }
  Run([](const absl::Status&) {});
  return true;
}

void MetadataCatchUp::Stop() {
  const absl::MutexLock lock(&mutex_);
  stopped_ = true;
  mutex_.Await(absl::Condition(&idle_));
}

}  // namespace barnabas::broker
