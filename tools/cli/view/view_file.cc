#include "tools/cli/view/view_file.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "re2/re2.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

constexpr char kViewFormat[] = "1";

std::string DefinitionText(const ViewDefinition& definition) {
  std::string text =
      absl::StrCat(absl::StrJoin(definition.creations, ";\n"), ";\n",
                   absl::StrJoin(definition.changes, ";\n"), ";");
  for (const auto& [name, topic] : std::set(definition.choices.aliases.begin(),
                                            definition.choices.aliases.end()))
    absl::StrAppend(&text, "\n--table ", name, "=", topic);
  return text;
}

absl::Status InStatement(const absl::Status& status, std::string_view sql) {
  if (status.ok()) return status;
  return WithPrefix(
      status,
      absl::StrCat("in \"",
                   ToUtf8(sql.substr(0, std::min<size_t>(sql.find('\n'), 40))),
                   "...\""));
}

absl::StatusOr<std::vector<std::string>> FirstCells(
    const absl::StatusOr<Database::TextRows>& rows) {
  RETURN_IF_ERROR(rows.status());
  std::vector<std::string> cells;
  for (const auto& row : *rows) cells.push_back(row[0]);
  return cells;
}

}  // namespace

absl::StatusOr<ViewDefinition> ViewDefinition::Parse(
    const std::string& script) {
  ASSIGN_OR_RETURN(const auto statements, SplitStatements(script));
  ViewDefinition definition;
  for (const std::string& sql : statements) {
    if (RE2::PartialMatch(
            sql, R"((?i)^CREATE\s+(TABLE|INDEX|UNIQUE|VIEW|TRIGGER)\b)")) {
      definition.creations.push_back(sql);
    } else if (RE2::PartialMatch(
                   sql, R"((?i)^(INSERT|REPLACE|UPDATE|DELETE|WITH)\b)")) {
      definition.changes.push_back(sql);
    } else {
      return InStatement(
          UsageError("a view has only CREATE TABLE, INDEX, VIEW and TRIGGER, "
                     "and INSERT, UPDATE and DELETE",
                     "barnabas view run --help has an example"),
          sql);
    }
  }
  if (definition.changes.empty())
    return UsageError("the view has no INSERT, UPDATE or DELETE",
                      "end each statement with a semicolon; barnabas view run "
                      "--help has an example");
  return definition;
}

absl::StatusOr<std::unique_ptr<ViewFile>> ViewFile::Open(
    const std::string& path, const ViewDefinition& definition,
    const SqlAccess& access, bool rebuild) {
  std::unique_ptr<ViewFile> file(new ViewFile);
  ASSIGN_OR_RETURN(file->database_, Database::Open(path));
  Database& database = *file->database_;
  ASSIGN_OR_RETURN(const bool exists, file->CheckFormat(path));
  const bool resumes = exists && !rebuild;
  TopicCatalog::Options options{TopicCatalog::Mode::kView, access,
                                definition.choices};
  if (resumes) {
    ASSIGN_OR_RETURN(const std::string stored, file->Get("definition"));
    if (stored != DefinitionText(definition))
      return MakeError(
          ErrorCode::kVersionMismatch,
          path + " was built from other statements, or with another --table");
    ASSIGN_OR_RETURN(options.columns, file->StoredColumns());
  } else if (exists) {
    // The topics may be empty now.
    ASSIGN_OR_RETURN(options.earlier_columns, file->StoredColumns());
  }
  // With WAL, others read meanwhile. What is published must be on the disk.
  // REPLACE runs the triggers of DELETE only with recursive_triggers.
  RETURN_IF_ERROR(database.Execute(
      "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA "
      "journal_size_limit = 67108864; PRAGMA recursive_triggers = ON"));
  ASSIGN_OR_RETURN(file->catalog_,
                   TopicCatalog::Open(&database, std::move(options)));
  RETURN_IF_ERROR(database.Execute("BEGIN IMMEDIATE"));
  if (exists && rebuild) RETURN_IF_ERROR(file->DropAll());
  if (resumes) RETURN_IF_ERROR(file->PrepareChanges(definition));
  RETURN_IF_ERROR(resumes ? file->Resume() : file->Create(definition));
  return file;
}

