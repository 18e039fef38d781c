#include "tools/cli/sql/sql_session.h"

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/sql/prompt.h"

namespace barnabas::cli {

void AddTableFlags(TableChoices* choices, std::vector<Flag>* flags) {
  flags->push_back({.names = "--table",
                    .value = "NAME=TOPIC",
                    .help = "Another name for a topic; may be repeated.",
                    .set = AddKeyValue(&choices->aliases)});
  flags->push_back({.names = "--field",
                    .value = "TOPIC=A,B",
                    .help = "Fields that the oldest and newest records lack, "
                            "as in an empty topic.",
                    .set = AddKeyValue(&choices->fields)});
}

absl::StatusOr<SqlAccess> SqlSession::Connect() {
  const ShapeOptions& shape = session_.flags().form.shape;
  if (!shape.columns.empty() || !shape.filter.empty() || !shape.sort_by.empty())
    return UsageError("--columns, --filter and --sort-by do not apply to SQL",
                      "use SELECT, WHERE and ORDER BY");
  SqlAccess access;
  ASSIGN_OR_RETURN(access.admin, cli::Connect(session_));
  ASSIGN_OR_RETURN(access.reading.client, ClientOptionsFor(session_));
  access.schemas = std::make_shared<SchemaCache>(access.reading.client);
  access.warn = [this](const std::string& message) {
    if (progress_.has_value()) progress_->Done();
    // These warnings say that a result may be wrong, so -q does not hide them.
    // WarnDespiteQuiet would not repeat one for a later statement.
    session_.world().err->Write("warning: " + Visible(message) + "\n");
    session_.world().err->Flush().IgnoreError();
  };
  access.reading.on_delay = access.warn;
  access.on_read = [this](int64_t records) {
    if (session_.interrupt().Raised() || PromptWasInterrupted())
      return absl::CancelledError("interrupted");
    records_ += records;
    const absl::Duration now = session_.clock().Monotonic();
    if (progress_.has_value() && now >= shown_from_)
      progress_->Update(now, records_);
    return absl::OkStatus();
  };
  return access;
}

void SqlSession::BeginProgress() {
  records_ = 0;
  if (session_.flags().talk.quiet || session_.flags().talk.no_progress) return;
  progress_.emplace(session_.world().err, session_.world().terminal, "records",
                    0);
  // The rate counts from the first update.
  progress_->Update(session_.clock().Monotonic(), 0);
  progress_->Done();
  shown_from_ = session_.clock().Monotonic() + absl::Milliseconds(500);
}

}  // namespace barnabas::cli
