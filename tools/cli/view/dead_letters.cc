#include "tools/cli/view/dead_letters.h"

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"

namespace barnabas::cli {
namespace {

constexpr char kSourceTopicHeader[] = "barnabas.topic";
constexpr char kSourcePartitionHeader[] = "barnabas.partition";
constexpr char kSourceOffsetHeader[] = "barnabas.offset";
constexpr char kSourceTimeHeader[] = "barnabas.timestamp";
constexpr char kCauseHeader[] = "barnabas.error";
// An error may quote a value of any size.
constexpr size_t kCauseBytesMax = 1000;

}  // namespace

DeadLetters::DeadLetters(ViewFile* file, const std::string& name,
                         std::string topic)
    : file_(*file),
      topic_(std::move(topic)),
      sender_(
          file, name,
          {.flag = "--dead-letter",
           .prefix = "dead letters: ",
           .select = absl::StrCat(
               "SELECT rowid, ", SqlText(topic_),
               ", NULL, NULL, record FROM _view_letters ORDER BY rowid"),
           .remove = "DELETE FROM _view_letters WHERE rowid <= ?",
           // The headers make a record larger than its source topic may permit.
           .setting = {"max.message.bytes", absl::StrCat(32 * kMiB)}}) {}

absl::Status DeadLetters::Prepare() {
  if (topic_.empty()) {
    ASSIGN_OR_RETURN(
        const auto queued,
        file_.database().Query("SELECT 1 FROM _view_letters LIMIT 1"));
    if (!queued.empty())
      file_.AddWarning(
          "the file has failed records that wait for a run with --dead-letter");
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const std::string id, sender_.OpenTopic(topic_));
  ASSIGN_OR_RETURN(const bool continues, sender_.Continues(id));
  if (!continues) {
    RETURN_IF_ERROR(LearnSent());
    RETURN_IF_ERROR(sender_.BeginSequence(id));
  }
  return ForgetDeleted();
}

absl::Status DeadLetters::LearnSent() {
  Database& database = file_.database();
  ASSIGN_OR_RETURN(
      Statement remember,
      database.Prepare(
          "INSERT OR IGNORE INTO _view_failed VALUES(?, ?, ?, ?)"));
  ASSIGN_OR_RETURN(Statement dequeue,
                   database.Prepare("DELETE FROM _view_letters WHERE (topic, "
                                    "part, pos, hash) = (?, ?, ?, ?)"));
  return sender_.ReadTopic(topic_, [&](const ReadChunk& chunk) -> absl::Status {
    for (record::RecordView record : chunk.records) {
      // A record that was a dead letter before has these headers twice.
      std::map<std::string_view, std::string> last;
      for (const record::HeaderView& header : record.headers)
        last[header.name] = header.value.value_or("");
      if (!sender_.IsOwn(record) ||
          !absl::SimpleAtoi(last[kSourceTimeHeader], &record.timestamp_ms))
        continue;
      const std::vector<SqlValue> source = {
          SqlValue::Text(last[kSourceTopicHeader]),
          SqlValue::Text(last[kSourcePartitionHeader]),
          SqlValue::Text(last[kSourceOffsetHeader]),
          SqlValue::Integer(RecordMark::Of(record).hash)};
      RETURN_IF_ERROR(remember.Run(source));
      RETURN_IF_ERROR(dequeue.Run(source));
    }
    return absl::OkStatus();
  });
}

absl::Status DeadLetters::ForgetDeleted() {
  ASSIGN_OR_RETURN(
      Statement forget,
      file_.database().Prepare(
          "DELETE FROM _view_failed WHERE topic = ? AND part = ? AND pos < ?"));
  for (const auto& [topic, tables] : file_.catalog().topics()) {
    for (const auto& [at, range] : tables.extent().ranges)
      RETURN_IF_ERROR(
          forget.Run({SqlValue::Text(topic), SqlValue::Integer(at.partition),
                      SqlValue::Integer(range.begin)}));
  }
  return absl::OkStatus();
}

absl::Status DeadLetters::Add(const FailedRecord& failed) {
  const record::RecordView& record = failed.record;
  std::vector<SqlValue> row = {SqlValue::Text(failed.partition.topic),
                               SqlValue::Integer(failed.partition.partition),
                               SqlValue::Integer(record.offset.value()),
                               SqlValue::Integer(RecordMark::Of(record).hash)};
  ASSIGN_OR_RETURN(
      const auto added,
      file_.database().Query(
          "INSERT OR IGNORE INTO _view_failed VALUES(?, ?, ?, ?) RETURNING 1",
          row));
  if (added.empty()) return absl::OkStatus();
  // It gets a new timestamp, so that retention counts from the failure.
  v1::Record letter;
  if (record.key.has_value()) letter.set_key(std::string(*record.key));
  if (record.value.has_value()) letter.set_value(std::string(*record.value));
  const auto add_header = [&](std::string_view name,
                              std::optional<std::string_view> value) {
    v1::Header& header = *letter.add_headers();
    header.set_name(ToUtf8(name));
    if (value.has_value()) header.set_value(std::string(*value));
  };
  for (const record::HeaderView& header : record.headers)
    add_header(header.name, header.value);
  add_header(kSourceTopicHeader, failed.partition.topic);
  add_header(kSourcePartitionHeader, absl::StrCat(failed.partition.partition));
  add_header(kSourceOffsetHeader, absl::StrCat(record.offset.value()));
  add_header(kSourceTimeHeader, absl::StrCat(record.timestamp_ms));
  add_header(kCauseHeader,
             ToUtf8(AsStd(failed.cause.message()).substr(0, kCauseBytesMax)));
  const std::string bytes = letter.SerializeAsString();
  row.push_back({.type = SqlValue::Type::kBlob, .bytes = bytes});
  return file_.database()
      .Query("INSERT INTO _view_letters VALUES(?, ?, ?, ?, ?)", row)
      .status();
}

}  // namespace barnabas::cli