absl::StatusOr<bool> ViewFile::CheckFormat(const std::string& path) {
  ASSIGN_OR_RETURN(
      const auto names,
      FirstCells(database_->Query("SELECT name FROM sqlite_master")));
  if (names.empty()) return false;
  // SQLite would read the missing end of the last page as zeros.
  std::error_code error;
  const auto bytes =
      static_cast<int64_t>(std::filesystem::file_size(path, error));
  ASSIGN_OR_RETURN(
      const auto cut,
      database_->Query("SELECT 1 FROM pragma_page_size WHERE ? % page_size",
                       {SqlValue::Integer(bytes)}));
  if (error || !cut.empty())
    return UsageError(absl::StrCat(path, ": ",
                                   error ? error.message()
                                         : "the end of the file is missing"),
                      "restore a copy, or remove the file to begin again");
  if (std::ranges::count(names, "_view") == 0)
    return UsageError(path + " is a database that no view has created",
                      "name a new file with --db");
  ASSIGN_OR_RETURN(const std::string format, Get("format"));
  if (format == kViewFormat) return true;
  return MakeError(
      ErrorCode::kUnsupportedFormat,
      absl::StrCat(path, " has format ", format,
                   ", and this program knows format ", kViewFormat),
      "use the version of barnabas that has written it");
}

absl::StatusOr<std::map<std::string, TopicColumns>> ViewFile::StoredColumns() {
  ASSIGN_OR_RETURN(const auto rows,
                   database_->Query("SELECT topic, fields FROM _view_topics"));
  std::map<std::string, TopicColumns> all;
  for (const auto& row : rows) {
    TopicColumns& columns = all[row[0]];
    ASSIGN_OR_RETURN(const Tree fields, ParseJson(row[1]));
    for (const Tree& field : fields.items) columns.Add(field.text);
  }
  return all;
}

absl::Status ViewFile::DropAll() {
  ASSIGN_OR_RETURN(
      const auto objects,
      database_->Query("SELECT type, name FROM _view_objects UNION ALL SELECT "
                       "'table', '_latest_' || topic FROM _view_topics"));
  for (const auto& object : objects) {
    RETURN_IF_ERROR(database_->Execute(
        absl::StrCat(object[0] == "view" ? "DROP VIEW" : "DROP TABLE",
                     " IF EXISTS main.", SqlName(object[1]))));
  }
  return database_->Execute(
      "DROP TABLE _view_marks; DROP TABLE _view; DROP TABLE _view_objects; "
      "DROP TABLE _view_topics; "
      "DROP TABLE _view_offsets; DROP TABLE _view_outbox");
}

