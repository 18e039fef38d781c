// The requests about settings, ACLs, quotas and the other contents of a
// cluster.
//
// tools/mirror/source.h and kafka_source.h describe the calls. All texts in the
// results are valid UTF-8.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_ADMIN_CALLS_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_ADMIN_CALLS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/kafka_client/broker_pool.h"
#include "tools/kafka_client/kafka_source.h"
#include "tools/kafka_client/responses.h"

namespace barnabas::kafka_client {

Results<mirror::SourceSettings> ReadTopicSettings(
    BrokerPool& pool, const std::vector<std::string>& names, int32_t broker);
absl::StatusOr<mirror::Settings> ReadBrokerSettings(BrokerPool& pool,
                                                    bool with_defaults);

absl::StatusOr<std::vector<v1::Acl>> ReadAcls(BrokerPool& pool);
absl::Status AddAcls(BrokerPool& pool, const std::vector<v1::Acl>& acls);
absl::Status RemoveAcls(BrokerPool& pool, const std::vector<v1::Acl>& acls);
absl::StatusOr<std::vector<v1::Quota>> ReadQuotas(BrokerPool& pool);

SourceInventory ReadInventory(BrokerPool& pool, const std::string& principal);

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_ADMIN_CALLS_H_
