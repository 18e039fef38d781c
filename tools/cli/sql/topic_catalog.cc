#include "tools/cli/sql/topic_catalog.h"

#include <sqlite3.h>

#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "re2/re2.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/sql/sql_functions.h"

namespace barnabas::cli {

absl::StatusOr<std::vector<std::string>> MatchingTopics(
    client::Admin& admin, const std::string& pattern) {
  v1::ListTopicsRequest request;
  request.set_pattern(pattern);
  request.set_include_internal(!pattern.empty());
  std::vector<std::string> names;
  do {
    ASSIGN_OR_RETURN(const auto page, admin.ListTopics(request));
    for (const auto& topic : page.topics()) names.push_back(topic.name());
    request.set_page_token(page.next_page_token());
  } while (!request.page_token().empty());
  return names;
}

absl::StatusOr<std::unique_ptr<TopicCatalog>> TopicCatalog::Open(
    Database* database, Options options) {
  // SQLite looks for a name in this order. Its own tables come first.
  RETURN_IF_ERROR(
      database->Execute("ATTACH ':memory:' AS topics; ATTACH ':memory:' AS "
                        "latest; ATTACH ':memory:' AS new"));
  // SQLite sorts runs of this size, which fit into the cache of a processor.
  if (options.mode == Mode::kQuery)
    RETURN_IF_ERROR(database->Execute("PRAGMA cache_size = -2048"));
  if (options.access.schemas != nullptr)
    RETURN_IF_ERROR(AddSchemaFunctions(database, options.access.schemas,
                                       options.access.reading.client));
  std::unique_ptr<TopicCatalog> catalog(
      new TopicCatalog(database, std::move(options)));
  const auto authorize = [](void* self, int action, const char* first,
                            const char* second, const char*, const char*) {
    return static_cast<TopicCatalog*>(self)->Permits(action, first ? first : "",
                                                     second ? second : "")
               ? SQLITE_OK
               : SQLITE_DENY;
  };
  RETURN_IF_ERROR(database->StatusFor(
      sqlite3_set_authorizer(database->handle(), authorize, catalog.get())));
  const auto should_stop = [](void* self) -> int {
    auto& own = *static_cast<TopicCatalog*>(self);
    return own.trusted_ ? SQLITE_OK
                        : own.database_.CodeFor(own.access().on_read(0));
  };
  sqlite3_progress_handler(database->handle(), 100'000, should_stop,
                           catalog.get());
  return catalog;
}

TopicCatalog::~TopicCatalog() {
  sqlite3_set_authorizer(database_.handle(), nullptr, nullptr);
  sqlite3_progress_handler(database_.handle(), 0, nullptr, nullptr);
}

bool TopicCatalog::Permits(int action, std::string_view first,
                           std::string_view second) const {
  if (trusted_) return true;
  if (action == SQLITE_FUNCTION)
    return second != "load_extension" && second != "fts3_tokenizer";
  if (!options_.restricted) {
    // Only the names of our modules have quotes.
    if (action == SQLITE_CREATE_VTABLE || action == SQLITE_DROP_VTABLE)
      return !second.ends_with('"');
    return action != SQLITE_ALTER_TABLE ||
           !names_.contains(std::string(second));
  }
  // SQLite asks for this update when it declares json_each, and never runs it.
  return action == SQLITE_SELECT || action == SQLITE_READ ||
         action == SQLITE_RECURSIVE ||
         (action == SQLITE_UPDATE && first == "sqlite_master");
}

absl::StatusOr<Statement> TopicCatalog::Prepare(const std::string& sql) {
  absl::StatusOr<Statement> statement = database_.Prepare(sql);
  while (!statement.ok()) {
    absl::string_view message = statement.status().message();
    if (absl::StartsWith(message, "no such column"))
      return WithHint(statement.status(), HintForColumns());
    if (!absl::ConsumePrefix(&message, "no such table: ")) return statement;
    RETURN_IF_ERROR(AddMissing(std::string(message)));
    statement = database_.Prepare(sql);
  }
  if (options_.restricted && !sqlite3_stmt_readonly(statement->handle()))
    return UsageError("the console runs only SELECT", "use barnabas sql");
  if (sqlite3_bind_parameter_count(statement->handle()) > 0)
    return UsageError(
        "the statement has a parameter such as ? or $name, which would be NULL",
        "write the value, or put the name of a column in double quotes");
  trusted_ = true;
  const absl::StatusOr<bool> watched = WatchStatement(
      database_, *statement, watches_, options_.mode != Mode::kView);
  trusted_ = false;
  RETURN_IF_ERROR(watched.status());
  if (!*watched && !topics_.empty())
    access().warn(
        "the statement is too large for the check of types, or has syntax that "
        "the check cannot follow, so text that is used as a number or a time "
        "gets no warning, and sums of decimals can round; simplify the "
        "statement, or put long lists into a "
        "topic and join it");
  statement->SetAfterRun([this] { return StoreMissingSchema(); });
  return statement;
}

std::string TopicCatalog::HintForColumns() const {
  constexpr size_t kNamesMax = 40;
  if (topics_.empty())
    return "the statement reads no topic; one with the name of a table of "
           "SQLite needs --table NAME=TOPIC";
  std::string hint;
  for (const auto& [topic, tables] : topics_) {
    if (const absl::Status& why = tables.columns().undecodable(); !why.ok())
      absl::StrAppend(&hint, "values of ", topic,
                      " seem to need a schema, but ", why.message(), "; ",
                      HintOf(why), "; ");
    std::vector<std::string> names = tables.columns().Names();
    if (names.size() > kNamesMax) {
      names.resize(kNamesMax);
      names.back() = "...";
    }
    absl::StrAppend(&hint, topic, " has ", absl::StrJoin(names, ", "), "; ");
  }
  return hint +
         "write text in single quotes and a nested field as a ->> 'b'; for a "
         "field that the sampled records lack, use field(_value, 'NAME') or "
         "--field TOPIC=NAME";
}

// SQLite reports latest.x and "latest.x" with the same text.
absl::Status TopicCatalog::AddMissing(const std::string& missing) {
  std::vector<std::string> candidates = {missing};
  if (std::string name; RE2::FullMatch(
          missing, R"((?is)(?:main|topics|latest|new)\.(.+))", &name))
    candidates.insert(candidates.begin(), name);
  absl::Status failure;
  for (const std::string& name : candidates) {
    if (!names_.insert(name).second) continue;
    const absl::Status status = AddTables(name);
    if (status.ok() || absl::IsUnavailable(status)) return status;
    if (name == candidates.front()) failure = status;
  }
  if (!failure.ok()) return failure;
  return UsageError(
      "no such table: " + missing,
      "put a name with dots in double quotes; new.TOPIC exists only with "
      "--follow and in the INSERT, UPDATE and DELETE of a view");
}

absl::Status TopicCatalog::AddTables(const std::string& name) {
  using Kind = TopicTables::Kind;
  ASSIGN_OR_RETURN(TopicTables* const tables, Find(name));
  std::map<std::string, Kind> kinds = {{"latest.", Kind::kLatest}};
  if (options_.mode == Mode::kQuery) {
    // A view of SQLite sees only the tables of its own schema.
    ASSIGN_OR_RETURN(
        const auto own,
        database_.Query(
            "SELECT 1 FROM main.sqlite_master WHERE name = ? COLLATE NOCASE",
            {SqlValue::Text(name)}));
    kinds[own.empty() ? "main." : "topics."] = Kind::kLog;
  } else {
    kinds["new."] = Kind::kBatch;
    kinds["topics."] =
        options_.mode == Mode::kView ? Kind::kAmbiguous : Kind::kBatch;
  }
  absl::Status status;
  trusted_ = true;
  for (const auto& [schema, kind] : kinds) {
    tables_.push_back(schema + SqlName(name));
    status.Update(
        CreateVirtualTable(database_, tables_.back(), tables->Source(kind)));
    if (status.ok())
      watches_[absl::AsciiStrToLower(tables_.back())] = tables->watches();
  }
  trusted_ = false;
  return status.ok()
             ? status
             : WithHint(status,
                        "give the topic another name with --table NAME=" +
                            tables->topic());
}

absl::StatusOr<std::string> TopicCatalog::TopicNamed(
    const std::string& name) const {
  for (const auto& [alias, topic] : options_.choices.aliases) {
    if (absl::EqualsIgnoreCase(alias, name)) return topic;
  }
  if (options_.columns.contains(name)) return name;
  ASSIGN_OR_RETURN(
      const auto found,
      MatchingTopics(*access().admin, "(?i)" + RE2::QuoteMeta(name)));
  if (found.size() > 1)
    return UsageError(absl::StrCat("the topics ", absl::StrJoin(found, " and "),
                                   " differ only in case, which SQL ignores"),
                      "choose one with --table NAME=" + found.front());
  // The next call says whether the topic is missing or hidden.
  return found.empty() ? name : found.front();
}

absl::StatusOr<TopicTables*> TopicCatalog::Find(const std::string& name) {
  ASSIGN_OR_RETURN(const std::string topic, TopicNamed(name));
  if (topics_.contains(topic)) return &topics_.at(topic);
  absl::StatusOr<TopicExtent> found = ExtentOf(*access().admin, topic);
  // The right to read includes the one that is missing here.
  if (std::string hint = HintOf(found.status());
      RE2::Replace(&hint, "(acl create .*--operation) describe", "\\1 read"))
    return WithHint(found.status(), hint);
  RETURN_IF_ERROR(found.status());
  TopicExtent& extent = *found;
  if (options_.mode != Mode::kQuery || extent.ranges.empty())
    RETURN_IF_ERROR(extent.CheckComplete());
  if (!extent.held_back.empty()) access().warn(extent.held_back);
  TopicColumns columns;
  if (options_.columns.contains(topic)) {
    columns = options_.columns.at(topic);
    RETURN_IF_ERROR(DeclareStoredDecimals(topic));
  } else {
    RangeReader::Options sampling = access().reading;
    sampling.prefetch_bytes = kMiB;
    ASSIGN_OR_RETURN(columns,
                     TopicColumns::Sample(sampling, extent.ranges,
                                          access().schemas.get(), topic));
    // The sample also decodes values that no statement reads.
    if (access().schemas != nullptr) access().schemas->TakeMissing();
    if (options_.earlier_columns.contains(topic)) {
      for (const auto& field : options_.earlier_columns.at(topic).fields())
        columns.AddLike(field);
    }
    for (const auto& [owner, fields] : options_.choices.fields) {
      if (owner != topic && owner != name) continue;
      for (const auto field : absl::StrSplit(fields, ','))
        columns.Add(std::string(absl::StripAsciiWhitespace(field)),
                    FieldType::kReal);
    }
  }
  if (columns.fields().size() == TopicColumns::kFieldsMax)
    access().warn(topic +
                  " has reached 2,000 columns; field(_value, 'NAME') reads "
                  "further fields");
  return &topics_
              .try_emplace(topic, &access(), &database_.checks(), topic,
                           std::move(extent), std::move(columns))
              .first->second;
}

// A view may compute with rows that it has read in an earlier run.
absl::Status TopicCatalog::DeclareStoredDecimals(const std::string& topic) {
  if (access().schemas == nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto newest,
                   access().schemas->FetchVersions(topic + "-value", 1));
  for (const SchemaCache::Registered* const version : newest)
    database_.checks().decimals().AddSchema(
        dynamic_cast<const schema::ValueCodec*>(version->parsed.get()));
  return absl::OkStatus();
}

absl::Status TopicCatalog::Clear() {
  absl::Status status;
  trusted_ = true;
  for (const std::string& table : tables_)
    status.Update(database_.Execute("DROP TABLE IF EXISTS " + table));
  trusted_ = false;
  RETURN_IF_ERROR(status);
  tables_.clear();
  names_.clear();
  topics_.clear();
  watches_.clear();
  database_.checks().Clear();
  return absl::OkStatus();
}

void TopicCatalog::ReportRecords() {
  for (auto& [topic, tables] : topics_) tables.ReportRecords();
  for (const std::string& warning : database_.checks().TakeWarnings())
    access().warn(warning);
  ReportMissingSchema();
}

// A view cannot wait for the schema, because a binary value that begins with a
// zero only looks as if it had an id.
absl::Status TopicCatalog::StoreMissingSchema() {
  if (!IsDecodingView()) return absl::OkStatus();
  const std::string missing = access().schemas->TakeMissing();
  if (missing.empty()) return absl::OkStatus();
  // The next statement of the user may call last_insert_rowid().
  const sqlite3_int64 row = sqlite3_last_insert_rowid(database_.handle());
  const auto stored =
      database_.Query("INSERT OR IGNORE INTO _view VALUES('missing schema', ?)",
                      {SqlValue::Text(missing)});
  sqlite3_set_last_insert_rowid(database_.handle(), row);
  return stored.status();
}

void TopicCatalog::ReportMissingSchema() {
  constexpr absl::Duration kReportGap = absl::Minutes(10);
  if (!IsDecodingView() || clock_.Monotonic() < report_missing_at_) return;
  const auto rows =
      database_.Query("SELECT value FROM _view WHERE name = 'missing schema'");
  // The next batch reports a failure of the file.
  if (!rows.ok() || rows->empty()) return;
  report_missing_at_ = clock_.Monotonic() + kReportGap;
  access().warn(absl::StrCat(
      "the tables may be wrong, because the view has read records as NULL "
      "while the registry lacked their schema (such as schema ",
      rows->front().front(),
      "); import the schemas and run the view with --rebuild; if the values "
      "have no schema, end this warning with DELETE FROM _view WHERE name = "
      "'missing schema'"));
}

}  // namespace barnabas::cli
