// The requests to the leaders of partitions.
//
// tools/mirror/source.h describes the reading calls. Different leaders are
// asked in parallel. A call names each partition at most once.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_RECORD_CALLS_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_RECORD_CALLS_H_

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/kafka_client/broker_pool.h"
#include "tools/kafka_client/responses.h"
#include "tools/mirror/source.h"

namespace barnabas::kafka_client {

Results<int64_t> ListBounds(BrokerPool& pool, const Positions& positions,
                            mirror::Bound bound);
Results<mirror::EpochEnd> ListEpochEnds(BrokerPool& pool,
                                        const Positions& positions);
absl::StatusOr<mirror::Fetched> FetchBatches(BrokerPool& pool,
                                             const Positions& positions,
                                             const mirror::FetchLimits& limits);

// kafka_source.h describes these two.
absl::StatusOr<int64_t> InitProducer(BrokerPool& pool);
Results<int64_t> ProduceBatches(BrokerPool& pool, const Positions& positions,
                                const std::vector<std::string_view>& batches);

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_RECORD_CALLS_H_
