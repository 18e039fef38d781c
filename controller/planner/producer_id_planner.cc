#include "controller/planner/producer_id_planner.h"

#include <cstdint>
#include <limits>

#include "absl/strings/str_cat.h"
#include "controller/planner/broker_check.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/error.h"
#include "proto/types/ids.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {
namespace {

constexpr uint64_t kGapBlocksMax = 1 << 20;
// It leaves half of the ids below 2^46 to `quorum recover`.
constexpr int64_t kGapsEnd = int64_t{1} << 45;

}  // namespace

absl::StatusOr<command::Planned<internal::v1::AllocateProducerIdsResponse>>
PlanProducerIds(const PlanContext& context,
                const internal::v1::AllocateProducerIdsRequest& request) {
  RETURN_IF_ERROR(CheckBrokerEpoch(context.image, request.broker_id(),
                                   request.broker_epoch(),
                                   "producer ids not given"));
  int64_t first = context.image.totals().next_producer_id.value();
  if (context.first_producer_ids && first < kGapsEnd) {
    first +=
        static_cast<int64_t>(context.seed % kGapBlocksMax) * kProducerIdBlock;
  }
  if (first > std::numeric_limits<int64_t>::max() - kProducerIdBlock) {
    return MakeError(ErrorCode::kLimitExceeded,
                     "producer ids not given: all 2^63 are used up",
                     "make a new cluster");
  }
  command::Planned<internal::v1::AllocateProducerIdsResponse> planned;
  internal::v1::ProducerIdsRecord* record =
      planned.records.emplace_back().mutable_producer_ids();
  record->set_broker_id(request.broker_id());
  record->set_broker_epoch(request.broker_epoch());
  record->set_next(first + kProducerIdBlock);
  planned.response.set_first(first);
  planned.response.set_count(kProducerIdBlock);
  return planned;
}

}  // namespace barnabas::planner
