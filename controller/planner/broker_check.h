// Checks that a request comes from the present registration of a broker. The
// function is pure.
#ifndef BARNABAS_CONTROLLER_PLANNER_BROKER_CHECK_H_
#define BARNABAS_CONTROLLER_PLANNER_BROKER_CHECK_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/error.h"

namespace barnabas::planner {

// `refusal` begins the message, for example "partitions not changed".
inline absl::Status CheckBrokerEpoch(const image::ClusterImage& image,
                                     int32_t id, int64_t epoch,
                                     const char* refusal) {
  const image::BrokerState* broker = image.FindBroker(BrokerId(id));
  if (broker == nullptr) {
    return MakeError(ErrorCode::kBrokerNotRegistered,
                     absl::StrCat(refusal, ": no broker has the id ", id),
                     "barnabas broker list");
  }
  if (broker->epoch.value() == epoch) return absl::OkStatus();
  return MakeError(ErrorCode::kStaleBrokerEpoch,
                   absl::StrCat(refusal, ": broker ", id, " has the epoch ",
                                broker->epoch.value(), ", the request ", epoch),
                   "register again");
}

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_BROKER_CHECK_H_
