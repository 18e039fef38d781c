#include "tools/cli/sql/sql_functions.h"

#include <sqlite3.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "re2/re2.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/records/record_decoder.h"
#include "tools/cli/records/schema_cache.h"
#include "tools/cli/sql/database.h"
#include "tools/cli/sql/date_trunc.h"
#include "tools/cli/sql/virtual_table.h"

namespace barnabas::cli {
namespace {

// SQLITE_RESULT_SUBTYPE, which SQLite ignores before version 3.45.
constexpr int kSetsSubtype = 0x1000000;

// Fails the call unless so many copies of a value fit into the heap limit.
bool HasRoomForCopies(sqlite3_context* context, sqlite3_value* value,
                      int64_t copies) {
  const int type = sqlite3_value_type(value);
  if (type != SQLITE_TEXT && type != SQLITE_BLOB) return true;
  return HasRoomFor(context, copies * sqlite3_value_bytes(value));
}

void AgoFunction(sqlite3_context* context, int, sqlite3_value** arguments) {
  if (!HasRoomForCopies(context, arguments[0], 16)) return;
  const std::string text = SqlValue::Of(arguments[0]).Plain();
  const auto age = ParseDuration(text);
  // The user may mean months by "1M", and anything by "5".
  if (!age.ok() || !absl::ascii_islower(text.back()))
    return sqlite3_result_error(
        context, "ago() takes a time such as '90s', '15m', '1h' or '7d'", -1);
  SqlValue::Text(TimeText(absl::ToUnixMillis(absl::Now() - *age)))
      .SetResult(context);
}

void ReturnField(sqlite3_context* context, sqlite3_value** arguments,
                 std::string_view object, ValueChecks& checks) {
  if (!HasRoomForCopies(context, arguments[0], 8) ||
      !HasRoomForCopies(context, arguments[1], 16))
    return;
  const std::string wanted = SqlValue::Of(arguments[1]).Plain();
  std::string_view found;
  const absl::Status decoded =
      DecodeFields(object, [&](const std::string& name, std::string_view json) {
        if (name == wanted) found = json;
      });
  if (!decoded.ok()) return;
  std::string buffer;
  SqlValue value = SqlValue::OfJson(found, &buffer);
  checks.OnPathResult("field", wanted, value);
  // With the mark, json_object() would give other results in existing views.
  value.nested = false;
  value.SetResult(context);
}

void FieldFunction(sqlite3_context* context, int, sqlite3_value** arguments) {
  ReturnField(context, arguments, SqlValue::Of(arguments[0]).bytes,
              *static_cast<ValueChecks*>(sqlite3_user_data(context)));
}

// Only equal texts are equal, so an index of the bytes finds the same rows.
int CompareAsTimes(void*, int a_size, const void* a, int b_size,
                   const void* b) {
  const auto digits = [](const void* text, int size) {
    return absl::StripSuffix(
        {static_cast<const char*>(text), static_cast<size_t>(size)}, "Z");
  };
  const int order = digits(a, a_size).compare(digits(b, b_size));
  return order != 0 ? order : a_size - b_size;
}

// decode() has one argument, and field() two. They get only the bytes, although
// SchemaCache has another rule for keys than for values. The subtype of the
// bytes says which rule applies, until SQLite sorts or stores them. After that,
// only the columns that the statement decodes say it.
class SchemaFunction {
 public:
  SchemaFunction(Database* database, std::shared_ptr<SchemaCache> schemas,
                 const client::ClientOptions& client)
      : database_(*database),
        schemas_(std::move(schemas)),
        of_long_keys_(client) {}

