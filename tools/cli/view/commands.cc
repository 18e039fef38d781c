#include "tools/cli/view/commands.h"

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>
#include <vector>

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
#include "tools/cli/formats/offset_spec.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/sql/sql_session.h"
#include "tools/cli/view/dead_letters.h"
#include "tools/cli/view/view_history.h"
#include "tools/cli/view/view_publisher.h"
#include "tools/cli/view/view_sender.h"

namespace barnabas::cli {
namespace {

struct ViewFlags {
  std::string file;
  std::string database;
  std::string name;
  TableChoices choices;
  ViewPublisher::Targets targets;
  std::vector<std::pair<std::string, std::string>> resume_at;
  std::string dead_letter;
  bool skip_failed = false;
  bool skip_deleted = false;
  bool rebuild = false;
  bool until_end = false;
};

// Returns the next step if a source topic no longer fits the file, or null.
const char* HintForSource(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  // Errors of the topics that the view writes begin with their flag.
  if (absl::StartsWith(status.message(), "--")) return nullptr;
  if (code == ErrorCode::kOffsetOutOfRange &&
      absl::StrContains(status.message(), "deleted unread records"))
    return "--skip-deleted keeps the tables and continues without these "
           "records; --rebuild computes the tables again from the records that "
           "the topics have now";
  if (code == ErrorCode::kInconsistentTopicId ||
      code == ErrorCode::kOffsetOutOfRange || code == ErrorCode::kLogTruncated)
    return "--resume-at TOPIC=start, =end or =@TIME keeps the tables and "
           "continues at the first record that they lack; --rebuild computes "
           "them again from the records that the topics have now";
  return nullptr;
}

absl::StatusOr<ViewFile::ResumeTimes> ResumeTimesOf(const ViewFlags& flags,
                                                    absl::Time now) {
  if (flags.rebuild && !flags.resume_at.empty())
    return UsageError("--resume-at keeps the tables, but --rebuild drops them",
                      "pass only one of these flags");
  ViewFile::ResumeTimes times;
  for (const auto& [topic, place] : flags.resume_at) {
    if (times.contains(topic))
      return UsageError(absl::StrCat("--resume-at names ", topic, " twice"),
                        "give each topic one position");
    if (place == "start" || place == "end") {
      times[topic] = place == "start" ? kResumeAtStart : kResumeAtEnd;
    } else if (place.starts_with('@')) {
      ASSIGN_OR_RETURN(const int64_t time_ms,
                       ParseTimePoint(place.substr(1), now));
      times[topic] = std::max(time_ms, kResumeAtStart);
    } else {
      return UsageError(
          absl::StrCat("--resume-at: \"", place, "\" is not a position"),
          "write start, end, or a time such as @2026-01-31T12:00:00Z");
    }
  }
  return times;
}

bool MayPass(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  if (code == ErrorCode::kUnknownTopic || code == ErrorCode::kStorageError ||
      code == ErrorCode::kCorruptRecord ||
      code == ErrorCode::kVersionMismatch ||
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
    ASSIGN_OR_RETURN(
        resume_at_,
        ResumeTimesOf(flags_, absl::FromUnixMillis(session_.clock().WallMs())));
    ASSIGN_OR_RETURN(access_, sql_.Connect());
    if (flags_.skip_deleted) access_.reading.on_deleted = access_.warn;
    ASSIGN_OR_RETURN(groups_, ConnectGroups(session_));
    // A wrong address is reported at once.
    RETURN_IF_ERROR(access_.admin->GetServerInfo().status());
    // Ctrl-C must end the question of --rebuild.
    if (!flags_.rebuild) session_.interrupt().Arm();
    advanced_at_ = session_.clock().Monotonic();
    const absl::Duration patience = session_.flags().timeout.value_or(
        flags_.until_end ? absl::Minutes(1) : absl::InfiniteDuration());
    do {
      const absl::Status status = RunFromFile();
      sql_.EndProgress();
      if (status.ok()) return status;
      if (session_.interrupt().Raised()) break;
      if (const char* hint = HintForSource(status))
        return WithHint(status, hint);
      const absl::Duration stalled =
          session_.clock().Monotonic() - advanced_at_;
      if (!MayPass(status) || stalled > patience) return status;
      // The view has just created this topic, so a short wait is normal.
      if (WaitsForNewTopic(status) && stalled < absl::Seconds(10)) continue;
      if (status != std::exchange(reported_, status))
        access_.warn(absl::StrCat(status.message(), "; trying again"));
    } while (!session_.interrupt().WaitFor(absl::Milliseconds(500)));
    return flags_.until_end ? SilentExit(128 + session_.interrupt().signal())
                            : absl::OkStatus();
  }

 private:
  absl::Status RunFromFile() {
    ASSIGN_OR_RETURN(const auto file,
                     ViewFile::Open(flags_.database, definition_, access_,
                                    flags_.rebuild, resume_at_));
    RETURN_IF_ERROR(CheckOutputs(file->catalog()));
    RETURN_IF_ERROR(ConfirmLoss(file->lost_history()));
    ViewPublisher publisher(file.get(), flags_.name, flags_.targets);
    RETURN_IF_ERROR(publisher.Prepare());
    DeadLetters letters(file.get(), flags_.name, flags_.dead_letter);
    RETURN_IF_ERROR(letters.Prepare());
    BatchFeed feed(&file->catalog(), {.positions = file->positions(),
                                      .bounded = flags_.until_end,
                                      .database = &file->database()});
    RETURN_IF_ERROR(file->Commit(feed.positions(), {}));
    // The positions say nothing about a later loss.
    resume_at_.clear();
    if (std::exchange(flags_.rebuild, false)) session_.interrupt().Arm();
    for (const std::string& warning : file->warnings()) access_.warn(warning);
    if (reported_.ok())
      session_.PrintLine(
          absl::StrCat("view \"", flags_.name, "\" updates ", flags_.database));
    sql_.BeginProgress();
    absl::Status status = publisher.Drain();
    if (status.ok()) status = letters.Drain();
    while (status.ok() && !feed.done())
      status = RunBatch(*file, feed, publisher, letters);
    file->catalog().ReportRecords();
    if (status.ok() || absl::IsCancelled(status))
      ShowLag(file->positions().batch);
    return status;
  }

  absl::Status RunBatch(ViewFile& file, BatchFeed& feed,
                        ViewPublisher& publisher, DeadLetters& letters) {
    ASSIGN_OR_RETURN(const auto batch, feed.Collect());
    RETURN_IF_ERROR(file.database().Execute("BEGIN IMMEDIATE"));
    RETURN_IF_ERROR(feed.Present(batch));
    const auto on_failure = [&](const FailedRecord& failed) {
      return OnFailedRecord(failed, letters);
    };
    RETURN_IF_ERROR(ViewBatch(&file, &batch, on_failure).Apply());
    RETURN_IF_ERROR(file.Commit(feed.positions(), batch));
    RETURN_IF_ERROR(publisher.Drain());
    RETURN_IF_ERROR(letters.Drain());
    advanced_at_ = session_.clock().Monotonic();
    if (!std::exchange(reported_, {}).ok())
      session_.PrintLine("the view continues");
    if (advanced_at_ >= show_lag_at_) ShowLag(feed.positions().batch);
    return absl::OkStatus();
  }

  absl::Status CheckOutputs(TopicCatalog& catalog) const {
    std::multiset<std::string> outputs = {flags_.dead_letter};
    for (const auto& [table, topic] : flags_.targets) outputs.insert(topic);
    for (const std::string& topic : outputs) {
      if (!topic.empty() &&
          (outputs.count(topic) > 1 || catalog.topics().contains(topic)))
        return UsageError(
            absl::StrCat("the view already uses the topic \"", topic, "\""),
            "give --dead-letter and each --publish a topic of its own");
    }
    return absl::OkStatus();
  }

  absl::Status ConfirmLoss(const std::vector<std::string>& losses) {
    if (losses.empty() || std::exchange(loss_confirmed_, true))
      return absl::OkStatus();
    for (const std::string& loss : losses)
      access_.warn("--rebuild loses history: " + loss);
    const Terminal& terminal = session_.world().terminal;
    if (!terminal.in_is_tty || !terminal.err_is_tty) return absl::OkStatus();
    return session_.Confirm(
        "Drop the tables, and compute them without these records?");
  }

  absl::Status OnFailedRecord(const FailedRecord& failed,
                              DeadLetters& letters) {
    const bool sends = !flags_.dead_letter.empty();
    if (!sends && !flags_.skip_failed) {
      // The general hint of SQL says nothing about this failure.
      const std::string hint = HintOf(failed.cause);
      return WithHint(
          WithPrefix(failed.cause, failed.Label()),
          absl::StrCat(
              hint.ends_with("--help") ? "correct the statement" : hint,
              "; or continue without such records with --skip-failed or "
              "--dead-letter TOPIC"));
    }
    access_.warn(
        absl::StrCat("skipped ", failed.Label(), ": ", failed.cause.message()));
    return sends ? letters.Add(failed) : absl::OkStatus();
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
  SqlAccess access_;
  ViewFile::ResumeTimes resume_at_;
  std::unique_ptr<client::GroupAdmin> groups_;
  BatchFeed::Offsets shown_;
  absl::Duration show_lag_at_;
  absl::Duration advanced_at_;
  bool loss_confirmed_ = false;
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
      "CREATE statements run once. The other statements run for each batch of\n"
      "records, which they read from the table new.TOPIC. Each record counts\n"
      "exactly once, even after a crash. If you change the statements, they\n"
      "apply only to later records, and the tables keep their rows.\n\n"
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
      {.names = "--skip-failed",
       .help = "Warn about a record on which a statement fails, and continue.",
       .set = SetSwitch(&flags->skip_failed)},
      {.names = "--dead-letter",
       .value = "TOPIC",
       .help = "Like --skip-failed, and send each such record to this topic.",
       .set = SetText(&flags->dead_letter),
       .completes = CompletionKind::kTopic},
      {.names = "--skip-deleted",
       .help = "Warn about records that were deleted unread, and continue.",
       .set = SetSwitch(&flags->skip_deleted)},
      {.names = "--resume-at",
       .value = "TOPIC=POSITION",
       .help = "Keep the tables after a topic was created again or restored, "
               "and continue at start, end or @TIME; may be repeated.",
       .set = AddKeyValue(&flags->resume_at)},
      {.names = "--rebuild",
       .help =
           "Drop the tables, and begin at the oldest records. If that would "
           "lose history, the command asks for confirmation on a terminal.",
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
