// Warnings about rules that are valid, but probably lack the intended effect.
#ifndef BARNABAS_TOOLS_CLI_SECURITY_WARNINGS_H_
#define BARNABAS_TOOLS_CLI_SECURITY_WARNINGS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/security_admin.h"
#include "metadata/access/acl.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

void WarnAboutPrincipal(Session& session, const std::string& principal);
void WarnAboutAcl(Session& session, const access::Acl& acl);

// Warns about denies for administrators. It omits that if the caller may not
// list the roles.
absl::Status WarnAboutDenies(Session& session, client::SecurityAdmin& admin,
                             const std::vector<access::Acl>& acls);

// Names the groups through which the removed members may keep the role, or
// returns "".
absl::StatusOr<std::string> NoteOnGroupsOfRole(
    client::SecurityAdmin& admin, const std::string& role,
    const std::vector<std::string>& removed);

// Warns if the first administrators may be unable to log in. Call it before
// they are added.
absl::Status WarnAboutAdministrators(Session& session,
                                     client::SecurityAdmin& admin,
                                     const std::vector<std::string>& members);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SECURITY_WARNINGS_H_