  absl::Status Call(sqlite3_context* context, int count,
                    sqlite3_value** arguments) {
    ValueChecks& checks = database_.checks();
    const unsigned subtype = sqlite3_value_subtype(arguments[0]);
    record::RecordView record;
    record.key = record.value = SqlValue::Of(arguments[0]).bytes;
    size_t kept = 0;
    const std::set<std::string>& topics = checks.topics_of_decoded_keys();
    for (const std::string& topic : topics) {
      if (subtype == kValueSubtype) break;
      ASSIGN_OR_RETURN(const bool stays, KeyStaysAsStored(topic, record));
      kept += stays;
    }
    if (kept > 0 && kept == topics.size() &&
        (subtype == kKeySubtype || !checks.decodes_values())) {
      if (count == 1) sqlite3_result_value(context, arguments[0]);
      return absl::OkStatus();
    }
    if (kept > 0)
      checks.Warn(
          "decode() and field() may take a binary key for one with a schema, "
          "because this statement does not show which column the bytes come "
          "from; leave out decode() for keys without a schema");
    RETURN_IF_ERROR(schemas_->Fetch({record}, SchemaCache::Part::kValue));
    std::string json;
    const auto opened =
        schemas_->Decode(record, SchemaCache::Part::kValue, &json);
    // The result is NULL, and `_error` has the reason for a value.
    if (!opened.ok()) return absl::OkStatus();
    checks.decimals().AddSchema(opened->codec,
                                subtype == kKeySubtype ? "_key" : "_value");
    if (count == 2) {
      ReturnField(context, arguments, opened->payload, checks);
    } else if (opened->framed) {
      std::string buffer;
      SqlValue::OfJson(opened->payload, &buffer).SetResult(context);
    } else {
      sqlite3_result_value(context, arguments[0]);
    }
    return absl::OkStatus();
  }

  Database& database() { return database_; }

 private:
  // Whether the key begins like a schema id, but must not be decoded.
  absl::StatusOr<bool> KeyStaysAsStored(const std::string& topic,
                                        const record::RecordView& record) {
    if (!record::SchemaFrameOf(*record.key, {}, record::kKeySchemaHeader))
      return false;
    SchemaCache& schemas =
        record.key->size() == sizeof(int64_t) ? of_long_keys_ : *schemas_;
    // A view must stop if it may not read the schema, as it does for a value.
    RETURN_IF_ERROR(schemas.Fetch({record}, SchemaCache::Part::kValue));
    RETURN_IF_ERROR(schemas.FetchKeys(topic, {record}));
    std::string json;
    const auto opened = schemas.DecodeKey(topic, record, &json);
    if (absl::IsUnavailable(opened.status()) ||
        absl::IsDeadlineExceeded(opened.status()))
      return opened.status();
    return opened.ok() && !opened->framed;
  }

