// Decides whether a caller may carry out an operation on a resource.
//
// A blocked user may do nothing, in every mode. Nodes and other members of the
// role "admin" may do everything. For others, a deny wins, and without an allow
// the answer is no. A decision does not depend on whether the resource exists.
// Its time grows with the groups and roles of the caller, and with the
// logarithm of the number of ACLs.
//
// A refusal is TOPIC_PERMISSION_DENIED for a topic, and otherwise
// PERMISSION_DENIED.
#ifndef BARNABAS_METADATA_ACCESS_AUTHORIZER_H_
#define BARNABAS_METADATA_ACCESS_AUTHORIZER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "metadata/access/acl.h"
#include "metadata/access/caller.h"
#include "metadata/access/rules.h"

namespace barnabas::access {

struct Decision {
  bool allowed = false;
  // The deciding ACL, which is a part of the rules. Null for administrators and
  // nodes, and if none matches.
  const Acl* acl = nullptr;
  bool blocked = false;
};

// Caches and records the decisions of one call, stream or connection.
// Thread-safe.
class Session {
 public:
  struct Event {
    const Rules& rules;
    const Caller& caller;
    v1::Operation operation;
    Resource resource;
  };

  virtual ~Session() = default;
  // Whether it has recorded that these rules allow it.
  virtual bool HasAllowed(const Event& event) = 0;
  // `refused` is false if the mode ignores the decision.
  virtual void Record(const Event& event, const Decision& decision,
                      bool refused) = 0;
};

// What listeners report to. Thread-safe.
class Recorder {
 public:
  virtual ~Recorder() = default;
  // A session belongs to one identity. A caller with `change` needs its own.
  virtual std::shared_ptr<Session> NewSession() = 0;
  // Counts a login, and audits a failed one. `result` contains no credential.
  virtual void OnLogin(const Caller& caller, const absl::Status& result) = 0;
};

// The answer of the mode `on`.
Decision Decide(const Rules& rules, const Identity& who,
                v1::Operation operation, const Resource& resource);
std::string ReasonOf(const Identity& who, const Decision& decision);
// The command that changes a refusal.
std::string RemedyOf(const Identity& who, v1::Operation operation,
                     const Resource& resource, const Decision& decision);

// For filters of lists. It follows the mode, and records nothing.
inline bool Permits(const Rules& rules, const Identity& who,
                    v1::Operation operation, const Resource& resource) {
  return rules.enforced() ? Decide(rules, who, operation, resource).allowed
                          : !rules.Blocks(who);
}
inline bool MaySee(const Rules& rules, const Identity& who,
                   const Resource& resource) {
  return Permits(rules, who, v1::OPERATION_DESCRIBE, resource);
}
// Kafka's bit set `authorized_operations`: those of `all` that are permitted.
int32_t PermittedOperations(const Rules& rules, const Identity& who,
                            const Resource& resource, int32_t all);

// For what a request names. It follows the mode, and records the decision.
absl::Status Check(const Rules& rules, const Caller& caller,
                   v1::Operation operation, const Resource& resource);
// The same operation on the cluster suffices too.
absl::Status CheckOrCluster(const Rules& rules, const Caller& caller,
                            v1::Operation operation, const Resource& resource);
// For a resource that the request names by a number or an id. The error has its
// name only if the caller may describe it.
absl::Status CheckUnnamed(const Rules& rules, const Caller& caller,
                          v1::Operation operation, const Resource& resource);
// Whether an ACL lets it write some topic, in any mode.
Decision DecideWriteSomeTopic(const Rules& rules, const Identity& who);
// WRITE on some topic, or IDEMPOTENT_WRITE on the cluster.
absl::Status CheckMayProduce(const Rules& rules, const Caller& caller);
// ALTER on the cluster, in every mode once there is an administrator.
absl::Status CheckMayGrant(const Rules& rules, const Caller& caller);

// The type of resource that a check of this node has refused, if one has.
std::optional<v1::ResourceType> RefusedTypeOf(const absl::Status& status);

// Notes in the error of a login whose password was wrong. The note is for the
// audit line, and is not sent to the caller.
absl::Status WithTriedUser(absl::Status error, const std::string& user);
std::optional<std::string> TriedUserOf(const absl::Status& error);

}  // namespace barnabas::access

#endif  // BARNABAS_METADATA_ACCESS_AUTHORIZER_H_
