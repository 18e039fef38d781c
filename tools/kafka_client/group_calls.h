// The requests to the coordinators of groups.
//
// tools/mirror/source.h and kafka_source.h describe the calls. Filters run on
// the caller's thread. ReadGroups asks all coordinators in parallel, each for
// hundreds of groups in one round trip.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_GROUP_CALLS_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_GROUP_CALLS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/kafka_client/broker_pool.h"
#include "tools/kafka_client/responses.h"
#include "tools/mirror/source.h"

namespace barnabas::kafka_client {

absl::StatusOr<mirror::SourceGroups> ReadGroups(BrokerPool& pool,
                                                NameFilter wants_group,
                                                NameFilter wants_topic,
                                                bool stable);
absl::StatusOr<std::vector<std::string>> ListShareGroups(BrokerPool& pool);

absl::StatusOr<mirror::CommittedOffsets> ReadGroupOffsets(
    BrokerPool& pool, const std::string& group);
absl::Status CommitGroupOffsets(BrokerPool& pool, const std::string& group,
                                const mirror::CommittedOffsets& offsets);

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_GROUP_CALLS_H_
