// What the commands that call the service Security have in common.
#ifndef BARNABAS_TOOLS_CLI_SECURITY_CHANGES_H_
#define BARNABAS_TOOLS_CLI_SECURITY_CHANGES_H_

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "barnabas/v1/security.pb.h"
#include "client/admin/security_admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

inline constexpr size_t kChangesPerCall = 1000;

// Sends `items` in as many calls as they need, and joins the responses. The
// result has one entry for each item. `add` appends an item to a request. If a
// call fails, the changes of the earlier calls remain.
template <typename Request, typename Response, typename Item>
absl::StatusOr<Response> SendChanges(
    Session& session, client::SecurityAdmin& admin,
    absl::StatusOr<Response> (client::SecurityAdmin::*call)(const Request&),
    Item* (Request::*add)(), const std::vector<Item>& items) {
  Response all;
  for (size_t begin = 0; begin < items.size(); begin += kChangesPerCall) {
    const size_t end = std::min(items.size(), begin + kChangesPerCall);
    Request request;
    request.set_validate_only(session.dry_run());
    request.set_request_id(session.RequestId() +
                           (begin == 0 ? "" : absl::StrCat("-", begin)));
    for (size_t i = begin; i < end; ++i) *(request.*add)() = items[i];
    const absl::StatusOr<Response> reply = (admin.*call)(request);
    if (!reply.ok()) {
      if (begin == 0) return reply.status();
      return WithPrefix(reply.status(), absl::StrCat("after ", begin, " of ",
                                                     items.size(), " changes"));
    }
    all.MergeFrom(*reply);
    if (static_cast<size_t>(all.results_size()) != end) {
      return MakeError(ErrorCode::kInternal,
                       "the response does not have a result for each change",
                       "compare the versions: barnabas version");
    }
  }
  return all;
}

// `done` is the message for a change, and `unchanged` that for no change.
inline Outcome AccessOutcome(const Session& session, const std::string& name,
                             const v1::AccessResult& result,
                             const std::string& done,
                             const std::string& unchanged) {
  if (result.has_error()) return {name, FromProto(result.error())};
  if (!result.changed()) return {name, {}, unchanged};
  return {name, {}, session.dry_run() ? done + " (dry run)" : done};
}

// The result of a deletion that has found nothing: exit 4, or OK with
// --if-exists.
inline absl::Status NothingToDelete(const Session& session,
                                    const std::string& message,
                                    const std::string& hint) {
  if (session.flags().writes.if_exists) return absl::OkStatus();
  return WithExitCode(UsageError(message, hint),
                      static_cast<int>(ExitCode::kNotFound));
}

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SECURITY_CHANGES_H_
