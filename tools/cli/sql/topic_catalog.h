// TopicCatalog: makes topics the tables of a database, as statements name them.
//
// It parses no SQL: SQLite reports each missing table. The extent of a topic is
// fixed when the topic is added.
#ifndef BARNABAS_TOOLS_CLI_SQL_TOPIC_CATALOG_H_
#define BARNABAS_TOOLS_CLI_SQL_TOPIC_CATALOG_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "re2/re2.h"
#include "storage/env/system_clock.h"
#include "tools/cli/sql/statement_uses.h"
#include "tools/cli/sql/topic_tables.h"

namespace barnabas::cli {

// What the user says about tables.
struct TableChoices {
  // Names of tables, and their topics.
  std::vector<std::pair<std::string, std::string>> aliases;
  // Topics, and fields that are columns although the sample may lack them.
  std::vector<std::pair<std::string, std::string>> fields;
};

class TopicCatalog {
 public:
  // The name of a topic means its log, its new records, or nothing without
  // `new.`. All have `latest.`.
  enum class Mode { kQuery, kFollow, kView };

  struct Options {
    Mode mode = Mode::kQuery;
    SqlAccess access;
    TableChoices choices;
    // Permits only SELECT.
    bool restricted = false;
    // These topics are not sampled.
    std::map<std::string, TopicColumns> columns = {};
    // These fields are added to the sampled ones.
    std::map<std::string, TopicColumns> earlier_columns = {};
  };

  // `database` must outlive the catalog, and be outside a transaction.
  static absl::StatusOr<std::unique_ptr<TopicCatalog>> Open(Database* database,
                                                            Options options);
  ~TopicCatalog();

  // Prepares a statement of the user, and adds the topics that it names. The
  // statement must not outlive the catalog.
  absl::StatusOr<Statement> Prepare(const std::string& sql);
  // Returns the topic of a table.
  absl::StatusOr<TopicTables*> Find(const std::string& name);
  // Removes all topics, so that the next statement sees later records. No
  // statement may exist.
  absl::Status Clear();
  // Warns about records and values that may have made a result wrong.
  void ReportRecords();
  // Notes in the table `_view` of a view that a value was read without its
  // schema. The note is committed with the offsets, and ReportRecords warns of
  // it until a rebuild drops that table. The statements of Prepare call this
  // function themselves.
  absl::Status StoreMissingSchema();

  const SqlAccess& access() const { return options_.access; }
  std::map<std::string, TopicTables>& topics() { return topics_; }

 private:
  TopicCatalog(Database* database, Options options)
      : database_(*database), options_(std::move(options)) {}

  bool Permits(int action, std::string_view first,
               std::string_view second) const;
  absl::StatusOr<std::string> TopicNamed(const std::string& name) const;
  absl::Status AddMissing(const std::string& missing);
  absl::Status AddTables(const std::string& name);
  absl::Status DeclareStoredDecimals(const std::string& topic);
  std::string HintForColumns() const;
  bool IsDecodingView() const {
    return options_.mode == Mode::kView && access().schemas != nullptr;
  }
  void ReportMissingSchema();

  Database& database_;
  const Options options_;
  const env::SystemClock clock_;

  TableWatches watches_;
  std::map<std::string, TopicTables> topics_;
  // The names that were tried, and the tables that were created.
  std::set<std::string> names_;
  std::vector<std::string> tables_;
  // Whether the catalog runs a statement of its own.
  bool trusted_ = false;
  absl::Duration report_missing_at_ = -absl::InfiniteDuration();
};

// The topics that match an RE2 pattern, or all but the internal ones for "".
absl::StatusOr<std::vector<std::string>> MatchingTopics(
    client::Admin& admin, const std::string& pattern);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_TOPIC_CATALOG_H_
