// `inspect index`, and the command "inspect".
#include <memory>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/posix_file.h"
#include "storage/log/aborted_files.h"
#include "storage/log/inspect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/inspect/commands.h"

namespace barnabas::cli {
namespace {

absl::StatusOr<Document> OffsetEntries(const std::string& file) {
  env::PosixFileSystem files;
  ASSIGN_OR_RETURN(const std::vector<log::OffsetEntry> entries,
                   log::ReadOffsetIndex(&files, file));
  Table table{{{"OFFSET", true}, {"POSITION", true}}, {}};
  Tree list = Tree::List();
  for (const log::OffsetEntry& entry : entries) {
    table.rows.push_back(
        {absl::StrCat(entry.offset.value()), absl::StrCat(entry.position)});
    Tree item = Tree::Object();
    item.Add("offset", Tree::Text(absl::StrCat(entry.offset.value())))
        .Add("position", Tree::Text(absl::StrCat(entry.position)));
    list.items.push_back(std::move(item));
  }
  Tree tree = Tree::Object();
  tree.Add("entries", std::move(list));
  return Document{std::move(tree), "entries", {{"", std::move(table)}}};
}

absl::StatusOr<Document> TimeEntries(const std::string& file) {
  env::PosixFileSystem files;
  ASSIGN_OR_RETURN(const std::vector<log::TimeEntry> entries,
                   log::ReadTimeIndex(&files, file));
  Table table{{{"TIMESTAMP-MS", true}, {"TIME"}, {"OFFSET", true}}, {}};
  Tree list = Tree::List();
  for (const log::TimeEntry& entry : entries) {
    table.rows.push_back(
        {absl::StrCat(entry.timestamp_ms),
         absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ",
                          absl::FromUnixMillis(entry.timestamp_ms),
                          absl::UTCTimeZone()),
         absl::StrCat(entry.offset.value())});
    Tree item = Tree::Object();
    item.Add("timestampMs", Tree::Text(absl::StrCat(entry.timestamp_ms)))
        .Add("offset", Tree::Text(absl::StrCat(entry.offset.value())));
    list.items.push_back(std::move(item));
  }
  Tree tree = Tree::Object();
  tree.Add("entries", std::move(list));
  return Document{std::move(tree), "entries", {{"", std::move(table)}}};
}

absl::StatusOr<Document> AbortedEntries(const std::string& file) {
  env::PosixFileSystem files;
  RETURN_IF_ERROR(files.Open(file, env::OpenMode::kRead).status());
  const std::optional<log::AbortedFile> read =
      log::ReadAbortedFile(&files, file);
  if (!read.has_value()) {
    return MakeError(
        ErrorCode::kCorruptRecord,
        absl::StrCat(file, " is damaged, or was not written by Barnabas"),
        "the broker rebuilds it from the log at its next start");
  }
  Table table{
      {{"PRODUCER", true}, {"FIRST", true}, {"MARKER", true}, {"STABLE", true}},
      {}};
  Tree list = Tree::List();
  for (const log::AbortedTransaction& entry : read->entries) {
    const std::vector<std::string>& row = table.rows.emplace_back(
        std::vector{entry.producer.ToString(), entry.first.ToString(),
                    entry.marker.ToString(), entry.stable.ToString()});
    Tree item = Tree::Object();
    item.Add("producerId", Tree::Text(row[0]))
        .Add("firstOffset", Tree::Text(row[1]))
        .Add("markerOffset", Tree::Text(row[2]))
        .Add("lastStableOffset", Tree::Text(row[3]));
    list.items.push_back(std::move(item));
  }
  Tree tree = Tree::Object();
  tree.Add("entries", std::move(list))
      .Add("endOffset", Tree::Text(read->end.ToString()));
  return Document{std::move(tree), "entries", {{"", std::move(table)}}};
}

absl::StatusOr<Document> EntriesOfIndex(const std::string& file) {
  if (absl::EndsWith(file, ".index")) return OffsetEntries(file);
  if (absl::EndsWith(file, ".timeindex")) return TimeEntries(file);
  if (absl::EndsWith(file, ".txnindex")) return AbortedEntries(file);
  return UsageError(
      absl::StrCat(file, " is not an .index, .timeindex or .txnindex file"),
      "barnabas inspect segment FILE.log");
}

absl::Status RunIndex(Session& session, const std::string& file) {
  ASSIGN_OR_RETURN(const Document document, EntriesOfIndex(file));
  return session.Print(document);
}

}  // namespace

Command InspectIndex() {
  auto file = std::make_shared<std::string>();
  Command command{
      .name = "index",
      .summary = "Show the entries of an .index, .timeindex or .txnindex file"};
  command.arguments = {{.name = "FILE",
                        .help = "The index file.",
                        .set = SetText(file.get()),
                        .completes = CompletionKind::kFile}};
  command.run = [file](Session& session) { return RunIndex(session, *file); };
  return command;
}

Command InspectCommands() {
  Command inspect{
      .name = "inspect",
      .summary = "Show the contents of log files, without a server"};
  inspect.children = {InspectSegment(), InspectIndex(), InspectMeta()};
  const char* const later = "inspect segment and inspect index";
  for (const char* name : {"snapshot", "offsets"}) {
    inspect.children.push_back(Command{
        .name = name, .summary = "Not supported yet", .refused = later});
  }
  return inspect;
}

}  // namespace barnabas::cli
