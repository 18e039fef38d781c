// SqlSession: the connection, warnings and progress of `sql` and `view`.
#ifndef BARNABAS_TOOLS_CLI_SQL_SQL_SESSION_H_
#define BARNABAS_TOOLS_CLI_SQL_SQL_SESSION_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/output/progress.h"
#include "tools/cli/sql/topic_catalog.h"

namespace barnabas::cli {

// --table and --field.
void AddTableFlags(TableChoices* choices, std::vector<Flag>* flags);

class SqlSession {
 public:
  explicit SqlSession(Session* session) : session_(*session) {}

  // The result must not outlive this object. Its statements end with Cancelled
  // after Ctrl-C.
  absl::StatusOr<SqlAccess> Connect();

  // Counts records from 0, and shows their number after half a second.
  void BeginProgress();
  // Call it before any other output.
  void EndProgress() { progress_.reset(); }
  int64_t records() const { return records_; }

 private:
  Session& session_;

  std::optional<Progress> progress_;
  absl::Duration shown_from_;
  int64_t records_ = 0;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_SQL_SESSION_H_
