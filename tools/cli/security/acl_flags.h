// AclFlags: ACLs as flags of a command, and as lines of a file.
//
// The flags are the reverse of access::FlagsOf. The functions are pure, and
// their errors are usage errors.
#ifndef BARNABAS_TOOLS_CLI_SECURITY_ACL_FLAGS_H_
#define BARNABAS_TOOLS_CLI_SECURITY_ACL_FLAGS_H_

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/security.pb.h"
#include "metadata/access/acl.h"
#include "tools/cli/frame/command.h"

namespace barnabas::cli {

struct AclFlags {
  std::vector<std::pair<v1::Permission, std::string>> principals;
  std::vector<v1::Operation> operations;
  std::vector<std::pair<v1::ResourceType, std::string>> resources;
  std::vector<std::string> hosts;
  bool producer = false;
  bool consumer = false;
  bool literal = false;

  // Whether they name permission, principal, operation and resource.
  bool IsComplete() const;
  bool operator==(const AclFlags&) const = default;
};

// `flags` must outlive the result. `filter` adds --principal.
std::vector<Flag> AclFlagTable(AclFlags* flags, bool filter);

// Each combination of the flags. A missing flag matches everything.
absl::StatusOr<std::vector<v1::AclFilter>> FiltersOf(const AclFlags& flags);
// Each combination of complete flags. The default host is "*".
absl::StatusOr<std::vector<access::Acl>> AclsOf(const AclFlags& flags);

// Reads lines of flags, or the JSON or JSON lines of `acl list` and `acl
// suggest`. An error names the line or the item.
absl::StatusOr<std::vector<access::Acl>> ParseAclFile(std::string_view text);

// Both ignore case, '-' and '_', so they accept Kafka's spellings.
absl::StatusOr<v1::Operation> ParseOperation(const std::string& text);
absl::StatusOr<v1::ResourceType> ParseResourceType(const std::string& text);

// Gives the error of a check in metadata/access the exit code 2.
absl::Status AsUsageError(absl::Status status);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SECURITY_ACL_FLAGS_H_