  Database& database_;
  const std::shared_ptr<SchemaCache> schemas_;
  // A view does not report the unknown ids of this cache as missing schemas.
  SchemaCache of_long_keys_;
};

void ToJsonFunction(sqlite3_context* context, int, sqlite3_value** arguments) {
  // An escape has six bytes, and the result is copied as it grows.
  if (!HasRoomForCopies(context, arguments[0], 24)) return;
  SqlValue::Text(SqlValue::Of(arguments[0]).Json()).SetResult(context);
}

// Calls `use` with the compiled pattern and the subject, unless one of them is
// NULL. SQLite keeps the pattern for the next row if it is a constant.
template <typename Use>
void WithPattern(sqlite3_context* context, const char* function,
                 sqlite3_value** arguments, int index, Use use) {
  const SqlValue text = SqlValue::Of(arguments[1 - index]);
  if (text.is_null() || SqlValue::Of(arguments[index]).is_null()) return;
  std::unique_ptr<RE2> compiled;
  const auto* pattern = static_cast<RE2*>(sqlite3_get_auxdata(context, index));
  if (pattern == nullptr) {
    // RE2 limits its program, but not the parsed pattern.
    if (!HasRoomForCopies(context, arguments[index], 4096)) return;
    compiled = std::make_unique<RE2>(SqlValue::Of(arguments[index]).Plain(),
                                     RE2::Quiet);
    pattern = compiled.get();
  }
  if (!pattern->ok())
    return sqlite3_result_error(
        context, absl::StrCat(function, ": ", pattern->error()).c_str(), -1);
  const std::string number = text.is_number() ? text.Plain() : "";
  const std::string_view subject = text.is_number() ? number : text.bytes;
  use(*pattern, re2::StringPiece(subject.data(), subject.size()));
  if (compiled == nullptr) return;
  sqlite3_set_auxdata(context, index, compiled.release(),
                      [](void* kept) { delete static_cast<RE2*>(kept); });
}

void RegexpFunction(sqlite3_context* context, int, sqlite3_value** arguments) {
  WithPattern(context, "REGEXP", arguments, 0,
              [&](const RE2& pattern, re2::StringPiece subject) {
                sqlite3_result_int(context,
                                   RE2::PartialMatch(subject, pattern));
              });
}

void RegexpExtractFunction(sqlite3_context* context, int count,
                           sqlite3_value** arguments) {
  constexpr int kGroupMax = 9;
  const SqlValue group =
      count > 2 ? SqlValue::Of(arguments[2]) : SqlValue::Integer(0);
  if (group.type > SqlValue::Type::kInteger || group.integer < 0 ||
      group.integer > kGroupMax)
    return sqlite3_result_error(
        context,
        "the third argument of regexp_extract() is a group from 0 to 9; begin "
        "the pattern with (?i) to ignore the case",
        -1);
  WithPattern(
      context, "regexp_extract()", arguments, 1,
      [&](const RE2& pattern, re2::StringPiece subject) {
        std::array<re2::StringPiece, kGroupMax + 1> groups;
        const bool found =
            !group.is_null() &&
            pattern.Match(subject, 0, subject.size(), RE2::UNANCHORED,
                          groups.data(), static_cast<int>(group.integer) + 1);
        const re2::StringPiece match = found ? groups[group.integer] : "";
        SqlValue::Text({match.data(), match.size()}).SetResult(context);
      });
}

// Writes a double as DuckDB does, with the fewest digits that identify it.
std::string ShortestRealText(double real) {
  const double size = std::abs(real);
  const bool fixed = size == 0 || (size >= 1e-4 && size < 1e16);
  std::array<char, 32> buffer;
  const std::string text(buffer.data(),
                         std::to_chars(buffer.begin(), buffer.end(), real,
                                       fixed ? std::chars_format::fixed
                                             : std::chars_format::scientific)
                             .ptr);
  return fixed && text.find('.') == text.npos ? text + ".0" : text;
}

void ConcatFunction(sqlite3_context* context, int count,
                    sqlite3_value** arguments) {
  if (count == 0)
    return sqlite3_result_error(context, "concat() needs an argument", -1);
  std::string text;
  for (int i = 0; i < count; ++i) {
    const SqlValue value = SqlValue::Of(arguments[i]);
    if (!HasRoomFor(context, 3 * (std::ssize(text) + std::ssize(value.bytes))))
      return;
    if (value.type == SqlValue::Type::kReal) {
      text += ShortestRealText(value.real);
    } else {
      text += value.is_number() ? value.Plain() : value.bytes;
    }
  }
  SqlValue::Text(text).SetResult(context);
}

void DateTruncFunction(sqlite3_context* context, int,
                       sqlite3_value** arguments) {
  auto& checks = *static_cast<ValueChecks*>(sqlite3_user_data(context));
  const SqlValue name = SqlValue::Of(arguments[0]);
  const SqlValue time = SqlValue::Of(arguments[1]);
  if (name.is_null() || time.is_null()) return;
  const std::optional<DatePart> part = DatePartNamed(name.bytes);
  if (!part.has_value())
    return sqlite3_result_error(
        context,
        absl::StrCat("date_trunc() does not know the part ", ExampleText(name),
                     "; write date_trunc('hour', COLUMN), or use 'year', "
                     "'quarter', 'month', 'week', 'day', 'minute' or 'second'")
            .c_str(),
        -1);
  const std::optional<std::string> start = TruncateTime(*part, time.bytes);
  if (!start.has_value())
    return checks.WarnOfValue(
        "date_trunc() gives NULL for ", time,
        "it reads times such as '2026-01-31T12:00:00'; for seconds since 1970, "
        "write datetime(COLUMN, 'unixepoch')");
  checks.OnPathResult("date_trunc", "", SqlValue::Text(*start));
  SqlValue::Text(*start).SetResult(context);
}

void NumberFunction(sqlite3_context* context, int, sqlite3_value** arguments) {
  // The conversion changes the value, which SQLite may use again.
  sqlite3_value* const copy = sqlite3_value_dup(arguments[0]);
  if (copy == nullptr) return sqlite3_result_error_nomem(context);
  const int type = sqlite3_value_numeric_type(copy);
  if (type == SQLITE_INTEGER || type == SQLITE_FLOAT)
    SqlValue::Of(copy).SetResult(context);
  sqlite3_value_free(copy);
}

// Answers the common case of ->> without a second statement: a top-level name
// whose value is an integer or a string, in an object without escapes.
std::optional<SqlValue> TrySimplePath(std::string_view json,
                                      std::string_view path) {
  if (path.starts_with("$.")) path.remove_prefix(2);
  const auto is_word = [](char c) {
    return absl::ascii_isalnum(c) || c == '_';
  };
  if (path.empty() || absl::ascii_isdigit(path[0]) ||
      !std::ranges::all_of(path, is_word) || json.size() > kMiB ||
      !json.starts_with('{') || json.find('\\') != std::string_view::npos)
    return std::nullopt;
  std::string_view found;
  const absl::Status decoded =
      DecodeFields(json, [&](const std::string& name, std::string_view item) {
        if (found.empty() && name == path) found = item;
      });
  if (!decoded.ok()) return std::nullopt;
  if (found.starts_with('"'))
    return SqlValue::Text(found.substr(1, found.size() - 2));
  const SqlValue number = SqlValue::OfNumber(found);
  if (number.type != SqlValue::Type::kInteger) return std::nullopt;
  return number;
}

// Replaces a function of SQLite that fails the whole statement for one value
// that is not JSON. Only another connection can still call the original.
class PathFunction {
 public:
  PathFunction(const char* name, const char* sql, ValueChecks* checks)
      : name_(name), sql_(sql), checks_(*checks) {}
  ~PathFunction() {
    sqlite3_finalize(original_);
    sqlite3_close(connection_);
  }
  PathFunction(const PathFunction&) = delete;
  PathFunction& operator=(const PathFunction&) = delete;

