#include "tools/cli/view/view_publisher.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "barnabas/v1/transactions.grpc.pb.h"
#include "client/admin/node_ask.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/json_string.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/env/random.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

// Marks the records of a view, so that it never deletes those of others.
constexpr char kViewHeader[] = "barnabas.view";
// This size belongs to the format of the file: a repeated call must have the
// same rows.
constexpr size_t kPublishedBytesMax = 512 * kKiB;
constexpr size_t kPublishedRecordBytes = 48;
constexpr char kAmbiguousKey[] =
    "a number and a text would have the same key in the topic";

}  // namespace

ViewPublisher::ViewPublisher(ViewFile* file, std::string name)
    : file_(*file),
      access_(file->catalog().access()),
      name_(std::move(name)),
      caller_(access_.reading.client, BootstrapOf(access_.reading.client)) {}

absl::StatusOr<ViewPublisher::RecordSql> ViewPublisher::RecordOf(
    const std::string& table, const std::string& row) {
  ASSIGN_OR_RETURN(const auto key, file_.KeyOf(table));
  if (key.empty())
    return UsageError(
        absl::StrCat("--publish: the view has no table \"", table,
                     "\" with a primary key"),
        "name a table with PRIMARY KEY, which becomes the key of the records");
  const auto json = [&](const std::string& column) {
    return absl::StrCat("to_json(", row, ".", SqlName(column), ")");
  };
  const auto join = [](const std::vector<std::string>& parts) {
    return absl::StrJoin(parts, " || ',' || ");
  };
  std::vector<std::string> parts(key.size());
  std::ranges::transform(key, parts.begin(), json);
  RecordSql record;
  record.key = absl::StrCat("'[' || ", join(parts), " || ']'");
  if (key.size() == 1)
    record.key =
        absl::StrCat("ifnull(", row, ".", SqlName(key[0]), ", '[null]')");
  if (key.size() == 1)
    record.ambiguous = absl::StrFormat(
        "(SELECT count(*) > 1 FROM main.%1$s _other WHERE %2$s IN "
        "(CAST(%3$s.%2$s AS TEXT), CAST(%3$s.%2$s AS NUMERIC)) AND CAST(%2$s "
        "AS TEXT) = CAST(%3$s.%2$s AS TEXT))",
        SqlName(table), SqlName(key[0]), row);
  record.key = absl::StrCat("CAST(", record.key, " AS BLOB)");
  ASSIGN_OR_RETURN(
      const Statement all,
      file_.database().Prepare("SELECT * FROM main." + SqlName(table)));
  parts = all.ColumnNames();
  for (std::string& part : parts)
    part = absl::StrCat("(", SqlText(JsonQuoted(part) + ":"), " || ",
                        json(part), ")");
  record.value = absl::StrCat("'{' || ", join(parts), " || '}'");
  return record;
}

absl::Status ViewPublisher::CreateTriggers(const std::string& table,
                                           const std::string& topic) {
  ASSIGN_OR_RETURN(const RecordSql before, RecordOf(table, "OLD"));
  ASSIGN_OR_RETURN(const RecordSql after, RecordOf(table, "NEW"));
  // An INSERT OR IGNORE of the user would override a REPLACE in a trigger.
  const auto queue = [&](const std::string& key, const std::string& value) {
    return absl::StrFormat(
        "UPDATE _view_outbox SET value = %3$s WHERE topic = %1$s AND key = "
        "%2$s;"
        "INSERT INTO _view_outbox SELECT %1$s, %2$s, %3$s, %4$d WHERE "
        "changes() = 0;"
        "DELETE FROM _view_outbox WHERE topic = %1$s AND key = %2$s AND fresh "
        "AND value IS NULL;",
        SqlText(topic), key, value, value != "NULL");
  };
  const auto trigger = [&](const char* event, const std::string& when,
                           const std::string& body) {
    return absl::StrCat("CREATE TEMP TRIGGER ",
                        SqlName(absl::StrCat(event, " ", topic_ids_.size())),
                        " AFTER ", event, " ON main.", SqlName(table), " WHEN ",
                        when, " BEGIN ", body, " END;");
  };
  const std::string remove = queue(before.key, "NULL");
  const std::string add =
      absl::StrCat("SELECT RAISE(ABORT, ", SqlText(kAmbiguousKey), ") WHERE ",
                   after.ambiguous, ";", queue(after.key, after.value));
  return file_.database().Execute(absl::StrCat(
      trigger("INSERT", "1", add), trigger("DELETE", "1", remove),
      trigger("UPDATE", absl::StrCat(before.value, " != ", after.value),
              remove + add)));
}

