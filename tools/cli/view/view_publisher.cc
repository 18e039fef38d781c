#include "tools/cli/view/view_publisher.h"

#include <sqlite3.h>

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "proto/types/json_string.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/view/view_schema.h"

namespace barnabas::cli {
namespace {

constexpr char kAmbiguousKey[] =
    "a number and a text would have the same key in the topic";

// _view_json(value, type). A table stores JSON as text and a boolean as a
// number, so only the type of the column distinguishes them.
void PublishedJsonFunction(sqlite3_context* context, int,
                           sqlite3_value** arguments) {
  const SqlValue value = SqlValue::Of(arguments[0]);
  const std::string_view type = SqlValue::Of(arguments[1]).bytes;
  std::string json = value.Json();
  if (type == "boolean" && (json == "0" || json == "1"))
    json = json == "1" ? "true" : "false";
  if (value.type == SqlValue::Type::kText &&
      (type == "json" || (type == "nested" && value.BeginsAsNested()))) {
    if (const auto checked = CheckJson(value.bytes); checked.ok())
      json = *checked;
  }
  SqlValue::Text(json).SetResult(context);
}

}  // namespace

ViewPublisher::ViewPublisher(ViewFile* file, std::string name, Targets targets)
    : file_(*file),
      name_(std::move(name)),
      targets_(std::move(targets)),
      sender_(file, name_,
              {.flag = "--publish",
               .prefix = "",
               .select = "SELECT rowid, topic, key, value, NULL FROM "
                         "_view_outbox ORDER BY rowid",
               .remove = "DELETE FROM _view_outbox WHERE rowid <= ?",
               .setting = {"cleanup.policy", "compact"}}) {
  std::ranges::sort(targets_);
}

std::string ViewPublisher::PublishedType(const std::string& column,
                                         const std::string& declared) {
  if (file_.began_in_format_1()) return "";
  if (absl::StartsWithIgnoreCase(declared, "json")) return "json";
  if (absl::StartsWithIgnoreCase(declared, "bool")) return "boolean";
  if (!declared.empty()) return "";
  std::set<FieldType> types;
  bool any_nested = false;
  for (const auto& [topic, tables] : file_.catalog().topics()) {
    for (const auto& field : tables.columns().fields()) {
      if (!absl::EqualsIgnoreCase(field.column, column)) continue;
      types.insert(field.type);
      any_nested |= field.types.contains("json");
    }
  }
  if (types == std::set{FieldType::kJson}) return "nested";
  if (any_nested)
    file_.AddWarning(
        absl::StrCat("--publish: the column ", SqlName(column),
                     " has no type, so its objects and lists become strings; "
                     "declare it as JSON or TEXT"));
  // The column may count the true values, so its name does not decide.
  if (types.contains(FieldType::kBoolean))
    file_.AddWarning(absl::StrCat("--publish: the column ", SqlName(column),
                                  " has no type, so true and false become 1 "
                                  "and 0; declare it as BOOLEAN or INT"));
  return "";
}

absl::StatusOr<ViewPublisher::RecordSql> ViewPublisher::RecordOf(
    const std::string& table, const std::string& row) {
  ASSIGN_OR_RETURN(const auto key, PrimaryKeyOf(file_.database(), table));
  if (key.empty())
    return UsageError(
        absl::StrCat("--publish: the view has no table \"", table,
                     "\" with a primary key"),
        "name a table with PRIMARY KEY, which becomes the key of the records");
  const auto json = [&](const std::string& column) {
    return absl::StrCat("_view_json(", row, ".", SqlName(column), ", '')");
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
  for (int i = 0; i < parts.size(); ++i) {
    const char* const declared = sqlite3_column_decltype(all.handle(), i);
    parts[i] = absl::StrFormat(
        "(%s || _view_json(%s.%s, %s))", SqlText(JsonQuoted(parts[i]) + ":"),
        row, SqlName(parts[i]),
        SqlText(PublishedType(parts[i], declared == nullptr ? "" : declared)));
  }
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
    return absl::StrCat(
        "CREATE TEMP TRIGGER ",
        SqlName(absl::StrCat(event, " ", absl::BytesToHexString(topic))),
        " AFTER ", event, " ON main.", SqlName(table), " WHEN ", when,
        " BEGIN ", body, " END;");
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

absl::StatusOr<bool> ViewPublisher::LoadSent() {
  RETURN_IF_ERROR(file_.database().Execute(
      "CREATE TEMP TABLE IF NOT EXISTS _view_sent(topic, key BLOB, value, "
      "part, time, UNIQUE(topic, key)); DELETE FROM _view_sent"));
  // A key moves to another partition when partitions are added.
  ASSIGN_OR_RETURN(Statement store,
                   file_.database().Prepare(
                       "INSERT INTO _view_sent VALUES(?1, CAST(?2 AS BLOB), "
                       "?3, ?4, ?5) ON CONFLICT DO UPDATE SET value = ?3, part "
                       "= ?4, time = ?5 WHERE part = ?4 OR time <= ?5"));
  bool any = false;
  const auto load = [&](const ReadChunk& chunk) -> absl::Status {
    any = true;
    for (const record::RecordView& record : chunk.records) {
      if (!sender_.IsOwn(record))
        return UsageError(
            absl::StrCat("--publish: the topic \"", chunk.partition.topic,
                         "\" has records that the view \"", name_,
                         "\" has not written"),
            "name a new topic");
      RETURN_IF_ERROR(store.Run({SqlValue::Text(chunk.partition.topic),
                                 SqlValue::OfBytes(record.key),
                                 SqlValue::OfBytes(record.value),
                                 SqlValue::Integer(chunk.partition.partition),
                                 SqlValue::Integer(record.timestamp_ms)}));
    }
    return absl::OkStatus();
  };
  for (const auto& [table, topic] : targets_)
    RETURN_IF_ERROR(sender_.ReadTopic(topic, load));
  return any;
}

absl::Status ViewPublisher::QueueDifferences() {
  RETURN_IF_ERROR(file_.database().Execute(
      "DELETE FROM _view_outbox; INSERT INTO _view_outbox SELECT topic, key, "
      "NULL, 0 FROM _view_sent"));
  for (const auto& [table, topic] : targets_) {
    ASSIGN_OR_RETURN(const RecordSql record, RecordOf(table, "t"));
    ASSIGN_OR_RETURN(const auto ambiguous,
                     file_.database().Query(absl::StrCat(
                         "SELECT 1 FROM main.", SqlName(table), " t WHERE ",
                         record.ambiguous, " LIMIT 1")));
    if (!ambiguous.empty())
      return UsageError(kAmbiguousKey, "declare the primary key as TEXT");
    RETURN_IF_ERROR(file_.database().Execute(absl::StrCat(
        "REPLACE INTO _view_outbox SELECT ", SqlText(topic), ", ", record.key,
        ", ", record.value, ", 0 FROM main.", SqlName(table), " t")));
  }
  RETURN_IF_ERROR(file_.database().Execute(
      "DELETE FROM _view_outbox AS o WHERE value IS (SELECT value FROM "
      "_view_sent WHERE topic = o.topic AND key = o.key); DELETE FROM "
      "_view_sent"));
  return sender_.BeginSequence(destination_);
}

absl::Status ViewPublisher::Prepare() {
  Database& database = file_.database();
  RETURN_IF_ERROR(database.StatusFor(sqlite3_create_function(
      database.handle(), "_view_json", 2, SQLITE_UTF8, nullptr,
      PublishedJsonFunction, nullptr, nullptr)));
  for (const auto& [table, topic] : targets_)
    RETURN_IF_ERROR(CreateTriggers(table, topic));
  for (const auto& [table, topic] : targets_) {
    ASSIGN_OR_RETURN(const std::string id, sender_.OpenTopic(topic));
    absl::StrAppend(&destination_, name_, " ", table, " ", id, "\n");
  }
  ASSIGN_OR_RETURN(const bool continues, sender_.Continues(destination_));
  if (continues && !file_.tables_differ()) return absl::OkStatus();
  if (targets_.empty() && !continues)
    file_.AddWarning(
        "without --publish, the topics of earlier runs get no further changes");
  ASSIGN_OR_RETURN(const bool any_sent, LoadSent());
  waiting_ = any_sent && file_.catching_up();
  return waiting_ ? file_.Set("published", "outdated") : QueueDifferences();
}

absl::Status ViewPublisher::Drain() {
  if (waiting_ && file_.catching_up()) return absl::OkStatus();
  if (std::exchange(waiting_, false)) {
    RETURN_IF_ERROR(file_.database().Execute("BEGIN IMMEDIATE"));
    // Retention may have deleted published rows since Prepare.
    RETURN_IF_ERROR(LoadSent().status());
    RETURN_IF_ERROR(QueueDifferences());
    RETURN_IF_ERROR(file_.database().Execute("COMMIT"));
  }
  return sender_.Drain();
}

}  // namespace barnabas::cli