  void Call(sqlite3_context* context, sqlite3_value** arguments) {
    if (!HasRoomForCopies(context, arguments[1], 8)) return;
    const std::string_view path = SqlValue::Of(arguments[1]).bytes;
    if (name_ == "->>" || (name_ == "json_extract" && path.starts_with('$'))) {
      if (const auto value =
              TrySimplePath(SqlValue::Of(arguments[0]).bytes, path)) {
        checks_.OnPathResult(name_, path, *value);
        return value->SetResult(context);
      }
    }
    const int code = RunOriginal(arguments);
    if (code == SQLITE_ROW) {
      sqlite3_value* const result = sqlite3_column_value(original_, 0);
      const SqlValue value = SqlValue::OfMarked(result);
      checks_.OnPathResult(name_, SqlValue::Of(arguments[1]).Plain(), value);
      sqlite3_result_value(context, result);
      sqlite3_result_subtype(context, sqlite3_value_subtype(result));
    } else if (const char* const message = sqlite3_errmsg(connection_);
               std::string_view(message) == "malformed JSON") {
      checks_.OnMalformedJson(SqlValue::Of(arguments[0]).bytes);
    } else {
      sqlite3_result_error(context, message, -1);
    }
    sqlite3_reset(original_);
  }

 private:
  int RunOriginal(sqlite3_value** arguments) {
    int code = SQLITE_OK;
    if (connection_ == nullptr)
      code =
          sqlite3_open_v2(":memory:", &connection_,
                          SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nullptr);
    if (code == SQLITE_OK && original_ == nullptr)
      code = sqlite3_prepare_v2(connection_, sql_, -1, &original_, nullptr);
    for (int i = 0; i < 2 && code == SQLITE_OK; ++i)
      code = sqlite3_bind_value(original_, i + 1, arguments[i]);
    return code == SQLITE_OK ? sqlite3_step(original_) : code;
  }

