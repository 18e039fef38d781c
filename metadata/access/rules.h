// Rules: the mode, ACLs, roles, users and quotas of a cluster.
//
// A metadata image shares one immutable object with its successors until a
// record changes it, so its address is its version. Copies are cheap.
#ifndef BARNABAS_METADATA_ACCESS_RULES_H_
#define BARNABAS_METADATA_ACCESS_RULES_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "barnabas/internal/v1/cluster_record.pb.h"
#include "metadata/access/acl.h"
#include "metadata/access/caller.h"
#include "metadata/access/quota.h"
#include "metadata/image/persistent_map.h"

namespace barnabas::access {

inline constexpr size_t kAclsMax = 100'000;
// For users, blocked users, members of roles, and quotas.
inline constexpr size_t kEntriesMax = 10'000;
inline constexpr int32_t kIterationsMin = 4096;
inline constexpr int32_t kIterationsMax = 16384;

struct User {
  // One or two, with different mechanisms.
  std::vector<v1::ScramVerifier> verifiers;
  // The offset of its first record. A later user of this name has another one.
  int64_t created = 0;

  const v1::ScramVerifier* Find(v1::ScramMechanism mechanism) const;
};

struct QuotaLimit {
  double value = 0;
  int64_t offset = 0;
};

struct Rules : std::enable_shared_from_this<Rules> {
  v1::AuthorizationMode mode = v1::AUTHORIZATION_MODE_OFF;
  // Empty until the first user is created.
  std::string salt_key;
  // The numbers are the offsets of the records. A snapshot puts each record at
  // its offset, so that no entry grows too large.
  image::PersistentMap<Acl, int64_t> acls;
  // The keys are member and role.
  image::PersistentMap<std::pair<std::string, std::string>, int64_t> members;
  int32_t administrators = 0;
  image::PersistentMap<std::string, std::shared_ptr<const User>> users;
  image::PersistentMap<QuotaKey, QuotaLimit> quotas;
  // The keys are principals.
  image::PersistentMap<std::string, int64_t> blocked;

  bool enforced() const { return mode == v1::AUTHORIZATION_MODE_ON; }
  // A block holds in every mode, and also for administrators.
  bool Blocks(const Identity& who) const {
    return !blocked.empty() && (blocked.Find(who.principal) != nullptr ||
                                blocked.Find(who.alias) != nullptr);
  }

  // Applies one of the records of access. Error: INVALID_REQUEST, after
  // which nothing has changed.
  absl::Status Apply(const internal::v1::ClusterRecord& record, int64_t offset);
  // Fills the records that lead to these rules. `add` gets the offset.
  void WriteRecords(
      absl::FunctionRef<internal::v1::ClusterRecord*(int64_t)> add) const;
};

// The rules of a new cluster.
const std::shared_ptr<const Rules>& NoRules();

// Returns "Role:NAME" for each role of the principal or one of its groups.
std::vector<std::string> RolesOf(const Rules& rules, const Identity& who);

struct AppliedQuota {
  // Callers with equal keys share the rate.
  QuotaKey bucket;
  // Bytes or requests.
  double per_second = 0;
};

// Returns the quota with the highest precedence. Nodes have none.
std::optional<AppliedQuota> FindQuota(const Rules& rules, const Caller& caller,
                                      QuotaKind kind);

inline constexpr char kUnblockHint[] =
    "an administrator can run: barnabas security user unblock PRINCIPAL";
// Error: UNAUTHENTICATED.
absl::Status CheckNotBlocked(const Rules& rules, const Identity& who);

// Returns CREDENTIALS_EXPIRED if a session must end.
absl::Status CheckValidity(const Rules& rules, const Validity& validity,
                           int64_t now_ms);

}  // namespace barnabas::access

#endif  // BARNABAS_METADATA_ACCESS_RULES_H_