absl::StatusOr<v1::TopicInfo> ViewPublisher::OpenTopic(
    const std::string& topic) {
  absl::StatusOr<v1::TopicInfo> found = LookUpTopic(*access_.admin, topic);
  if (found.ok() || CodeOf(found.status()) != ErrorCode::kUnknownTopic)
    return found;
  v1::CreateTopicsRequest request;
  v1::CreateTopic& wanted = *request.add_topics();
  wanted.set_name(topic);
  v1::SettingValue& policy = *wanted.add_settings();
  policy.set_key("cleanup.policy");
  policy.set_value("compact");
  ASSIGN_OR_RETURN(const auto reply, access_.admin->CreateTopics(request));
  for (const v1::TopicResult& result : reply.results()) {
    if (result.has_error()) return FromProto(result.error());
  }
  return LookUpTopic(*access_.admin, topic);
}

absl::Status ViewPublisher::QueueAll(const std::string& table,
                                     const std::string& topic) {
  ASSIGN_OR_RETURN(const TopicExtent extent, ExtentOf(*access_.admin, topic));
  RETURN_IF_ERROR(extent.CheckComplete());
  ASSIGN_OR_RETURN(
      Statement remove,
      file_.database().Prepare("INSERT OR IGNORE INTO _view_outbox "
                               "VALUES(?, CAST(? AS BLOB), NULL, 0)"));
  const auto is_mark = [&](const record::HeaderView& header) {
    return header.name == kViewHeader && header.value == name_;
  };
  RangeReader reader(access_.reading);
  RETURN_IF_ERROR(reader.Begin(extent.ranges));
  while (!reader.done()) {
    ASSIGN_OR_RETURN(const auto chunks, reader.PollAll(absl::Seconds(1)));
    for (const ReadChunk& chunk : chunks) {
      for (const record::RecordView& record : chunk.records) {
        if (std::ranges::none_of(record.headers, is_mark))
          return UsageError(absl::StrCat("--publish: the topic \"", topic,
                                         "\" has records that the view \"",
                                         name_, "\" has not written"),
                            "name a new topic");
        if (record.value.has_value())
          RETURN_IF_ERROR(remove.Run(
              {SqlValue::Text(topic), SqlValue::OfBytes(record.key)}));
      }
    }
  }
  ASSIGN_OR_RETURN(const RecordSql record, RecordOf(table, "t"));
  ASSIGN_OR_RETURN(const auto ambiguous,
                   file_.database().Query(absl::StrCat(
                       "SELECT 1 FROM main.", SqlName(table), " t WHERE ",
                       record.ambiguous, " LIMIT 1")));
  if (!ambiguous.empty())
    return UsageError(kAmbiguousKey, "declare the primary key as TEXT");
  return file_.database().Execute(absl::StrCat(
      "REPLACE INTO _view_outbox SELECT ", SqlText(topic), ", ", record.key,
      ", ", record.value, ", 0 FROM main.", SqlName(table), " t"));
}

absl::Status ViewPublisher::Prepare(Targets targets) {
  std::ranges::sort(targets);
  for (const auto& [table, topic] : targets) {
    if (file_.catalog().topics().contains(topic) ||
        !topic_ids_.try_emplace(topic).second)
      return UsageError(
          absl::StrCat("--publish: the view already uses the topic \"", topic,
                       "\""),
          "give each table a topic of its own");
    RETURN_IF_ERROR(CreateTriggers(table, topic));
  }
  std::string published;
  for (const auto& [table, topic] : targets) {
    ASSIGN_OR_RETURN(const v1::TopicInfo opened, OpenTopic(topic));
    topic_ids_[topic] = opened.id();
    absl::StrAppend(&published, name_, " ", table, " ", opened.id(), "\n");
  }
  ASSIGN_OR_RETURN(const std::string before, file_.Get("published"));
  if (published == before) return absl::OkStatus();
  if (targets.empty())
    access_.warn(
        "without --publish, the topics of earlier runs get no further changes");
  RETURN_IF_ERROR(file_.database().Execute("DELETE FROM _view_outbox"));
  for (const auto& [table, topic] : targets)
    RETURN_IF_ERROR(QueueAll(table, topic));
  RETURN_IF_ERROR(file_.Set("published", published));
  RETURN_IF_ERROR(file_.Set(
      "transactional id",
      absl::StrCat("view.", name_, ".", absl::Hex(env::RandomSeed()))));
  return file_.Set("sequence", "1");
}