  const std::string_view name_;
  const char* const sql_;
  ValueChecks& checks_;

  sqlite3* connection_ = nullptr;
  sqlite3_stmt* original_ = nullptr;
};

// The sorter also calls this on a thread of its own.
int CompareAsNumbers(void* checks, int a_bytes, const void* a_data, int b_bytes,
                     const void* b_data) {
  const std::string_view a(static_cast<const char*>(a_data), a_bytes);
  const std::string_view b(static_cast<const char*>(b_data), b_bytes);
  return static_cast<ValueChecks*>(checks)->collates_numbers()
             ? CompareSpelled(a, b)
             : a.compare(b);
}

}  // namespace

bool HasRoomFor(sqlite3_context* context, int64_t bytes) {
  if (bytes < kMiB) return true;
  const int64_t limit = sqlite3_hard_heap_limit64(-1);
  if (limit == 0 || sqlite3_memory_used() + bytes <= limit) return true;
  sqlite3_result_error_nomem(context);
  return false;
}

absl::Status AddSchemaFunctions(Database* database,
                                const std::shared_ptr<SchemaCache>& schemas,
                                const client::ClientOptions& client) {
  for (const int count : {1, 2}) {
    RETURN_IF_ERROR(database->StatusFor(sqlite3_create_function_v2(
        database->handle(), count == 1 ? "decode" : "field", count,
        SQLITE_UTF8 | SQLITE_DETERMINISTIC | SQLITE_SUBTYPE | kSetsSubtype,
        new SchemaFunction(database, schemas, client),
        [](sqlite3_context* context, int size, sqlite3_value** arguments) {
          auto& own = *static_cast<SchemaFunction*>(sqlite3_user_data(context));
          const absl::Status status = own.Call(context, size, arguments);
          if (!status.ok())
            sqlite3_result_error_code(context, own.database().CodeFor(status));
        },
        nullptr, nullptr,
        [](void* own) { delete static_cast<SchemaFunction*>(own); })));
  }
  return absl::OkStatus();
}

int AddSqlFunctions(sqlite3* handle, ValueChecks* checks) {
  // A statement then computes ago() once, and not for each row.
  constexpr int kFlags = SQLITE_UTF8 | SQLITE_DETERMINISTIC;
  const auto add = [&](const char* name, int arguments, auto function) {
    return sqlite3_create_function(handle, name, arguments, kFlags, checks,
                                   function, nullptr, nullptr);
  };
  const auto replace = [&](const char* name, const char* sql) {
    return sqlite3_create_function_v2(
        handle, name, 2, kFlags | SQLITE_INNOCUOUS | kSetsSubtype,
        new PathFunction(name, sql, checks),
        [](sqlite3_context* context, int, sqlite3_value** arguments) {
          static_cast<PathFunction*>(sqlite3_user_data(context))
              ->Call(context, arguments);
        },
        nullptr, nullptr,
        [](void* own) { delete static_cast<PathFunction*>(own); });
  };
  for (const int code :
       {add("ago", 1, AgoFunction), add("field", 2, FieldFunction),
        add("number", 1, NumberFunction), add("to_json", 1, ToJsonFunction),
        add("regexp", 2, RegexpFunction),
        add("regexp_extract", 2, RegexpExtractFunction),
        add("regexp_extract", 3, RegexpExtractFunction),
        add("date_trunc", 2, DateTruncFunction),
        // SQLite has its own concat() from version 3.44 on.
        sqlite3_libversion_number() < 3'044'000
            ? add("concat", -1, ConcatFunction)
            : SQLITE_OK,
        replace("->", "SELECT ? -> ?"), replace("->>", "SELECT ? ->> ?"),
        replace("json_extract", "SELECT json_extract(?, ?)"),
        sqlite3_create_collation(handle, kTimeCollation, SQLITE_UTF8, nullptr,
                                 CompareAsTimes),
        sqlite3_create_collation(handle, kNumberCollation, SQLITE_UTF8, checks,
                                 CompareAsNumbers)}) {
    if (code != SQLITE_OK) return code;
  }
  return SQLITE_OK;
}

}  // namespace barnabas::cli
