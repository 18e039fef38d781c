// Suggestion: the ACLs that would allow what the nodes have counted as denied.
//
// Clients choose the names in the counts. A suggestion therefore never has a
// wildcard, a right for anonymous callers, or the right to grant rights.
#ifndef BARNABAS_TOOLS_CLI_SECURITY_SUGGESTION_H_
#define BARNABAS_TOOLS_CLI_SECURITY_SUGGESTION_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "barnabas/v1/security.pb.h"
#include "metadata/access/acl.h"

namespace barnabas::cli {

struct Suggestion {
  struct Evidence {
    // The first denial, with the sum of the counts.
    v1::Denial denial;
    // What the reader must know. May be empty.
    std::string remark;
  };

  std::map<access::Acl, Evidence> acls;
  // Denials for which it proposes nothing. The remark gives the reason.
  std::map<access::Acl, Evidence> skipped;
};

Suggestion PlanSuggestion(const std::vector<v1::Denial>& denials);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SECURITY_SUGGESTION_H_