absl::Status ViewFile::Create(const ViewDefinition& definition) {
  RETURN_IF_ERROR(database_->Execute(R"(
      CREATE TABLE _view(name TEXT PRIMARY KEY, value TEXT);
      CREATE TABLE _view_objects(type, name);
      CREATE TABLE _view_topics(topic PRIMARY KEY, id, fields);
      CREATE TABLE _view_offsets(kind, topic, part, next,
                                 PRIMARY KEY(kind, topic, part));
      CREATE TABLE _view_marks(topic, part, last, hash,
                               PRIMARY KEY(topic, part));
      CREATE TABLE _view_outbox(topic, key, value, fresh, UNIQUE(topic, key));
      CREATE TEMP TABLE _view_earlier AS SELECT name FROM sqlite_master)"));
  RETURN_IF_ERROR(Set("format", kViewFormat));
  RETURN_IF_ERROR(Set("definition", DefinitionText(definition)));
  for (const std::string& sql : definition.creations) {
    absl::Status status = InStatement(database_->Execute(sql), sql);
    if (absl::StrContains(status.message(), "no such table"))
      return WithHint(status,
                      "CREATE runs once and reads no topic; list the columns, "
                      "and fill the table with INSERT");
    RETURN_IF_ERROR(status);
  }
  RETURN_IF_ERROR(database_->Execute(R"(
      INSERT INTO _view_objects SELECT type, name FROM sqlite_master
      WHERE type IN ('table', 'view') AND name NOT GLOB 'sqlite_*'
        AND name NOT IN _view_earlier)"));
  ASSIGN_OR_RETURN(const auto tables, Tables());
  for (const std::string& table : tables)
    RETURN_IF_ERROR(MakeNullKeysEqual(table));
  RETURN_IF_ERROR(PrepareChanges(definition));
  for (const auto& [topic, input] : catalog_->topics()) {
    Tree fields = Tree::List();
    for (const auto& field : input.columns().fields())
      fields.items.push_back(Tree::Text(field.name));
    RETURN_IF_ERROR(
        database_
            ->Query("INSERT INTO _view_topics VALUES(?, ?, ?)",
                    {SqlValue::Text(topic), SqlValue::Text(input.extent().id),
                     SqlValue::Text(ToJson(fields, false))})
            .status());
  }
  return absl::OkStatus();
}

// GROUP BY takes NULLs as equal, but a primary key does not. Each batch with a
// missing field would add another row instead of updating one.
absl::Status ViewFile::MakeNullKeysEqual(const std::string& table) {
  ASSIGN_OR_RETURN(const auto key, KeyOf(table));
  if (key.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(
      const auto numbered,
      database_->Query("SELECT 1 FROM sqlite_master WHERE name = ?1 AND sql "
                       "NOT LIKE '%AUTOINCREMENT%' AND 'pk' NOT IN (SELECT "
                       "origin FROM pragma_index_list(?1))",
                       {SqlValue::Text(table)}));
  if (!numbered.empty())
    return UsageError(
        absl::StrCat("the table \"", table,
                     "\" has an INTEGER PRIMARY KEY, in which SQLite turns a "
                     "missing field into some number"),
        "write INT PRIMARY KEY; or add AUTOINCREMENT if you want such numbers");
  std::vector<std::string> terms;
  std::vector<std::string> nulls;
  for (const std::string& column : key) {
    nulls.push_back(SqlName(column) + " IS NULL");
    terms.push_back(
        absl::StrCat(nulls.back(), ", ifnull(", SqlName(column), ", 0)"));
  }
  return database_->Execute(absl::StrCat(
      "CREATE UNIQUE INDEX ", SqlName("NULL in the key of " + table), " ON ",
      SqlName(table), "(", absl::StrJoin(terms, ", "), ") WHERE ",
      absl::StrJoin(nulls, " OR ")));
}

absl::Status ViewFile::PrepareChanges(const ViewDefinition& definition) {
  for (const std::string& sql : definition.changes) {
    absl::StatusOr<Statement> statement = catalog_->Prepare(sql);
    RETURN_IF_ERROR(InStatement(statement.status(), sql));
    if (sqlite3_stmt_readonly(statement->handle()))
      return InStatement(
          UsageError("the statement changes no table", "add INSERT INTO"), sql);
    changes_.push_back(*std::move(statement));
  }
  bool reads = false;
  std::set<std::string> kept;
  for (const auto& [topic, tables] : catalog_->topics()) {
    reads |= tables.IsRead(TopicTables::Kind::kBatch);
    if (tables.IsRead(TopicTables::Kind::kLatest) &&
        !kept.insert(absl::AsciiStrToLower(topic)).second)
      return UsageError(
          "a view cannot keep latest of two topics that differ only in case",
          "fill a table from new.NAME for one of them");
  }
  return reads ? absl::OkStatus()
               : UsageError("no statement reads new.TOPIC",
                            "barnabas view run --help has an example");
}

absl::Status ViewFile::Resume() {
  ASSIGN_OR_RETURN(const auto topics,
                   database_->Query("SELECT topic, id FROM _view_topics"));
  for (const auto& row : topics) {
    const auto found = catalog_->topics().find(row[0]);
    if (found == catalog_->topics().end() ||
        found->second.extent().id != row[1])
      return MakeError(
          ErrorCode::kInconsistentTopicId,
          absl::StrCat("the view was built from another topic \"", row[0],
                       "\": it was created again, or this is another cluster"));
  }
  RETURN_IF_ERROR(CheckMarks());
  ASSIGN_OR_RETURN(
      Statement row,
      database_->Prepare("SELECT kind, topic, part, next FROM _view_offsets "
                         "JOIN _view_topics USING(topic)"));
  return row.ForEachRow([&] {
    BatchFeed::Offsets& offsets =
        row[0].bytes == "new" ? positions_.batch : positions_.latest;
    offsets[{row[1].Plain(), static_cast<int32_t>(row[2].integer)}] =
        row[3].integer;
    return absl::OkStatus();
  });
}

absl::Status ViewFile::CheckMarks() {
  ReadRanges ranges;
  std::map<client::ConsumerPartition, int64_t> hashes;
  ASSIGN_OR_RETURN(
      Statement row,
      database_->Prepare("SELECT topic, part, last, hash FROM _view_marks JOIN "
                         "_view_topics USING(topic)"));
  RETURN_IF_ERROR(row.ForEachRow([&] {
    const client::ConsumerPartition at{row[0].Plain(),
                                       static_cast<int32_t>(row[1].integer)};
    const ReadRanges& stored = catalog_->topics().at(at.topic).extent().ranges;
    if (stored.contains(at))
      ranges[at] = {std::max(row[2].integer, stored.at(at).begin),
                    std::min(row[2].integer + 1, stored.at(at).end)};
    hashes[at] = row[3].integer;
    return absl::OkStatus();
  }));
  RangeReader reader({catalog_->access().reading.client, kMiB});
  RETURN_IF_ERROR(reader.Begin(ranges));
  while (!reader.done()) {
    ASSIGN_OR_RETURN(const auto chunks, reader.PollAll(absl::Seconds(1)));
    for (const ReadChunk& chunk : chunks) {
      const RecordMark now = RecordMark::Of(chunk.records.front());
      if (now.hash != hashes[chunk.partition])
        return MakeError(
            ErrorCode::kLogTruncated,
            absl::StrCat(PartitionLabel(chunk.partition),
                         " has lost records that the view has read: offset ",
                         now.offset, " has another record now"));
    }
  }
  return absl::OkStatus();
}

absl::Status ViewFile::Apply() {
  for (Statement& statement : changes_) {
    const absl::Status status = statement.Run();
    RETURN_IF_ERROR(InStatement(status, sqlite3_sql(statement.handle())));
  }
  return absl::OkStatus();
}

absl::Status ViewFile::Commit(const BatchFeed::Positions& positions) {
  ASSIGN_OR_RETURN(
      Statement store,
      database_->Prepare("REPLACE INTO _view_offsets VALUES(?, ?, ?, ?)"));
  for (const bool is_new : {true, false}) {
    const BatchFeed::Offsets& before =
        is_new ? positions_.batch : positions_.latest;
    for (const auto& [at, next] : is_new ? positions.batch : positions.latest) {
      if (before.contains(at) && before.at(at) == next) continue;
      RETURN_IF_ERROR(store.Run(
          {SqlValue::Text(is_new ? "new" : "latest"), SqlValue::Text(at.topic),
           SqlValue::Integer(at.partition), SqlValue::Integer(next)}));
    }
  }
  ASSIGN_OR_RETURN(
      store, database_->Prepare("REPLACE INTO _view_marks VALUES(?, ?, ?, ?)"));
  for (auto& [topic, tables] : catalog_->topics()) {
    for (const auto& [partition, mark] : tables.TakeMarks()) {
      RETURN_IF_ERROR(store.Run(
          {SqlValue::Text(topic), SqlValue::Integer(partition),
           SqlValue::Integer(mark.offset), SqlValue::Integer(mark.hash)}));
    }
  }
  RETURN_IF_ERROR(database_->Execute("COMMIT"));
  positions_ = positions;
  return absl::OkStatus();
}

absl::StatusOr<std::string> ViewFile::Get(const std::string& name) {
  ASSIGN_OR_RETURN(const auto rows,
                   database_->Query("SELECT value FROM _view WHERE name = ?",
                                    {SqlValue::Text(name)}));
  return rows.empty() ? "" : rows[0][0];
}

absl::Status ViewFile::Set(const std::string& name, const std::string& value) {
  return database_
      ->Query("REPLACE INTO _view VALUES(?, ?)",
              {SqlValue::Text(name), SqlValue::Text(value)})
      .status();
}

absl::StatusOr<std::vector<std::string>> ViewFile::Tables() {
  return FirstCells(
      database_->Query("SELECT name FROM _view_objects WHERE type = 'table'"));
}

absl::StatusOr<std::vector<std::string>> ViewFile::KeyOf(
    const std::string& table) {
  return FirstCells(database_->Query(
      "SELECT name FROM pragma_table_info(?, 'main') WHERE pk ORDER BY pk",
      {SqlValue::Text(table)}));
}

}  // namespace barnabas::cli
