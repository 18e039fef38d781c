// Applies the present access rules to the caller of a request. Thread-safe.
#ifndef BARNABAS_BROKER_KAFKA_RIGHTS_H_
#define BARNABAS_BROKER_KAFKA_RIGHTS_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "broker/kafka/call.h"
#include "broker/kafka/errors.h"
#include "broker/requests/topic_lookup.h"
#include "metadata/access/authorizer.h"

namespace barnabas::broker {

inline absl::Status Authorize(const KafkaCall& call, v1::Operation operation,
                              const access::Resource& resource) {
  return Authorize(call.caller(), operation, call.context().table->image(),
                   resource);
}

inline absl::Status AuthorizeTransaction(const KafkaCall& call,
                                         const std::string& id) {
  // These requests always belong to a transaction.
  if (id.empty())
    return Authorize(call, v1::OPERATION_WRITE, access::TransactionalId(id));
  return AuthorizeTransaction(call.caller(), call.context().table->image(), id);
}

inline bool MaySee(const KafkaCall& call, const access::Resource& resource) {
  return access::MaySee(call.context().table->image().rules(), call.caller(),
                        resource);
}

inline int32_t OperationsOn(const KafkaCall& call,
                            const access::Resource& resource, int32_t all) {
  return access::PermittedOperations(call.context().table->image().rules(),
                                     call.caller(), resource, all);
}

// Checks a right on the cluster. Returns true after it has sent a refusal.
template <typename Response>
bool RefusesCluster(KafkaCall& call, v1::Operation operation) {
  const absl::Status allowed = Authorize(call, operation, access::Cluster());
  if (allowed.ok()) return false;
  Response response;
  response.error_code = call.ErrorOf(allowed);
  if constexpr (requires { response.error_message; })
    response.error_message = KafkaMessageOf(allowed);
  call.Reply(response);
  return true;
}

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_RIGHTS_H_
