#include "tools/cli/view/commands.h"

#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/admin/group_admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/env/posix_file.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/sql/sql_session.h"
#include "tools/cli/view/view_publisher.h"

namespace barnabas::cli {
namespace {

struct ViewFlags {
  std::string file;
  std::string database;
  std::string name;
  TableChoices choices;
  ViewPublisher::Targets targets;
  bool rebuild = false;
  bool until_end = false;
};

bool NeedsRebuild(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  return !absl::StartsWith(status.message(), "--publish") &&
         (code == ErrorCode::kVersionMismatch ||
          code == ErrorCode::kInconsistentTopicId ||
          code == ErrorCode::kOffsetOutOfRange ||
          code == ErrorCode::kLogTruncated);
}

bool MayPass(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  if (code == ErrorCode::kUnknownTopic || code == ErrorCode::kStorageError ||
      code == ErrorCode::kCorruptRecord ||
      code == ErrorCode::kOutOfOrderSequence)
    return false;
  return IsRetriable(code) || code == ErrorCode::kTransactionAborted ||
         absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

// After a failure of the cluster it starts again from the file, as after a
// crash.
class ViewRunner {
 public:
  ViewRunner(Session* session, ViewFlags flags, ViewDefinition definition)
      : session_(*session),
        definition_(std::move(definition)),
        flags_(std::move(flags)),
        sql_(session) {}

  absl::Status Run() {
    ASSIGN_OR_RETURN(const SqlAccess access, sql_.Connect());
    ASSIGN_OR_RETURN(groups_, ConnectGroups(session_));
    // A wrong address is reported at once.
    RETURN_IF_ERROR(access.admin->GetServerInfo().status());
    session_.interrupt().Arm();
    advanced_at_ = session_.clock().Monotonic();
    const absl::Duration patience = session_.flags().timeout.value_or(
        flags_.until_end ? absl::Minutes(1) : absl::InfiniteDuration());
    do {
      const absl::Status status = RunFromFile(access);
      sql_.EndProgress();
      if (status.ok()) return status;
      if (session_.interrupt().Raised()) break;
      if (NeedsRebuild(status))
        return WithHint(status,
                        "the tables keep their rows; --rebuild computes them "
                        "again from the records that the topics have now");
      if (!MayPass(status) ||
          session_.clock().Monotonic() - advanced_at_ > patience)
        return status;
      if (status != std::exchange(reported_, status))
        access.warn(absl::StrCat(status.message(), "; trying again"));
    } while (!session_.interrupt().WaitFor(absl::Milliseconds(500)));
    return flags_.until_end ? SilentExit(128 + session_.interrupt().signal())
                            : absl::OkStatus();
  }

 private:
  absl::Status RunFromFile(const SqlAccess& access) {
    ASSIGN_OR_RETURN(
        const auto file,
        ViewFile::Open(flags_.database, definition_, access, flags_.rebuild));
    ViewPublisher publisher(file.get(), flags_.name);
    RETURN_IF_ERROR(publisher.Prepare(flags_.targets));
    BatchFeed feed(&file->catalog(), {.positions = file->positions(),
                                      .bounded = flags_.until_end,
                                      .database = &file->database()});
    RETURN_IF_ERROR(file->Commit(feed.positions()));
    flags_.rebuild = false;
    if (reported_.ok())
      session_.PrintLine(
          absl::StrCat("view \"", flags_.name, "\" updates ", flags_.database));
    sql_.BeginProgress();
    absl::Status status = publisher.Drain();
    while (status.ok() && !feed.done())
      status = RunBatch(*file, feed, publisher);
    file->catalog().ReportRecords();
    if (status.ok() || absl::IsCancelled(status))
      ShowLag(file->positions().batch);
    return status;
  }

  absl::Status RunBatch(ViewFile& file, BatchFeed& feed,
                        ViewPublisher& publisher) {
    ASSIGN_OR_RETURN(const auto batch, feed.Collect());
    RETURN_IF_ERROR(file.database().Execute("BEGIN IMMEDIATE"));
    RETURN_IF_ERROR(feed.Present(batch));
    if (!batch.empty()) RETURN_IF_ERROR(file.Apply());
    RETURN_IF_ERROR(file.Commit(feed.positions()));
    RETURN_IF_ERROR(publisher.Drain());
    advanced_at_ = session_.clock().Monotonic();
    if (!std::exchange(reported_, {}).ok())
      session_.PrintLine("the view continues");
    if (advanced_at_ >= show_lag_at_) ShowLag(feed.positions().batch);
    return absl::OkStatus();
  }

  // The view never reads these offsets, so a failure only gives a warning.
  void ShowLag(const BatchFeed::Offsets& offsets) {
    if (offsets == shown_) return;
    v1::CommitOffsetsRequest request;
    request.set_group("view." + flags_.name);
    for (const auto& [partition, next] : offsets) {
      v1::GroupOffset& offset = *request.add_offsets();
      offset.set_topic(partition.topic);
      offset.set_partition(partition.partition);
      offset.set_offset(next);
    }
    const auto reply = groups_->CommitOffsets(request);
    const absl::Status status = reply.ok() && !reply->refused().empty()
                                    ? FromProto(reply->refused(0).error())
                                    : reply.status();
    show_lag_at_ =
        session_.clock().Monotonic() + absl::Seconds(status.ok() ? 1 : 30);
    if (status.ok()) {
      shown_ = offsets;
    } else {
      session_.WarnOnce(
          absl::StrCat("the group ", request.group(),
                       " does not show the lag: ", status.message()));
    }
  }

  Session& session_;
  const ViewDefinition definition_;

  ViewFlags flags_;
  SqlSession sql_;
  std::unique_ptr<client::GroupAdmin> groups_;
  BatchFeed::Offsets shown_;
  absl::Duration show_lag_at_;
  absl::Duration advanced_at_;
  // The failure since the last batch.
  absl::Status reported_;
};

absl::Status RunView(Session& session, ViewFlags flags) {
  if (flags.database.empty())
    return UsageError("--db is missing",
                      "name the file for the tables, for example --db shop.db");
  ASSIGN_OR_RETURN(const std::string script, ReadTextFile(flags.file));
  ASSIGN_OR_RETURN(ViewDefinition definition, ViewDefinition::Parse(script));
  definition.choices = flags.choices;
  // All paths of the file must lead to one lock.
  std::error_code error;
  const auto path = std::filesystem::weakly_canonical(
      std::filesystem::path(".") / flags.database, error);
  if (error)
    return UsageError(
        absl::StrCat("--db ", flags.database, ": ", error.message()));
  flags.database = path;
  if (flags.name.empty()) flags.name = ToUtf8(path.stem().string());
  const auto lock = env::PosixFileSystem().Lock(flags.database + ".lock");
  if (!lock.ok())
    return CodeOf(lock.status()) == ErrorCode::kDirectoryLocked
               ? WithHint(lock.status(),
                          "another runner updates this database; stop it first")
               : UsageError(
                     AsStd(lock.status().message()),
                     "name a file in a folder that exists and is writable");
  return ViewRunner(&session, std::move(flags), std::move(definition)).Run();
}

Command ViewRunCommand() {
  auto flags = std::make_shared<ViewFlags>();
  Command command{
      .name = "run",
      .summary = "Keep the tables of a SQL file up to date from topics"};
  command.details =
      "CREATE statements run once. The others run for each batch of records,\n"
      "which is new.TOPIC. Each record counts once, also after a crash.\n\n"
      "  CREATE TABLE counts(key PRIMARY KEY, n);\n"
      "  INSERT INTO counts SELECT _key, count(*) FROM new.orders GROUP BY 1\n"
      "    ON CONFLICT DO UPDATE SET n = n + excluded.n;\n\n"
      "Example: barnabas view run shop.sql --db shop.db --publish counts=sums";
  command.arguments = {{.name = "FILE",
                        .help = "The statements.",
                        .set = SetText(&flags->file),
                        .completes = CompletionKind::kFile}};
  command.flags = {
      {.names = "--db",
       .value = "FILE",
       .help = "The SQLite file with the tables and offsets.",
       .set = SetText(&flags->database),
       .completes = CompletionKind::kFile},
      {.names = "--publish",
       .value = "TABLE=TOPIC",
       .help = "Send changed rows to a compacted topic; may be repeated.",
       .set = AddKeyValue(&flags->targets)},
      {.names = "--name",
       .value = "NAME",
       .help = "The group view.NAME shows the lag; default: the name of --db.",
       .set = SetName(&flags->name)},
      {.names = "--rebuild",
       .help = "Drop the tables, and begin at the oldest records.",
       .set = SetSwitch(&flags->rebuild)},
      {.names = "-e,--exit-at-end",
       .help = "Stop at the present end of the topics.",
       .set = SetSwitch(&flags->until_end)}};
  AddTableFlags(&flags->choices, &command.flags);
  command.writes = Writes{.instead_of_dry_run = "barnabas view check FILE"};
  command.run = [flags](Session& session) { return RunView(session, *flags); };
  return command;
}

}  // namespace

Command ViewCommands() {
  return {.name = "view",
          .summary = "Keep SQL tables up to date from topics",
          .children = {ViewRunCommand(), ViewCheckCommand()}};
}

}  // namespace barnabas::cli