absl::StatusOr<bool> ViewPublisher::SendSome() {
  Database& database = file_.database();
  v1::WriteRequest request;
  std::map<std::string, v1::RecordBatch> batches;
  int64_t last = 0;
  ASSIGN_OR_RETURN(
      Statement row,
      database.Prepare(
          "SELECT rowid, topic, key, value FROM _view_outbox ORDER BY rowid"));
  for (size_t bytes = 0;;) {
    ASSIGN_OR_RETURN(const bool more, row.Step());
    if (!more) break;
    bytes += kPublishedRecordBytes + name_.size() + row[2].bytes.size() +
             row[3].bytes.size();
    if (bytes > kPublishedBytesMax && !batches.empty()) break;
    last = row[0].integer;
    v1::Record& record = *batches[row[1].Plain()].add_records();
    record.set_key(std::string(row[2].bytes));
    if (!row[3].is_null()) record.set_value(std::string(row[3].bytes));
    v1::Header& mark = *record.add_headers();
    mark.set_name(kViewHeader);
    mark.set_value(name_);
  }
  RETURN_IF_ERROR(row.Bind({}));
  if (batches.empty()) return false;
  for (auto& [topic, records] : batches) {
    v1::ProduceBatch& batch = *request.add_batches();
    batch.mutable_topic()->set_name(topic);
    batch.mutable_topic()->set_id(topic_ids_[topic]);
    *batch.mutable_structured() = std::move(records);
  }
  ASSIGN_OR_RETURN(*request.mutable_transactional_id(),
                   file_.Get("transactional id"));
  ASSIGN_OR_RETURN(const std::string stored, file_.Get("sequence"));
  int64_t sequence = 0;
  if (!absl::SimpleAtoi(stored, &sequence))
    return MakeError(ErrorCode::kOutOfOrderSequence,
                     "the table _view has no valid sequence");
  request.set_sequence(sequence);
  request.set_await_visible(true);
  const auto reply = client::Ask<v1::Transactions, v1::WriteResponse>(
      &caller_, client::CallKind::kWrite, request,
      &v1::Transactions::Stub::Write);
  // The id changes with each rebuild, so the ACL needs its prefix.
  if (absl::IsPermissionDenied(reply.status()))
    return WithHint(
        reply.status(),
        absl::StrReplaceAll(HintOf(reply.status()),
                            {{request.transactional_id(),
                              absl::StrCat("'view.", name_, ".*'")}}));
  if (!reply.ok()) return WithPrefix(reply.status(), "--publish");
  // Only the call before a crash is repeated. Otherwise another copy of the
  // file has used the sequence.
  if (reply->duplicate() && !may_repeat_)
    return MakeError(ErrorCode::kOutOfOrderSequence,
                     "--publish: the topic has changes that this file lacks, "
                     "so the file is an older copy");
  may_repeat_ = false;
  RETURN_IF_ERROR(database.Execute(absl::StrCat(
      "BEGIN IMMEDIATE; DELETE FROM _view_outbox WHERE rowid <= ", last)));
  RETURN_IF_ERROR(file_.Set("sequence", absl::StrCat(sequence + 1)));
  RETURN_IF_ERROR(database.Execute("COMMIT"));
  return true;
}

absl::Status ViewPublisher::Drain() {
  absl::StatusOr<bool> sent = !topic_ids_.empty();
  while (sent.value_or(false)) sent = SendSome();
  may_repeat_ = false;
  if (sent.ok() || CodeOf(sent.status()) != ErrorCode::kOutOfOrderSequence)
    return sent.status();
  // The next start then makes the topics equal to the tables.
  RETURN_IF_ERROR(file_.Set("published", "outdated"));
  return WithHint(sent.status(),
                  "make sure that no copy of the database has a runner; the "
                  "next start publishes all rows again");
}

}  // namespace barnabas::cli
